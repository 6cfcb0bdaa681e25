#include "tests/differential/unary_mode.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "tests/differential/auth_requests.h"
#include "tests/differential/people.h"
#include "tests/differential/requests.h"
#include "tests/differential/service_requests.h"
#include "tests/differential/watch_script.h"

namespace keelson::differential {
namespace {

using namespace etcdserverpb;

// etcd 3.4 answers a change of the members before its Raft knows that the change is applied, and
// silently drops another one until then (etcd's issue 15528). A linearizable read waits that long.
void AwaitEarlierMemberChange(Server& server, const Request& next) {
  const bool changes_members = std::holds_alternative<MemberAddRequest>(next) ||
                               std::holds_alternative<MemberRemoveRequest>(next) ||
                               std::holds_alternative<MemberPromoteRequest>(next) ||
                               std::holds_alternative<MemberUpdateRequest>(next);
  if (!changes_members) return;
  RangeRequest read;
  read.set_key("any");
  server.Call(read, 0);
}

class Comparison {
 public:
  Comparison(uint64_t seed, Server& reference, Server& subject, WatchForm watches, AuthForm auth,
             Report& report)
      : random_(seed),
        reference_(reference),
        subject_(subject),
        watches_(watches),
        report_(report) {
    if (auth == AuthForm::kOff) return;
    people_.emplace(random_, reference_, subject_, auth == AuthForm::kOnWith34);
  }

  void Run(int64_t ops) {
    if (people_) CompareAll(FirstPeople());
    if (people_) CompareAll(EnablingRequests());
    for (op_ = 0; op_ < ops && !report_.Hopeless(); ++op_) {
      if (people_) ChangePeople();
      const int64_t choice = random_.Below(1000);
      if (choice < 15) {
        CompareWatch();
      } else if (choice < 17) {
        CompareUnderAlarm();
      } else if (choice < 18) {
        ChangeSpeaker("root");
        CompareAll(LearnersLife(world_.next_handle));
      } else {
        CompareRequest(NextRequest());
      }
    }
    ChangeSpeaker("root");
    RangeRequest everything;
    everything.set_key(std::string(1, '\0'));
    everything.set_range_end(std::string(1, '\0'));
    CompareRequest(everything);
    CompareRequest(LeaseLeasesRequest());
  }

 private:
  // Now and then a request of the Auth service; then somebody else speaks.
  void ChangePeople() {
    if (random_.Chance(12)) {
      ChangeSpeaker(random_.Chance(70) ? "root" : people_->Pick());
      CompareRequest(people_->RandomChange());
    }
    if (!people_->auth_is_on() && random_.Chance(8)) {
      people_->Speak(People::kStranger);
      CompareRequest(RandomRange(random_, world_));
      people_->Speak(People::kNobody);
      CompareAll(EnablingRequests());
    }
    ChangeSpeaker(people_->Pick());
  }

  // Whether etcd denies a range that ends before it begins depends on how it has stored
  // permissions.
  bool IsComparable(const google::protobuf::Message& request) const {
    return !people_ || people_->speaker() == "root" || !rights::NamesNoKeys(request);
  }

  Request NextRequest() {
    for (;;) {
      Request request = RandomRequest(random_, world_);
      if (IsComparable(MessageOf(request))) return request;
    }
  }

  // What follows comes from `name`. Root must be known, too: it is asked for the keys of leases.
  void ChangeSpeaker(const std::string& name) {
    if (!people_) return;
    for (const std::string& user : {std::string("root"), name}) {
      const std::optional<Request> login = people_->LoginOf(user);
      if (!login) continue;
      people_->Speak(People::kNobody);
      CompareRequest(*login);
    }
    people_->Speak(name);
  }

  void CompareAll(const std::vector<Request>& requests) {
    for (const Request& request : requests) CompareRequest(request);
  }

