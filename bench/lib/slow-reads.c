// For LD_PRELOAD: delays each pread by as many milliseconds as the first byte of the file
// $READ_DELAY_FILE says at that moment. strace would slow down all other system calls, too.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static volatile unsigned char *delay_ms;

__attribute__((constructor)) static void map_delay(void) {
  int fd = open(getenv("READ_DELAY_FILE"), O_RDONLY);
  delay_ms = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0);
  if (delay_ms == MAP_FAILED) abort();
  close(fd);
}

ssize_t pread64(int fd, void *bytes, size_t length, off64_t offset) {
  if (*delay_ms > 0) usleep(*delay_ms * 1000);
  return syscall(SYS_pread64, fd, bytes, length, offset);
}
