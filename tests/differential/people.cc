#include "tests/differential/people.h"

#include <algorithm>

#include "tests/differential/let_through.h"

namespace keelson::differential {
namespace {

// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;

// Enough for strangers to find ended ones.
constexpr size_t kMostSessions = 50;

}  // namespace

std::string People::Pick() {
  if (!rights_.enabled()) return kNobody;
  const int64_t choice = random_.Below(100);
  if (choice < 6) return kNobody;
  if (choice < 12) return kStranger;
  if (choice < 40 || passwords_.size() < 2) return "root";
  return std::next(passwords_.begin(), random_.Below(static_cast<int64_t>(passwords_.size())))
      ->first;
}

const People::Session* People::SessionOf(const std::string& user) const {
  const auto found = std::find_if(sessions_.rbegin(), sessions_.rend(),
                                  [&](const Session& one) { return one.good && one.user == user; });
  return found == sessions_.rend() ? nullptr : &*found;
}

std::optional<Request> People::LoginOf(const std::string& name) const {
  const auto password = passwords_.find(name);
  if (!rights_.enabled() || password == passwords_.end() || SessionOf(name) != nullptr) {
    return std::nullopt;
  }
  AuthenticateRequest request;
  request.set_name(name);
  request.set_password(password->second);
  return request;
}

void People::SpeakWith(const std::string& reference_token, const std::string& subject_token) {
  reference_.UseToken(reference_token);
  subject_.UseToken(subject_token);
  subject_token_ = subject_token;
}

void People::SpeakAsStranger() {
  std::vector<const Session*> ended;
  for (const Session& session : sessions_) {
    if (!session.good) ended.push_back(&session);
  }
  if (!ended.empty() && random_.Chance(60)) {
    const Session* const session = random_.Pick(ended);
    return SpeakWith(session->reference_token, session->subject_token);
  }
  const std::string token = random_.Pick(std::vector<std::string>{
      "nonsense", "abcdefghijklmnop.5", "abcdefghijklmnop.", ".5", "one.two.3", "."});
  SpeakWith(token, token);
}

void People::Speak(const std::string& name) {
  speaker_ = name;
  if (name == kStranger) return SpeakAsStranger();
  const Session* const session = SessionOf(name);
  if (session == nullptr) {
    speaker_ = kNobody;
    return SpeakWith("", "");
  }
  SpeakWith(session->reference_token, session->subject_token);
}

rights::Rights::Attached People::AskAttached() const {
  const Session* const root = SessionOf("root");
  RangeRequest everything;
  everything.set_key(std::string(1, '\0'));
  everything.set_range_end(std::string(1, '\0'));
  everything.set_keys_only(true);
  subject_.UseToken(root == nullptr ? "" : root->subject_token);
  const Answer answer = subject_.Call(everything, 0);
  subject_.UseToken(subject_token_);
  rights::Rights::Attached attached;
  if (answer.message == nullptr) return attached;
  for (const auto& kv : static_cast<const RangeResponse&>(*answer.message).kvs()) {
    if (kv.lease() != 0) attached[kv.lease()].push_back(kv.key());
  }
  return attached;
}

rights::Lacks People::LacksOf(const google::protobuf::Message& request) const {
  return rights_.LacksOf(speaker_, request, [this] { return AskAttached(); });
}

const char* People::LetThrough(const Request& request, const rights::Lacks& lacks) const {
  if (!reference_is_34_) return nullptr;
  return LetThroughBy34(request, lacks, speaker_ == kStranger);
}

std::string People::Refusal(const rights::Lacks& lacks) const {
  return RefusalOf(lacks, speaker_ == kStranger);
}

bool People::IsLetThrough(const WatchCreateRequest& create) const {
  if (!reference_is_34_ || !IsWatchWithoutAnEnd(create) || LacksOf(create).empty()) return false;
  WatchCreateRequest of_one_key = create;
  of_one_key.clear_range_end();
  return LacksOf(of_one_key).empty();
}

void People::EndSessions(const std::string* user) {
  for (Session& session : sessions_) {
    if (user == nullptr || session.user == *user) session.good = false;
  }
}

void People::Learn(const Request& request, const Answer& reference, const Answer& subject) {
  if (subject.code != 0) return;
  rights_.Take(MessageOf(request));
  if (const auto* login = std::get_if<AuthenticateRequest>(&request)) {
    if (reference.code != 0) return;
    if (sessions_.size() == kMostSessions) sessions_.erase(sessions_.begin());
    sessions_.push_back({.user = login->name(),
                         .reference_token = reference.token,
                         .subject_token = subject.token});
  } else if (const auto* add = std::get_if<AuthUserAddRequest>(&request)) {
    if (!add->options().no_password()) passwords_[add->name()] = add->password();
  } else if (const auto* change = std::get_if<AuthUserChangePasswordRequest>(&request)) {
    // Who was made without a password has none after this, either.
    if (passwords_.contains(change->name())) passwords_[change->name()] = change->password();
    EndSessions(&change->name());
  } else if (const auto* gone = std::get_if<AuthUserDeleteRequest>(&request)) {
    passwords_.erase(gone->name());
    EndSessions(&gone->name());
  } else if (std::holds_alternative<AuthDisableRequest>(request)) {
    EndSessions(nullptr);
  }
}

}  // namespace keelson::differential
