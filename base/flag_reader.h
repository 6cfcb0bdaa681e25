// The syntax of command lines: flags with one or two dashes, "--name=value" or "--name value",
// mixed with other words. Each program supplies its own table of flags and its own messages.
//
//   for (FlagReader reader(words); reader.Next();) {
//     if (!reader.is_flag()) ... reader.word() ...
//     else if (reader.name() == "port") ... reader.TakeValue() ...
//   }
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace keelson {

class FlagReader {
 public:
  // `words` outlives the reader. The first call of Next moves to words[first].
  explicit FlagReader(const std::vector<std::string>& words, size_t first = 0)
      : words_(words), next_(first) {}

  // Moves to the next word that was not taken as a value. Returns false at the end.
  bool Next();

  // REQUIRES, for all that follows: Next returned true.
  const std::string& word() const { return words_[current_]; }
  size_t position() const { return current_; }
  // True if the word begins with a dash and is not "-". "--" is a flag with an empty name.
  bool is_flag() const { return word().size() > 1 && word()[0] == '-'; }
  // True if the word begins with two dashes.
  bool is_long() const { return word().starts_with("--"); }

  // REQUIRES, for all that follows: is_flag().
  // The flag without its dashes and its value.
  std::string name() const;
  // The text after "=", or else the next word, which is then consumed. Returns nullopt if the
  // command line ends here.
  std::optional<std::string> TakeValue();
  // For a flag that never consumes the next word: the text after "=", or else "true".
  std::string SwitchValue() const;
  // For an unknown flag: consumes its value, unless the next word begins with a dash.
  void SkipLikelyValue();

 private:
  std::optional<std::string> AttachedValue() const;

  const std::vector<std::string>& words_;
  size_t current_ = 0;
  size_t next_;
};

}  // namespace keelson
