#include "base/flag_reader.h"

#include "base/check.h"

namespace keelson {

bool FlagReader::Next() {
  if (next_ >= words_.size()) return false;
  current_ = next_++;
  return true;
}

std::string FlagReader::name() const {
  KEELSON_CHECK(is_flag(), "only a flag has a name");
  return word().substr(0, word().find('=')).substr(is_long() ? 2 : 1);
}

std::optional<std::string> FlagReader::TakeValue() {
  if (auto attached = AttachedValue()) return attached;
  if (next_ == words_.size()) return std::nullopt;
  return words_[next_++];
}

std::string FlagReader::SwitchValue() const { return AttachedValue().value_or("true"); }

void FlagReader::SkipLikelyValue() {
  if (!AttachedValue() && next_ < words_.size() && !words_[next_].starts_with('-')) ++next_;
}

std::optional<std::string> FlagReader::AttachedValue() const {
  KEELSON_CHECK(is_flag(), "only a flag has a value");
  const size_t equals = word().find('=');
  if (equals == std::string::npos) return std::nullopt;
  return word().substr(equals + 1);
}

}  // namespace keelson
