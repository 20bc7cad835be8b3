// The readers of strings that clients have stored. The first byte chooses one: `m` for cmsgpack,
// `s` for struct, whose format ends with a line feed, `d` for a dense HyperLogLog counter, and
// anything else for a counter of any kind.

#include <cstddef>
#include <cstdint>
#include <lua.hpp>

#include "base/check.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/hyperloglog.h"
#include "node/ports/redis/lua/message_pack.h"
#include "node/ports/redis/lua/structs.h"

using namespace coterie;

namespace {

/// Runs a script in which `...` are the two texts. It may raise errors, but must not crash.
void run_with(BytesView script, BytesView first, BytesView second) {
  // Most of the budget counts as used, so that no input takes long.
  redis::lua::Sandbox sandbox;
  sandbox.begin(limits::redis_script_steps - 100'000, nullptr);
  (void)sandbox.protect([&](lua_State* state) {
    redis::lua::open_message_pack(state);
    redis::lua::open_structs(state);
    check(luaL_loadbuffer(state, script.data(), script.size(), "") == 0, "the script compiles");
    redis::lua::push_text(state, first);
    redis::lua::push_text(state, second);
    lua_call(state, 2, 0);
  });
}

void read_counter(BytesView stored) {
  redis::HyperLogLog counter;
  if (!counter.merge(stored)) return;
  redis::HyperLogLog again;
  check(again.merge(counter.encode()).has_value(), "an encoded counter can be read");
  check(again.count() == counter.count(), "a counter keeps its count");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const BytesView bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] == 'm') {
    run_with("local a = ... cmsgpack.unpack_one(a, 0) cmsgpack.pack(cmsgpack.unpack(a))", bytes,
             "");
  } else if (data[0] == 's') {
    const std::size_t end = bytes.find('\n');
    run_with("local a, b = ... struct.pack(a, struct.unpack(a, b)) struct.size(a)",
             bytes.substr(0, end), bytes.substr(end + 1));
  } else if (data[0] == 'd') {
    constexpr std::size_t header_bytes = 16;
    Bytes dense = "HYLL";
    dense.resize(header_bytes);
    dense.append(bytes).resize(header_bytes + 16384 * 6 / 8);
    read_counter(dense);
  } else {
    read_counter(bytes);
  }
  return 0;
}
