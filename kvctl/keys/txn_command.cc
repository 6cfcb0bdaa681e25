// txn.
#include <ostream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "base/text_file.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/limits.h"
#include "kvctl/cli/text_input.h"
#include "kvctl/keys/txn_text.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<client::Txn> ReadFromPerson(const Invocation& invocation) {
  return ReadTxn(invocation.in(), &invocation.out());
}

// Refuses an empty text: what was to write it has probably failed.
absl::StatusOr<client::Txn> ReadFromFile(const Invocation& invocation, const std::string& name) {
  auto bytes = ReadInput(name, invocation.in(), [&invocation](const std::string&) {
    return MaxRequestBytes(invocation.client(), invocation.endpoints());
  });
  if (!bytes.ok()) return bytes.status();
  // A program may write values that are no text. A person has more often saved the file as such.
  const auto text = TextOfFile(*bytes);
  if (!text.ok()) {
    invocation.err() << "kvctl: " << NameOfInput(name) << std::string(text.status().message())
                     << " (its bytes are taken as they are)\n";
  }
  std::istringstream lines(text.ok() ? *text : *bytes);
  auto txn = ReadTxn(lines, nullptr);
  if (!txn.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(NameOfInput(name), txn.status().message()));
  }
  if (txn->compares().empty() && txn->then_ops().empty() && txn->else_ops().empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        NameOfInput(name), "the transaction has no comparison and no operation: was it cut off?"));
  }
  return txn;
}

ExitCode RunTxn(Invocation& invocation) {
  const std::vector<std::string>& files = invocation.arguments();
  const bool asks =
      files.empty() && (invocation.flags().Bool("interactive") || invocation.in_is_terminal());
  KVCTL_PARSE_VALUE(
      invocation, txn,
      asks ? ReadFromPerson(invocation) : ReadFromFile(invocation, files.empty() ? "-" : files[0]));
  KVCTL_TRY_VALUE(invocation, result, invocation.client().kv().Commit(txn));
  invocation.writer().Txn(result);
  return kOk;
}

}  // namespace

std::vector<Command> TxnCommands() {
  return {
      {.name = "txn",
       .arguments = "[FILE]",
       .summary = "Run a transaction read from a file or from the standard input",
       .details =
           R"(Three blocks, each ended by an empty line: comparisons, operations to do if all of them hold,
operations to do otherwise. All happens at once or not at all.

  comparisons   mod("KEY") > "0"   create, version, value, lease; =, !=, <, >
                a missing key has mod, create, version and lease 0
  operations    put KEY VALUE, get KEY, del KEY, with the flags of these commands;
                what has blanks goes in "double" or 'single' quotes

Prints SUCCESS or FAILURE (which branch ran), then the answers. Both exit with 0.
)",
       .examples = R"(  printf 'create("lock") = "0"\n\nput lock me\n\nget lock\n\n' | kvctl txn
  kvctl txn move.txn
  kvctl txn -i                                asks for the blocks
)",
       .flags = {{.name = "interactive",
                  .help = "prompt for each block",
                  .fallback = "false",
                  .short_name = "i"}},
       .max_arguments = 1,
       .run = RunTxn}};
}

}  // namespace keelson::kvctl
