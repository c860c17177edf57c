/* Preloaded into a server, this makes each fdatasync take DELAY_NS nanoseconds longer. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <time.h>

int fdatasync(int file) {
  static int (*real)(int);
  if (!real) real = dlsym(RTLD_NEXT, "fdatasync");
  struct timespec left = { DELAY_NS / 1000000000, DELAY_NS % 1000000000 };
  /* A signal does not shorten a wait for a real disk either. */
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
  return real(file);
}
