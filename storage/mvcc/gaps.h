// Remembers stretches of a column family in which no key exists, so that reads need not pass the
// remains of deleted keys again and again.
//
//   records:  x x x x x A x x x x x x x B C x x x x      x: deleted
//   gaps:    [---------) [-------------)   [-------)
//
// A reader that has passed many remains reports the stretch (Learn). The writer cuts a gap at each
// new key, and joins the gaps beside each deleted key (Note). A short log of these changes lets
// readers of a slightly older state use and report gaps, too.
//
// This is a cache: it is not stored, and no result depends on it. Any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::storage {

class Gaps {
 public:
  explicit Gaps(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // Forgets everything. Every change after `revision` will be noted.
  void Reset(int64_t revision);
  // The commit that ends at `revision` has created or deleted `key`.
  // REQUIRES: no view has that commit yet.
  void Note(std::string_view key, bool exists, int64_t revision);

  // No key in [begin, end) exists at `revision`, and a reader has passed `remains` records there.
  void Learn(std::string_view begin, std::string_view end, int64_t revision, uint64_t remains);
  // If `from` lies in a gap with at least `min_remains`, returns the first key from there on that
  // may exist at `revision`.
  std::optional<std::string> Skip(std::string_view from, int64_t revision,
                                  uint64_t min_remains) const;

 private:
  struct Gap {
    std::string end;
    int64_t since = 0;     // It is empty from this revision up to the last noted one.
    uint64_t remains = 0;  // an estimate
  };
  struct Noted {
    std::string key;
    bool exists = false;
    int64_t revision = 0;
  };
  using Map = std::map<std::string, Gap, std::less<>>;

  std::deque<Noted>::const_iterator FirstAfter(int64_t revision) const;
  void Follow(const Noted& change);
  void Join(std::string begin, Gap gap);
  void Insert(std::string begin, Gap gap);
  Map::iterator Erase(Map::iterator gap);
  void Shrink();

  const uint64_t max_bytes_;
  mutable std::mutex mutex_;  // guards all below
  Map gaps_;                  // by their first key; no two touch
  uint64_t bytes_ = 0;
  std::deque<Noted> log_;
  uint64_t log_bytes_ = 0;
  int64_t logged_after_ = INT64_MAX;  // `log_` has every change after this revision.
};

}  // namespace keelson::storage
