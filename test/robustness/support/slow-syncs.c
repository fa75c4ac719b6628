/*
 * Preloaded into a node to delay each sync, as on a slow or hung disk. The delay in ms is the size of the file that
 * SYNC_DELAY_FILE names, so that a test can change it atomically, even for syncs that are already waiting.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define POLL_MS 100

static long delay_ms(void) {
  const char *path = getenv("SYNC_DELAY_FILE");
  struct stat status;
  return path != NULL && stat(path, &status) == 0 ? status.st_size : 0;
}

static void wait_longer(void) {
  const int error_of_sync = errno;
  long waited_ms = 0;
  for (long left_ms = delay_ms(); left_ms > 0; left_ms = delay_ms() - waited_ms) {
    const long step_ms = left_ms < POLL_MS ? left_ms : POLL_MS;
    const struct timespec time = {0, step_ms * 1000000};
    nanosleep(&time, NULL);
    waited_ms += step_ms;
  }
  errno = error_of_sync;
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
