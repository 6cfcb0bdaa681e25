// An alias gives a directory in a mirror the usual name of its volume: it is a volume of the engine
// that binds the directory, or a link in DATA-DIR/data. It holds no data. While the mirror is not
// mounted it leads nowhere, so the engine refuses to start a container on it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/mirror/contents.h"
#include "cluster/mirror/context.h"

namespace keelson::mirror {

inline constexpr char kMirrorLabel[] = "keelson.mirror";

// Loop thread only. No function touches the file system of a mirror.
class Aliases {
 public:
  struct Alias {
    std::string mirror = {};
    model::DataKind kind = model::DataKind::kNamedVolume;
  };
  enum class Found { kNothing, kAlias, kPlainVolume };

  explicit Aliases(const Context& context) : context_(context) {}

  // As of the last call that concerned each name.
  const std::map<std::string, Alias>& known() const { return known_; }
  std::optional<std::string> MirrorOf(const std::string& volume) const;

  Future<Done> Discover();
  Future<Found> Inspect(std::string volume, model::DataKind kind);
  // Replaces an alias of another mirror. FailedPrecondition if a plain volume has the name.
  Future<Done> Make(std::string volume, std::string mirror, Content content);
  // Leaves a plain volume alone.
  Future<Done> Remove(std::string volume, model::DataKind kind);

 private:
  std::string LinkOf(const std::string& volume) const;
  std::optional<std::string> MirrorOfLink(const std::string& volume) const;

  const Context& context_;
  std::map<std::string, Alias> known_;
};

}  // namespace keelson::mirror
