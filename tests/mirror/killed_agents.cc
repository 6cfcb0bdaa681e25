// These scenarios kill agents in the middle of their work. A killed agent never resumes its
// coroutines, and the simulator has no kernel that would free them. LeakSanitizer therefore skips
// the states of futures, which own those coroutines, and still reports every other leak.

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): the sanitizer's name
extern "C" const char* __lsan_default_suppressions() {
  return "leak:make_shared<keelson::client::internal::FutureState<\n";
}
