#include "cluster/net/process/program_id.h"

#include <elf.h>
#include <link.h>

#include <cstddef>
#include <cstring>
#include <string_view>

#include "absl/strings/escaping.h"
#include "base/json_value.h"
#include "base/view.h"

namespace keelson::net {
namespace {

constexpr size_t kAlignment = 4;

size_t Padded(size_t size) { return (size + kAlignment - 1) / kAlignment * kAlignment; }

// The build id among the notes of a segment: each has a head, a name and a content.
std::string_view BuildIdIn(std::string_view notes) {
  constexpr std::string_view kOwner = {"GNU\0", 4};
  ElfW(Nhdr) head{};
  while (notes.size() >= sizeof head) {
    std::memcpy(&head, notes.data(), sizeof head);
    const size_t content = sizeof head + Padded(head.n_namesz);
    const size_t size = content + Padded(head.n_descsz);
    if (size > notes.size()) break;
    if (head.n_type == NT_GNU_BUILD_ID && notes.substr(sizeof head, head.n_namesz) == kOwner) {
      return notes.substr(content, head.n_descsz);
    }
    notes.remove_prefix(size);
  }
  return {};
}

int ReadObject(dl_phdr_info* object, size_t /*size*/, void* result) {
  for (size_t i = 0; i < object->dlpi_phnum; ++i) {
    const auto& segment = object->dlpi_phdr[i];
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as numbers
    const auto* const begin = reinterpret_cast<const char*>(object->dlpi_addr + segment.p_vaddr);
    const std::string_view id = BuildIdIn({begin, segment.p_memsz});
    if (!id.empty()) *static_cast<std::string*>(result) = absl::BytesToHexString(ToAbsl(id));
  }
  return 1;  // The first object is the program; libraries follow.
}

}  // namespace

std::string ProgramId() {
  std::string id;
  dl_iterate_phdr(ReadObject, &id);
  return id;
}

std::string DescribeProcess(uint16_t dns_port) {
  return ToJson(JsonValue::Object(
      {{"program", JsonValue::Text(ProgramId())}, {"dns_port", JsonValue::Int(dns_port)}}));
}

}  // namespace keelson::net
