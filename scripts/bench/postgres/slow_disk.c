/*
 * Preloaded into a process, this makes each fdatasync take DELAY_NS nanoseconds longer. With
 * WITH_FSYNC it also delays fsync, which some builds of SQLite call instead.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <time.h>

static void delay(void) {
  struct timespec left = { DELAY_NS / 1000000000, DELAY_NS % 1000000000 };
  /* A signal does not shorten a wait for a real disk either. */
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
}

int fdatasync(int file) {
  static int (*real)(int);
  if (!real) real = dlsym(RTLD_NEXT, "fdatasync");
  delay();
  return real(file);
}

#ifdef WITH_FSYNC
int fsync(int file) {
  static int (*real)(int);
  if (!real) real = dlsym(RTLD_NEXT, "fsync");
  delay();
  return real(file);
}
#endif
