#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/random.h"
#include "node/ports/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Reuses one Sandbox for many scripts, so that libraries are opened and scripts compiled only
/// once. If a script changes a shared table, the Sandbox is replaced, so the next script does not
/// see the change. Used by one thread.
class Interpreter {
 public:
  /// `spent` and `cpu_clock` are those of Sandbox::begin(). math.random draws from `random`.
  [[nodiscard]] Sandbox& begin(std::uint64_t spent, CpuClock cpu_clock, const Random& random);
  /// Call this after each script. The Sandbox must not be used afterwards.
  void end();

  /// Pushes the cached function for this text. Returns false if there is none.
  [[nodiscard]] bool push_compiled(lua_State* state, BytesView text, bool is_library) const;
  /// Caches the function on top of the Lua stack as the compiled form of `text`.
  void keep(lua_State* state, BytesView text, bool is_library);

 private:
  struct Compiled {
    Bytes text;
    bool is_library = false;
    int reference = 0;  // in Lua's registry
  };

  Random random_{0};
  std::optional<Sandbox> box_;
  std::map<std::uint64_t, Compiled> compiled_;  // by the hash of the text
  std::size_t text_bytes_ = 0;
  unsigned scripts_ = 0;            // that have run in box_
  std::size_t shared_entries_ = 0;  // in the tables that all scripts can reach
};

/// Pops a value, and makes it a global of the running script. The name must be `redis`, `KEYS` or
/// `ARGV`.
void set_own_global(lua_State* state, const char* name);

}  // namespace coterie::redis::lua