  void CompareRequest(const Request& request) {
    const int64_t handle = world_.next_handle;
    const rights::Lacks lacks = people_ ? people_->LacksOf(MessageOf(request)) : rights::Lacks();
    const char* const let_through = people_ ? people_->LetThrough(request, lacks) : nullptr;
    Answer subject;
    if (let_through != nullptr) {
      subject = subject_.Call(request, handle);
      if (subject.error == people_->Refusal(lacks)) {
        return report_.Take(op_, Describe(request),
                            {.request = &request, .subject = subject, .let_through = let_through});
      }
    }
    // Both are asked, so that both get the next request in the same form.
    for (Server* server : {&reference_, &subject_}) AwaitEarlierMemberChange(*server, request);
    const Answer reference = reference_.Call(request, handle);
    if (let_through == nullptr) subject = subject_.Call(request, handle);
    const std::string name(MessageOf(request).GetDescriptor()->name());
    report_.Count(absl::StrCat(name, reference.code == 0 ? " ok" : ": ", reference.error));
    Learn(request, reference);
    CompareAnswers(request, lacks, reference, subject);
    if (!lacks.empty() && subject.code == 0) {
      report_.TakeServed(op_, BySpeaker(Describe(request)), rights::Describe(lacks));
    }
    if (people_) people_->Learn(request, reference, subject);
  }

  void CompareAnswers(const Request& request, const rights::Lacks& lacks, const Answer& reference,
                      const Answer& subject) {
    const std::string reference_text = reference.Text();
    const std::string subject_text = subject.Text();
    if (reference_text == subject_text) return;
    report_.Take(op_, BySpeaker(Describe(request)),
                 {.request = &request,
                  .reference = reference,
                  .subject = subject,
                  .reference_text = reference_text,
                  .subject_text = subject_text,
                  .auth_is_off = people_ && !people_->auth_is_on(),
                  .refusal = lacks.empty() ? "" : people_->Refusal(lacks)});
  }

  std::string BySpeaker(const std::string& what) const {
    if (!people_) return what;
    const std::string& speaker = people_->speaker();
    return absl::StrCat("by ", speaker.empty() ? "nobody" : speaker, ": ", what);
  }

  // Leaves those out that can't be compared, and those that only the subject refuses, once it has.
  void RefuseWatches(WatchScript* script) {
    std::erase_if(script->creates, [this](const WatchCreateRequest& create) {
      if (!IsComparable(create)) return true;
      if (!people_->IsLetThrough(create)) return false;
      const WatchScript alone{.creates = {create}};
      WatchRun subject(alone, world_, subject_.OpenWatch());
      subject.Create();
      if (subject.accepted().empty()) {
        report_.Take(op_, alone.Describe(),
                     {.script = &alone, .let_through = "watch-without-an-end"});
      } else {
        report_.TakeServed(op_, BySpeaker(alone.Describe()), "all keys of the watch");
      }
      return true;
    });
  }

  // For each creation of the script what its sender lacks.
  void CheckAccepted(const WatchScript& script, const WatchRun& subject) {
    for (const size_t i : subject.accepted()) {
      const rights::Lacks lacks = people_->LacksOf(script.creates[i]);
      if (lacks.empty()) continue;
      report_.TakeServed(op_, BySpeaker(script.Describe()), rights::Describe(lacks));
    }
  }

  void CompareWatch() {
    WatchScript script = RandomWatchScript(random_, world_);
    if (watches_ == WatchForm::kOneByStream) script = OnlyFirst(script);
    if (people_) RefuseWatches(&script);
    if (script.creates.empty()) return;
    WatchRun reference(script, world_, reference_.OpenWatch());
    WatchRun subject(script, world_, subject_.OpenWatch());
    reference.Create();
    subject.Create();
    if (people_) CheckAccepted(script, subject);
    ChangeSpeaker("root");
    for (int i = 0; i < script.writes; ++i) CompareRequest(RandomWrite(random_, world_));
    const std::vector<Marker> markers = WriteMarkers(reference.MarkerKeys());
    reference.Finish(markers);
    subject.Finish(markers);
    report_.Count("Watch");
    const std::string reference_text = reference.Transcript();
    const std::string subject_text = subject.Transcript();
    const bool broken = reference_text.find("BROKEN PROMISE") != std::string::npos ||
                        subject_text.find("BROKEN PROMISE") != std::string::npos;
    if (reference_text == subject_text && !broken) return;
    report_.Take(
        op_, script.Describe(),
        {.script = &script, .reference_text = reference_text, .subject_text = subject_text});
  }

