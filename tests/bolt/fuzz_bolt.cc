// Reads any pages as a database of bbolt, behind a first page that is right.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bolt_format.h"
#include "base/bytes.h"
#include "storage/bolt/bolt_file.h"
#include "storage/fs/faulty_fs.h"

namespace keelson::storage {
namespace {

constexpr size_t kPage = 1024;

std::string FirstPage(uint64_t root, uint64_t pages) {
  std::string meta;
  AppendLittle<uint32_t>(bolt::kMagic, &meta);
  AppendLittle<uint32_t>(bolt::kVersion, &meta);
  AppendLittle<uint32_t>(kPage, &meta);
  AppendLittle<uint32_t>(0, &meta);
  for (const uint64_t number : {root, uint64_t{0}, uint64_t{0}, pages, uint64_t{1}}) {
    AppendLittle<uint64_t>(number, &meta);
  }
  AppendLittle<uint64_t>(bolt::Fnv1a(meta), &meta);
  std::string page(bolt::kPageHeadBytes, '\0');
  page.append(meta).resize(kPage);
  return page;
}

void ReadAll(const std::string& bytes) {
  FaultyFileSystem disk([] { return 1; });
  if (!WriteFileDurably(disk, "/db", bytes).ok()) return;
  const auto reader = OpenBolt(*disk.Open("/db", OpenMode::kReadOnly));
  if (!reader.ok()) return;
  const auto names = (*reader)->Buckets();
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    (void)(*reader)->ForEach(name,
                             [](std::string_view, std::string_view) { return absl::OkStatus(); });
  }
}

}  // namespace
}  // namespace keelson::storage

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using keelson::storage::kPage;
  if (size == 0) return 0;
  std::string pages(reinterpret_cast<const char*>(data) + 1, size - 1);
  pages.resize((pages.size() + kPage - 1) / kPage * kPage);
  const uint64_t count = 1 + pages.size() / kPage;
  keelson::storage::ReadAll(keelson::storage::FirstPage(data[0] % count, count) + pages);
  return 0;
}
