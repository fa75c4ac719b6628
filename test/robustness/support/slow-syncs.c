/* Preloaded into a node to delay each sync by SYNC_MS, as on a disk that other processes keep busy. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static void wait_longer(void) {
  const char *text = getenv("SYNC_MS");
  const long ms = text == NULL ? 0 : atol(text);
  const struct timespec time = {ms / 1000, (ms % 1000) * 1000000};
  nanosleep(&time, NULL);
}

/* The log opens its files for synchronous writes, so these writes count as syncs. */
static int is_durable(int file) {
  const int flags = fcntl(file, F_GETFL);
  return flags >= 0 && (flags & O_DSYNC) != 0;
}

#define SYNC(name)                                             \
  int name(int file) {                                         \
    int (*const real)(int) = dlsym(RTLD_NEXT, #name);          \
    const int result = real(file);                             \
    wait_longer();                                             \
    return result;                                             \
  }
SYNC(fsync)
SYNC(fdatasync)

#define WRITE(name, type, count, offset)                                     \
  ssize_t name(int file, type from, count length, offset at) {               \
    ssize_t (*const real)(int, type, count, offset) = dlsym(RTLD_NEXT, #name); \
    const ssize_t result = real(file, from, length, at);                     \
    if (is_durable(file)) wait_longer();                                     \
    return result;                                                           \
  }
WRITE(pwrite, const void *, size_t, off_t)
WRITE(pwrite64, const void *, size_t, off64_t)
WRITE(pwritev, const struct iovec *, int, off_t)
WRITE(pwritev64, const struct iovec *, int, off64_t)
