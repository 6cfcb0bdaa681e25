// The images of the fake engine, and the registry from which it pulls.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "cluster/drivers/engine/operation.h"

namespace keelson::testing {

class FakeImages {
 public:
  void Add(const std::string& name, JsonValue config = JsonValue::Object());
  // Adds an image without a name.
  void Load(const std::string& id);
  // Puts the image `name` with that id into the registry.
  void Publish(const std::string& name, const std::string& id) { registry_[name] = id; }
  void Withdraw(const std::string& name) { registry_.erase(name); }
  // Lets the inspection of the image fail, as after a power loss, until it is removed.
  void Damage(const std::string& name) { damaged_.insert(name); }

  bool Has(const std::string& name) const { return ImageOf(name) != nullptr; }
  std::string IdOf(const std::string& image) const;
  // The login header of the last pull, which is empty if it had none.
  const std::string& login() const { return login_; }

  // Responds to a request below /images.
  using IsInUse = std::function<bool(const std::string& id)>;
  engine::Reply Answer(const engine::Request& request, const IsInUse& is_in_use);

 private:
  engine::Reply Pull(const engine::Request& request);
  const JsonValue* ImageOf(const std::string& name) const;

  std::map<std::string, JsonValue> images_;  // by name, or by id if there is no name
  std::map<std::string, std::string> registry_;
  std::set<std::string> damaged_;
  std::string login_;
};

}  // namespace keelson::testing
