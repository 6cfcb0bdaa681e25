// Where the values of a command's flags come from: the command line, else the environment, else the
// profile, else the flag's own fallback.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/options.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/profile.h"

namespace keelson::kvctl {

// `words` by the flags of `command` and the global ones. InvalidArgument names the flag and where
// it was set.
absl::StatusOr<ParsedFlags> ResolveFlags(const Command& command,
                                         const std::vector<std::string>& words,
                                         const Environment& environment);

// What a global flag is called among those of `command`; see kSharedFlags.
std::string NameOfGlobal(const Command& command, const std::string& name);

// What etcdctl takes besides, without effect here. In no help.
const std::vector<FlagSpec>& EtcdctlFlags();

// The members to talk to: --endpoints, or what DNS says with --discovery-srv.
absl::StatusOr<std::vector<std::string>> ResolveEndpoints(const ParsedFlags& flags);

// The directory of who to be; "" for nobody. Certificates that are named go before the profile's.
std::string IdentityOf(const ParsedFlags& flags);

// How to speak TLS, by --cacert and the like, or by --dest-cacert with the prefix "dest-".
client::TlsOptions TlsOf(const ParsedFlags& flags, const std::string& prefix = "");

// The profiles there are.
absl::StatusOr<Profiles> LoadProfiles(const Environment& environment);

}  // namespace keelson::kvctl
