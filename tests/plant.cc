// Switches on the bug that the variable COTERIE_PLANT names, before a test program begins.

#include <cstdlib>

#include "base/planted.h"

#ifdef COTERIE_PLANTED_BUGS
namespace {

[[gnu::constructor]] void plant() {
  if (const char* bug = std::getenv("COTERIE_PLANT")) coterie::planted_bug = bug;
}

}  // namespace
#endif
