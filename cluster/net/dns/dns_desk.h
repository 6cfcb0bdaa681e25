// Decides what becomes of a question: answered from the cluster's names, or asked elsewhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/net/dns/dns_message.h"
#include "cluster/net/dns/dns_names.h"
#include "cluster/net/ipv4.h"

namespace keelson::net {

// Nobody may go on for longer with an address that is gone.
constexpr uint32_t kDnsTtlSeconds = 5;

// Other machines get only the names of the registry, and nothing is forwarded for them.
enum class DnsClients { kContainers, kOtherMachines };

// Owned by the loop's thread.
class DnsDesk {
 public:
  // kLater: the asker is new. The next state may say who it is.
  enum class Verdict { kAnswer, kForward, kLater, kIgnore };
  enum class Transport { kUdp, kTcp };

  // `seed` of the order in which addresses are answered.
  explicit DnsDesk(uint64_t seed, DnsClients clients = DnsClients::kContainers)
      : clients_(clients), random_(seed | 1) {}

  void Use(std::shared_ptr<const DnsNames> names) { names_ = std::move(names); }

  // Writes to `answer`, if that is the verdict.
  Verdict Judge(std::string_view packet, Ipv4 asker, Transport transport, std::string& answer);

  // The answer without records to `packet`; for a question that nobody could answer.
  static std::string Refusal(std::string_view packet, DnsCode code);

 private:
  using Members = std::vector<const DnsScope::Named*>;

  bool JudgeOurs(const DnsScope& scope, Ipv4 asker, size_t limit, std::string& answer);
  bool AnswerFromRegistry(Ipv4 asker, size_t limit, std::string& answer);
  bool JudgeReverse(const DnsScope& scope, size_t limit, std::string& answer);
  void Addresses(const Members& members, const Member* asker, size_t limit, std::string& answer);
  void Services(const Members& members, size_t limit, std::string& answer);
  void Nothing(DnsCode code, size_t limit, std::string& answer);
  const Members& Shuffled(const Members& members);
  uint64_t Random();

  DnsClients clients_;
  std::shared_ptr<const DnsNames> names_;
  uint64_t random_;
  DnsQuery query_;
  Members shuffled_;
};

}  // namespace keelson::net
