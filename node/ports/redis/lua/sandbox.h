#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "node/ports/redis/commands/command.h"

struct lua_State;

namespace coterie::redis::lua {

/// A bare Lua interpreter with limits on memory and CPU use. CPU use is counted in steps. One step
/// is roughly one simple Lua instruction. Slow work is also charged by its processor time
/// (limits::redis_script_step_time), so a slow machine may refuse a script that a fast one runs.
class Sandbox {
 public:
  /// Copying this many bytes counts as one step.
  static constexpr std::size_t bytes_a_step = 16;

  Sandbox();
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;
  ~Sandbox();

  [[nodiscard]] static Sandbox& of(lua_State* state);

  /// Starts the limits anew, for a script. `spent` is the number of steps that earlier scripts of
  /// the request have used. `cpu_clock` may be null.
  void begin(std::uint64_t spent, CpuClock cpu_clock);
  /// Calls `work`, which may raise Lua errors. Returns false if it did.
  [[nodiscard]] bool protect(std::function<void(lua_State*)> work);
  /// Charges `steps` to the script's step budget. Raises a Lua error if the script has exceeded any
  /// of its limits, now or earlier.
  void spend(std::uint64_t steps);
  /// Makes the next spend() read the CPU clock. Call this after work that may have taken long. If
  /// `is_mostly_short` is true, only about one call in 16 has that effect.
  void expect_delay(bool is_mostly_short);
  /// Raises a Lua error if a buffer of this size, outside of Lua, would exceed the memory limit.
  void check_buffer(std::size_t bytes);
  /// Raises an error that the script cannot catch. `why` must be a literal.
  void stop(std::string_view why);
  /// In lenient mode, an allocation over the memory limit succeeds, and the next spend() raises the
  /// error. Use it around library code that would leak memory if an allocation failed.
  void set_lenient(bool is_lenient) { is_lenient_ = is_lenient; }

  [[nodiscard]] std::uint64_t steps_left() const;
  /// Says which limit the script has exceeded. Empty if it has exceeded none.
  [[nodiscard]] std::string_view exceeded() const { return exceeded_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Returns the size of the largest allocation so far, also of earlier scripts.
  [[nodiscard]] std::size_t largest_bytes() const { return largest_bytes_; }

 private:
  static void* allocate(void* self, void* block, std::size_t before, std::size_t after);

  std::size_t bytes_ = 0;
  std::size_t bytes_most_;
  std::size_t largest_bytes_ = 0;
  std::uint64_t steps_before_ = 0;  // those of earlier scripts
  std::uint64_t steps_ = 0;
  CpuClock cpu_clock_ = nullptr;
  Duration began_ = {};
  std::size_t until_clock_ = 0;  // how many more calls of the hook need not read the clock
  bool is_lenient_ = false;
  std::string_view exceeded_;
  lua_State* state_;
};

/// Returns the string or number at this Lua stack index as text, or an empty view for other types.
[[nodiscard]] BytesView text_at(lua_State* state, int index);
void push_text(lua_State* state, BytesView text);
/// Looks up `name` in the table at the top of the Lua stack, bypassing metamethods. Pushes the
/// value and returns its type.
int push_field(lua_State* state, const char* name);
/// Sets a global table of functions.
void set_library(lua_State* state, const char* name,
                 std::initializer_list<std::pair<const char*, int (*)(lua_State*)>> functions);

}  // namespace coterie::redis::lua
