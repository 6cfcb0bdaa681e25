#include "cluster/events/webhook_body.h"

#include "base/json_value.h"
#include "base/utf8.h"
#include "cluster/control/alerts/webhooks.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::events {
namespace {

using ReceiverType = model::Webhook::Type;

std::string BodyQuoting(ReceiverType type, const std::string& output) {
  return WebhookBody(
      type, "id", {.subject = "web", .what = "fails", .why = output, .alert = "service-failing"});
}

TEST(WebhookBodyTest, TheGenericBodyIsTheReleasedOne) {
  EXPECT_EQ(BodyQuoting(ReceiverType::kGeneric, "<"),
            R"({"id":"id","time":"1970-01-01T00:00:00.000Z","alert":"service-failing",)"
            R"("status":"firing","subject":"web","what":"fails","why":"<",)"
            R"("text":"`Keelson: web: fails, &lt;`","content":"`Keelson: web: fails, <`",)"
            R"("allowed_mentions":{"parse":[]}})");
}

TEST(WebhookBodyTest, OutputOfAContainerMentionsNobody) {
  EXPECT_EQ(BodyQuoting(ReceiverType::kSlack, "`\n<!here>"),
            R"({"text":"`Keelson: web: fails, ' &lt;!here&gt;`"})");
  EXPECT_EQ(BodyQuoting(ReceiverType::kDiscord, "`@here"),
            R"({"content":"`Keelson: web: fails, '@here`","allowed_mentions":{"parse":[]}})");
  EXPECT_EQ(ParseJson(BodyQuoting(ReceiverType::kGoogleChat, "<users/all>")).value().TextOf("text"),
            "`Keelson: web: fails, \u2039users/all\u203a`");
  EXPECT_THAT(BodyQuoting(ReceiverType::kTeams, "**a**"),
              ::testing::HasSubstr(R"({"type":"TextRun","text":"Keelson: web: fails, **a**"})"));
}

TEST(WebhookBodyTest, LongAndBinaryOutputFitsEveryReceiver) {
  std::string output = "\xff";
  for (int i = 0; i < 3000; ++i) output += "\u20ac";
  const model::StoredEvent event{.why = output, .advice = output};
  EXPECT_LE(
      ParseJson(WebhookBody(ReceiverType::kDiscord, "", event)).value().TextOf("content").size(),
      2000U);
  EXPECT_TRUE(IsUtf8(WebhookBody(ReceiverType::kNtfy, "", event)));
}

TEST(WebhookBodyTest, ProgrammableReceiversKeepTheGenericFields) {
  for (const char* url : {"https://hooks.slack.com/triggers/a", "https://ntfy.sh/a?tpl=1&m=b",
                          "https://discord.com/api/webhooks/1/a/slack"})
    EXPECT_EQ(control::WebhookTypeOf(url), ReceiverType::kGeneric) << url;
  EXPECT_EQ(ParseJson(BodyQuoting(ReceiverType::kTeams, "")).value().TextOf("status"), "firing");
}

TEST(WebhookBodyTest, OnlyTheHostOfAUrlShowsItsService) {
  using control::WebhookTypeOf;
  EXPECT_EQ(WebhookTypeOf("https://hooks.slack.com/services/a"), ReceiverType::kSlack);
  EXPECT_EQ(WebhookTypeOf("https://Discord.com/api/webhooks/1/a"), ReceiverType::kDiscord);
  EXPECT_EQ(WebhookTypeOf("https://a.westus.logic.azure.com:443/workflows/a"),
            ReceiverType::kTeams);
  EXPECT_EQ(WebhookTypeOf("https://chat.googleapis.com/v1/spaces/a"), ReceiverType::kGoogleChat);
  EXPECT_EQ(WebhookTypeOf("https://ntfy.sh/a"), ReceiverType::kNtfy);
  EXPECT_EQ(WebhookTypeOf("https://notntfy.sh/ntfy.sh"), ReceiverType::kGeneric);
}

}  // namespace
}  // namespace keelson::events
