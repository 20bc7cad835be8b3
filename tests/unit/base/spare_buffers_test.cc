#include "base/spare_buffers.h"

#include <doctest/doctest.h>

#include <thread>

#include "base/limits.h"

namespace coterie {
namespace {

/// Takes all spare buffers of this thread, so that a test begins without any.
void drain() {
  while (spare_buffer().capacity() > Bytes().capacity()) {
  }
}

}  // namespace

TEST_CASE("spare buffers: what was given back is given out again, empty and with its room") {
  drain();
  Bytes used(100, 'x');
  const char* memory = used.data();
  give_back(std::move(used));
  const Bytes again = spare_buffer();
  CHECK(again.empty());
  if (keeps_spare_buffers) CHECK(again.data() == memory);
  CHECK(spare_buffer().capacity() == Bytes().capacity());
  CHECK(spare_copy("a copy") == "a copy");
}

TEST_CASE("spare buffers: large ones, empty ones and those beyond the bound are not kept") {
  drain();
  give_back(Bytes(limits::spare_buffer_bytes + 1, 'x'));
  give_back(Bytes());
  CHECK(spare_buffer().capacity() == Bytes().capacity());
  for (std::size_t i = 0; i < limits::spare_buffers + 10; ++i) give_back(Bytes(100, 'x'));
  std::size_t kept = 0;
  while (spare_buffer().capacity() > Bytes().capacity()) ++kept;
  CHECK(kept == (keeps_spare_buffers ? limits::spare_buffers : 0));
}

TEST_CASE("spare buffers: the caller keeps no memory, even if the buffer is not kept") {
  for (const std::size_t bytes :
       {std::size_t{3}, std::size_t{100}, limits::spare_buffer_bytes + 1}) {
    Bytes used(bytes, 'x');
    give_back(static_cast<Bytes&&>(used));
    CHECK(used.empty());
    CHECK(used.capacity() == Bytes().capacity());
  }
}

TEST_CASE("spare buffers: what outlives those of its thread gives back nothing") {
  static std::size_t room = 0;
  struct Late {
    Late() = default;
    Late(const Late&) = delete;
    Late& operator=(const Late&) = delete;
    ~Late() {
      give_back(Bytes(100, 'x'));
      room = spare_buffer().capacity();
    }
  };
  std::thread([] {
    // This object is created before the thread's spare buffers, and therefore destroyed after
    // them.
    thread_local const Late late;
    static_cast<void>(&late);
    give_back(Bytes(100, 'x'));
  }).join();
  CHECK(room == Bytes().capacity());
}

TEST_CASE("spare buffers: a thread has its own") {
  drain();
  std::thread([] { give_back(Bytes(100, 'x')); }).join();
  CHECK(spare_buffer().capacity() == Bytes().capacity());
}

}  // namespace coterie
