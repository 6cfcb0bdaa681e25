// Reads a file of bbolt, the database in which etcd keeps its state.
// storage/bolt/README.md has the format.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson {

// One thread at a time; blocking. Reads one page of each level of a tree at a time. Every length,
// position and page number of the file is checked: the error for a damaged file is DataLoss.
class BoltReader {
 public:
  struct File {
    std::string name;  // for errors
    uint64_t size = 0;
    // Returns how many bytes it has read.
    std::function<absl::StatusOr<size_t>(uint64_t offset, size_t size, char* into)> read;
  };

  // InvalidArgument: the file is no database of bbolt.
  static absl::StatusOr<std::unique_ptr<BoltReader>> Open(File file);

  // The names of all buckets, ascending.
  absl::StatusOr<std::vector<std::string>> Buckets() const;

  // Shows the pairs of a bucket in the order of their keys; none if there is no such bucket. An
  // error of `visit` ends the walk.
  using Visitor = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;
  absl::Status ForEach(std::string_view bucket, Visitor visit) const;

  // The value of one key; nullopt if it does not exist.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view bucket,
                                                 std::string_view key) const;

  // Of the database; something may follow it in the file.
  uint64_t bytes() const { return pages_ * page_bytes_; }

 private:
  struct Element {
    uint32_t flags = 0;  // of a leaf
    uint64_t page = 0;   // of a branch
    std::string_view key = {};
    std::string_view value = {};  // of a leaf
  };
  // The state of one walk.
  struct Walk {
    std::optional<std::string> last = {};  // key
    uint64_t pages = 0;
    std::optional<std::string_view> only = {};  // Pages that cannot hold this key are skipped.
  };
  using ElementVisitor = absl::FunctionRef<absl::Status(const Element& element)>;

  explicit BoltReader(File file) : file_(std::move(file)) {}
  absl::Status ReadMeta();
  // Whether the meta page at `offset` is whole; if so and if it is newer, it counts.
  absl::StatusOr<bool> TakeMeta(uint64_t offset);
  absl::StatusOr<std::string> ReadBytes(uint64_t offset, uint64_t size) const;
  absl::StatusOr<std::string> ReadPage(uint64_t page) const;
  absl::Status WalkPage(std::string_view page, int depth, Walk* walk, ElementVisitor visit) const;
  absl::Status WalkBucket(std::string_view bucket, Walk* walk, ElementVisitor visit) const;
  absl::Status WalkPairs(std::string_view bucket, Walk walk, Visitor visit) const;
  // The last element of the page whose key is not above `key`, or else its first one.
  absl::StatusOr<size_t> Search(std::string_view page, std::string_view key) const;
  absl::StatusOr<Element> ElementAt(std::string_view page, size_t index) const;
  absl::Status Damaged(std::string_view what) const;

  const File file_;
  uint64_t page_bytes_ = 0;
  uint64_t pages_ = 0;
  uint64_t transaction_ = 0;
  std::string root_;  // the bucket of all buckets
};

}  // namespace keelson
