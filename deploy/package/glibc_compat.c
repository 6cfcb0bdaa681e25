// Debian 12's archives call these functions, which glibc 2.34 lacks.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

void arc4random_buf(void* buffer, size_t size) {
  char* next = buffer;
  while (size > 0) {
    const ssize_t count = getrandom(next, size, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) abort();  // The interface cannot report an error.
    next += count;
    size -= (size_t)count;
  }
}

uint32_t arc4random(void) {
  uint32_t value = 0;
  arc4random_buf(&value, sizeof(value));
  return value;
}

// glibc 2.35 gave this symbol a new version.
double hypot(double x, double y) { return (double)hypotl(x, y); }

struct FrameSearch {
  uintptr_t address;
  void* frames;
};

static int FindFrames(struct dl_phdr_info* object, size_t size, void* data) {
  (void)size;
  struct FrameSearch* const search = data;
  int contains_address = 0;
  search->frames = NULL;
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)* const segment = &object->dlpi_phdr[i];
    const uintptr_t start = object->dlpi_addr + segment->p_vaddr;
    if (segment->p_type == PT_GNU_EH_FRAME) search->frames = (void*)start;
    if (segment->p_type == PT_LOAD && search->address - start < segment->p_memsz) {
      contains_address = 1;
    }
  }
  return contains_address;
}

// libgcc calls this function to unwind the stack, and reads only dlfo_eh_frame.
int _dl_find_object(void* address, struct dl_find_object* result) {
  struct FrameSearch search = {.address = (uintptr_t)address};
  if (dl_iterate_phdr(FindFrames, &search) == 0) return -1;
  *result = (struct dl_find_object){.dlfo_eh_frame = search.frames};
  return 0;
}
