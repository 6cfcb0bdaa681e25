// A byte stream between a simulated client and a session of one process.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/call/session.h"
#include "tests/sim/sim_loop.h"

namespace keelson::sim {

class SimBudget;

// The process owns it. Its client hears of bytes and of the end a little later, in order.
class SimConnection final : public server::SessionHost,
                            public std::enable_shared_from_this<SimConnection> {
 public:
  struct Events {
    std::function<void(const std::string&)> on_bytes;
    std::function<void()> on_closed;
  };
  // `budget` may be null.
  SimConnection(SimLoop& loop, SimBudget* budget, Events events);
  virtual ~SimConnection() = default;

  // The client calls these. Each takes effect in a later turn of the process.
  void Open(server::SessionFactory sessions);
  void Send(std::string bytes);
  void Close();

  // The process calls this at the end of each turn. Returns false once the connection is over.
  bool Flush();

  void Wake() override;
  std::shared_ptr<server::Account> account() const override { return account_; }

 private:
  void InTurn(std::function<void()> task);

  SimLoop& loop_;
  SimBudget* const budget_;
  const std::shared_ptr<server::Account> account_;
  const Events events_;
  std::unique_ptr<server::Session> session_;
  bool is_awake_ = false;
  bool is_flushing_ = false;
  bool is_closed_ = false;
};

}  // namespace keelson::sim
