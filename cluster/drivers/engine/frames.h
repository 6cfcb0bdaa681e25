// What a container says as Docker sends it: in frames of {stream, 0, 0, 0, length in 4 bytes}, or,
// of a terminal, as it is.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace keelson::engine {

class Frames {
 public:
  // `take` says false when it wants no more. `error`: it is of the standard error output.
  using Take = std::function<bool(std::string_view text, bool error)>;

  Frames(bool framed, Take take) : framed_(framed), take_(std::move(take)) {}

  // False once `take` has said so.
  bool Add(std::string_view bytes);

 private:
  const bool framed_;
  const Take take_;
  std::string waiting_;  // part of a frame
};

// The same as whole lines, without their ends.
class Lines {
 public:
  explicit Lines(Frames::Take take) : take_(std::move(take)) {}
  bool Add(std::string_view text, bool error);

 private:
  const Frames::Take take_;
  std::string begun_[2];  // of output and of errors
};

}  // namespace keelson::engine
