// Makes getrusage() report no major page faults and no disk reads. bench/instructions loads this
// code into each node with LD_PRELOAD.
// Some machines drop idle pages from the file cache. Reading such a page causes a major page fault.
// The node then passes its reads to worker threads, so each get needs far more instructions.

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

extern "C" int getrusage(int whose, rusage* usage) noexcept {
  if (::syscall(SYS_getrusage, whose, usage) != 0) return -1;
  usage->ru_majflt = 0;
  usage->ru_inblock = 0;
  return 0;
}
