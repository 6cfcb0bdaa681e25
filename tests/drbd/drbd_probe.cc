// Calls the real driver once, in a guest of tests/machines: drbd_probe observe|VERB [ARGUMENT...]
#include <iostream>

#include "absl/strings/str_join.h"
#include "cluster/drivers/drbd/driver.h"
#include "tests/drbd/verbs.h"

int main(int argc, char** argv) {
  namespace drbd = keelson::drbd;
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto driver =
      drbd::MakeDriver({.handler_directory = "/srv/drbd", .fence_command = {"/opt/fence"}});
  absl::Status status;
  if (words.at(0) == "observe") {
    const auto state = driver->Observe(drbd::ContractDevice());
    status = state.status();
    if (state.ok()) std::cout << absl::StrJoin(drbd::FactsOf(*state), " ") << '\n';
  } else {
    status = drbd::RunVerb(*driver, words);
  }
  std::cerr << status.message();
  return status.ok() ? 0 : 1;
}
