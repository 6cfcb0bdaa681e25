#include "kvctl/members/member_names.h"

#include <istream>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {

absl::StatusOr<client::Member> FindMember(const Invocation& invocation, const std::string& text) {
  const auto listed = invocation.client().cluster().List();
  if (!listed.ok()) return listed.status();
  const auto id = ParseMemberId(text);
  const client::Member* named = nullptr;
  std::vector<std::string> all;
  for (const client::Member& member : listed->members) {
    if (id && member.id == *id) return member;
    all.push_back(NameAndId(member));
    if (member.name != text) continue;
    if (named != nullptr) {
      return client::WithOutcome(absl::InvalidArgumentError(absl::StrCat(
                                     "several members are called ", text, ": give the id of one, ",
                                     NameAndId(*named), " or ", NameAndId(member))),
                                 client::Outcome::kFailed);
    }
    named = &member;
  }
  if (named != nullptr) return *named;
  if (id) return client::Member{.id = *id};
  return client::WithOutcome(
      absl::NotFoundError(absl::StrCat("no member has the id or the name \"", text,
                                       "\"; there are ", absl::StrJoin(all, ", "))),
      client::Outcome::kFailed);
}

std::string NameAndId(const client::Member& member) {
  const std::string id = HexId(member.id);
  return member.name.empty() ? id : absl::StrCat(member.name, " (", id, ")");
}

bool Agreed(const Invocation& invocation, const std::string& question) {
  const bool asks = invocation.in_is_terminal() && invocation.err_is_terminal() &&
                    !invocation.flags().Bool("yes");
  if (!asks) return true;
  invocation.err() << question << " [y/N] " << std::flush;
  std::string answer;
  std::getline(invocation.in(), answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

}  // namespace keelson::kvctl
