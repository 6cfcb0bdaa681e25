#include "cluster/compose/template.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace keelson::compose {
namespace {

constexpr int kMaxDepth = 32;

size_t NameLength(std::string_view text) {
  size_t length = 0;
  while (length < text.size()) {
    const auto c = static_cast<unsigned char>(text[length]);
    const bool digit = absl::ascii_isdigit(c) && length > 0;
    if (c != '_' && !absl::ascii_isalpha(c) && !digit) break;
    ++length;
  }
  return length;
}

// Where the brace that `text` is behind of is closed. Where braces don't pair it is the last one.
size_t ClosingBrace(std::string_view text) {
  int open = 1;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '{') ++open;
    if (text[at] == '}' && --open == 0) return at;
  }
  return text.rfind('}');
}

// "NAME", an operator, and what it is about.
struct Expression {
  std::string name;
  char operation = '\0';
  bool counts_empty = false;  // an empty text is as good as none
  std::string_view word = {};
};

absl::StatusOr<Expression> ReadExpression(std::string_view inside) {
  const size_t length = NameLength(inside);
  Expression expression{.name = std::string(inside.substr(0, length))};
  inside.remove_prefix(length);
  if (length > 0 && inside.empty()) return expression;
  expression.counts_empty = inside.starts_with(':');
  if (expression.counts_empty) inside.remove_prefix(1);
  constexpr std::string_view kOperations = "-+?";
  if (length == 0 || inside.empty() || kOperations.find(inside[0]) == std::string_view::npos) {
    return absl::InvalidArgumentError("not a variable");
  }
  expression.operation = inside[0];
  expression.word = inside.substr(1);
  return expression;
}

void AddVariablesIn(std::string_view text, int depth, std::vector<VariableUse>* uses) {
  while (depth <= kMaxDepth && text.find('$') != std::string_view::npos) {
    text.remove_prefix(text.find('$') + 1);
    if (text.starts_with('$')) {
      text.remove_prefix(1);
      continue;
    }
    const bool has_braces = text.starts_with('{');
    if (has_braces) text.remove_prefix(1);
    const size_t end = has_braces ? ClosingBrace(text) : NameLength(text);
    if (end == std::string_view::npos) return;
    const auto expression = ReadExpression(text.substr(0, end));
    text.remove_prefix(end);
    if (!expression.ok()) continue;
    VariableUse use{.name = expression->name, .is_required = expression->operation == '?'};
    if (expression->operation == '-') use.fallback = expression->word;
    if (expression->operation == '+') use.replacement = expression->word;
    uses->push_back(use);
    AddVariablesIn(expression->word, depth + 1, uses);
  }
}

class Interpolator {
 public:
  explicit Interpolator(Lookup* lookup) : lookup_(*lookup) {}

  absl::Status Append(std::string_view text, int depth, std::string* out) {
    if (depth > kMaxDepth) return absl::InvalidArgumentError("variables are nested too deep");
    while (!text.empty()) {
      const size_t dollar = std::min(text.find('$'), text.size());
      if (auto status = Put(text.substr(0, dollar), out); !status.ok()) return status;
      text.remove_prefix(dollar);
      if (text.empty()) break;
      if (auto status = TakeDollar(&text, depth, out); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Put(std::string_view text, std::string* out) {
    if (text.size() > lookup_.room) {
      return absl::InvalidArgumentError("the text is too long after its variables are replaced");
    }
    lookup_.room -= text.size();
    out->append(text);
    return absl::OkStatus();
  }

  // REQUIRES: `text` begins with a dollar sign.
  absl::Status TakeDollar(std::string_view* text, int depth, std::string* out) {
    const std::string_view behind = text->substr(1);
    if (behind.starts_with('$')) {
      text->remove_prefix(2);
      return Put("$", out);
    }
    if (behind.starts_with('{')) return TakeBraces(text, depth, out);
    const size_t length = NameLength(behind);
    text->remove_prefix(1 + length);
    if (length == 0) return Put("$", out);  // as in "costs 5$"
    return PutValue(std::string(behind.substr(0, length)), out);
  }

  absl::Status PutValue(const std::string& name, std::string* out) {
    const std::string* const value = lookup_.find(name);
    if (value != nullptr) return Put(*value, out);
    if (lookup_.missing) lookup_.missing(name);
    return absl::OkStatus();
  }

  absl::Status TakeBraces(std::string_view* text, int depth, std::string* out) {
    const std::string_view behind = text->substr(2);
    const size_t end = ClosingBrace(behind);
    const auto expression =
        end == std::string_view::npos
            ? absl::StatusOr<Expression>(absl::InvalidArgumentError("not closed"))
            : ReadExpression(behind.substr(0, end));
    if (!expression.ok()) {
      const std::string shown(text->substr(0, std::min<size_t>(text->find('\n'), 40)));
      return absl::InvalidArgumentError(
          absl::StrCat("\"", shown, "\" is not a variable; write $$ for a literal dollar sign"));
    }
    text->remove_prefix(2 + end + 1);
    return Evaluate(*expression, depth, out);
  }

  absl::Status Evaluate(const Expression& expression, int depth, std::string* out) {
    if (expression.operation == '\0') return PutValue(expression.name, out);
    const std::string* const value = lookup_.find(expression.name);
    const bool is_set = value != nullptr && !(expression.counts_empty && value->empty());
    if (expression.operation == '+') {
      return is_set ? Append(expression.word, depth + 1, out) : absl::OkStatus();
    }
    if (is_set) return Put(*value, out);
    if (expression.operation == '-') return Append(expression.word, depth + 1, out);
    std::string message;
    if (auto status = Append(expression.word, depth + 1, &message); !status.ok()) return status;
    return absl::InvalidArgumentError(absl::StrCat(
        "the variable ", expression.name, " has to be set", message.empty() ? "" : ": ", message));
  }

  Lookup& lookup_;
};

}  // namespace

absl::StatusOr<std::string> Interpolate(std::string_view text, Lookup* lookup) {
  std::string out;
  if (auto status = Interpolator(lookup).Append(text, 0, &out); !status.ok()) return status;
  return out;
}

std::vector<VariableUse> VariablesIn(std::string_view text) {
  std::vector<VariableUse> uses;
  AddVariablesIn(text, 0, &uses);
  return uses;
}

}  // namespace keelson::compose
