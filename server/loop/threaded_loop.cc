#include "server/loop/threaded_loop.h"

#include <future>

#include "base/check.h"

namespace keelson::server {

void ThreadedLoop::Start() {
  KEELSON_CHECK(!thread_.joinable(), "a loop has one thread");
  thread_ = std::thread([this] { loop_.Run(); });
}

void ThreadedLoop::RunAndWait(const std::function<void()>& task) {
  KEELSON_CHECK(thread_.joinable(), "the loop runs");
  const auto ended = std::make_shared<std::promise<void>>();
  const std::future<void> end = ended->get_future();
  loop_.Post([&task, ended] {
    task();
    ended->set_value();
  });
  end.wait();
}

void ThreadedLoop::Stop() {
  if (!thread_.joinable()) return;
  loop_.Stop();
  thread_.join();
}

}  // namespace keelson::server