  void CompareUnderAlarm() {
    ChangeSpeaker("root");
    CompareRequest(AlarmChange(AlarmRequest::ACTIVATE, CORRUPT));
    for (int i = 0; i < 5; ++i) CompareRequest(RandomRequest(random_, world_));
    CompareRequest(AlarmChange(AlarmRequest::DEACTIVATE, CORRUPT));
    CompareRequest(AlarmChange(AlarmRequest::DEACTIVATE, CORRUPT));
  }

  std::vector<Marker> WriteMarkers(const std::vector<std::string>& keys) {
    std::vector<Marker> markers;
    for (const std::string& key : keys) {
      PutRequest put;
      put.set_key(key);
      put.set_value("marker");
      CompareRequest(put);
      markers.push_back({.key = key, .revision = world_.revision});
      DeleteRangeRequest del;
      del.set_key(key);
      CompareRequest(del);
      markers.push_back({.key = key, .revision = world_.revision, .is_delete = true});
    }
    return markers;
  }

  // Takes what the reference's answer tells about the store.
  void Learn(const Request& request, const Answer& answer) {
    if (answer.code != 0 || answer.message == nullptr) return;
    std::visit([&](const auto& message) { LearnFrom(message, *answer.message); }, request);
  }

  template <typename RequestType>
  void LearnFrom(const RequestType&, const google::protobuf::Message& message) {
    const auto* field = message.GetDescriptor()->FindFieldByName("header");
    if (!message.GetReflection()->HasField(message, field)) return;
    const auto& header =
        static_cast<const ResponseHeader&>(message.GetReflection()->GetMessage(message, field));
    world_.revision = std::max(world_.revision, header.revision());
  }

  void LearnFrom(const CompactionRequest& request, const google::protobuf::Message&) {
    world_.compacted = std::max(world_.compacted, request.revision());
  }

  void LearnFrom(const LeaseGrantRequest& request, const google::protobuf::Message&) {
    if (request.id() == 0) {
      world_.leases.push_back(world_.next_handle++);
    } else {
      world_.leases.push_back(request.id());
      ++world_.next_lease;
    }
  }

  void LearnFrom(const MemberAddRequest&, const google::protobuf::Message&) {
    ++world_.next_handle;
  }

  void LearnFrom(const LeaseRevokeRequest& request, const google::protobuf::Message& message) {
    world_.leases.erase(std::remove(world_.leases.begin(), world_.leases.end(), request.id()),
                        world_.leases.end());
    const auto& response = static_cast<const LeaseRevokeResponse&>(message);
    world_.revision = std::max(world_.revision, response.header().revision());
  }

  void LearnFrom(const v3electionpb::CampaignRequest&, const google::protobuf::Message& message) {
    const auto& response = static_cast<const v3electionpb::CampaignResponse&>(message);
    world_.leader_keys.push_back(response.leader());
    world_.revision = std::max(world_.revision, response.header().revision());
  }

  Random random_;
  Server& reference_;
  Server& subject_;
  const WatchForm watches_;
  Report& report_;
  World world_;
  std::optional<People> people_;  // none without authentication
  int64_t op_ = 0;
};

}  // namespace

void CompareServers(uint64_t seed, int64_t ops, Server& reference, Server& subject,
                    WatchForm watches, AuthForm auth, Report& report) {
  Comparison(seed, reference, subject, watches, auth, report).Run(ops);
}

}  // namespace keelson::differential
