#include "cluster/events/webhook_body.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/json.h"
#include "base/utf8.h"

namespace keelson::events {
namespace {

// Discord has the lowest limit, 2,000 characters. ntfy allows 4,096 bytes.
constexpr size_t kMaxSummaryBytes = 1500;
constexpr size_t kMaxAdviceBytes = 450;
constexpr char kNoMentions[] = R"({"parse":[]})";

// Returns valid UTF-8 without control characters. ntfy would turn other bytes into an attachment.
std::string CleanLine(std::string_view text, size_t max_bytes) {
  std::string line;
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    const size_t step = std::max<size_t>(length, 1);
    if (line.size() + step > max_bytes) break;
    line += length == 0 || absl::ascii_iscntrl(text[0]) ? " " : text.substr(0, length);
    text.remove_prefix(step);
  }
  return line;
}

std::string AsCode(const std::string& line) {
  return absl::StrCat("`", absl::StrReplaceAll(line, {{"`", "'"}}), "`");
}

std::string EscapeForSlack(const std::string& text) {
  return absl::StrReplaceAll(text, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}});
}

JsonObject GenericFields(const std::string& id, const model::StoredEvent& event,
                         const std::string& line) {
  return JsonObject()
      .Text("id", id)
      .Text("time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(event.time),
                                     absl::UTCTimeZone()))
      .Text("alert", event.alert)
      .Text("status", event.resolved ? "resolved" : "firing")
      .SomeText("application", event.app.value_or(model::AppId()).str())
      .Text("subject", event.subject)
      .Text("what", event.what)
      .SomeText("why", event.why)
      .SomeText("advice", event.advice)
      .Text("text", EscapeForSlack(line))
      .Text("content", line)
      .Raw("allowed_mentions", kNoMentions);
}

// Unlike a TextBlock, a TextRun of an Adaptive Card is not read as Markdown.
JsonObject TeamsFields(const std::string& summary, const std::string& advice) {
  JsonArray blocks;
  for (const std::string& line : {summary, advice}) {
    if (line.empty()) continue;
    const std::string run = JsonObject().Text("type", "TextRun").Text("text", line).Done();
    blocks.Raw(JsonObject()
                   .Text("type", "RichTextBlock")
                   .Raw("inlines", JsonArray().Raw(run).Done())
                   .Done());
  }
  const std::string card = JsonObject()
                               .Text("type", "AdaptiveCard")
                               .Text("version", "1.2")
                               .Raw("body", blocks.Done())
                               .Done();
  const std::string attachment = JsonObject()
                                     .Text("contentType", "application/vnd.microsoft.card.adaptive")
                                     .Raw("content", card)
                                     .Done();
  return JsonObject()
      .Text("type", "message")
      .Raw("attachments", JsonArray().Raw(attachment).Done());
}

}  // namespace

std::string WebhookBody(model::Webhook::Type type, const std::string& id,
                        const model::StoredEvent& event) {
  using Type = model::Webhook::Type;
  // A subject can have several alerts, and only the generic body has a field for the kind.
  const std::string& detail = event.resolved && type != Type::kGeneric ? event.alert : event.why;
  const std::string summary = CleanLine(absl::StrCat("Keelson: ", event.subject, ": ", event.what,
                                                     detail.empty() ? "" : ", ", detail),
                                        kMaxSummaryBytes);
  const std::string advice = CleanLine(event.advice, kMaxAdviceBytes);
  const std::string code = AsCode(summary) + (advice.empty() ? "" : "\n" + AsCode(advice));
  switch (type) {
    case Type::kGeneric:
      return GenericFields(id, event, AsCode(summary)).Done();
    case Type::kSlack:
      return JsonObject().Text("text", EscapeForSlack(code)).Done();
    case Type::kDiscord:
      return JsonObject().Text("content", code).Raw("allowed_mentions", kNoMentions).Done();
    case Type::kTeams:
      // A user's own flow has the same kind of URL, and may read the generic fields.
      return TeamsFields(summary, advice).Members(GenericFields(id, event, AsCode(summary))).Done();
    case Type::kGoogleChat:
      // It refuses unknown fields, and has no escape for a mention such as <users/all>.
      return JsonObject()
          .Text("text", absl::StrReplaceAll(code, {{"<", "\u2039"}, {">", "\u203a"}}))
          .Done();
    case Type::kNtfy:
      return absl::StrCat(summary, advice.empty() ? "" : "\n", advice);
    case Type::kHeartbeat:
      break;
  }
  return "";
}

}  // namespace keelson::events
