#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/bytes.h"

struct lua_State;

namespace coterie::redis::lua {

/// A bare Lua interpreter with limits on memory and CPU use. CPU use is counted in steps, because
/// register functions cannot measure time. One step is roughly one simple Lua instruction.
class Sandbox {
 public:
  /// Copying this many bytes counts as one step.
  static constexpr std::size_t bytes_a_step = 16;

  Sandbox();
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;
  ~Sandbox();

  [[nodiscard]] static Sandbox& of(lua_State* state);

  /// Calls `work`, which may raise Lua errors. Returns false if it did.
  [[nodiscard]] bool protect(std::function<void(lua_State*)> work);
  /// Charges `steps` to the script's step budget. Raises a Lua error if the script has exceeded any
  /// of its limits, now or earlier.
  void spend(std::uint64_t steps);
  /// Raises an error that the script cannot catch. `why` must be a literal.
  void stop(std::string_view why);
  /// In lenient mode, an allocation over the memory limit succeeds, and the next spend() raises the
  /// error. Use it around library code that would leak memory if an allocation failed.
  void set_lenient(bool is_lenient) { is_lenient_ = is_lenient; }

  [[nodiscard]] std::uint64_t steps_left() const;
  /// Says which limit the script has exceeded. Empty if it has exceeded none.
  [[nodiscard]] std::string_view exceeded() const { return exceeded_; }

 private:
  static void* allocate(void* self, void* block, std::size_t before, std::size_t after);

  std::size_t bytes_ = 0;
  std::size_t largest_bytes_ = 0;  // the size of the largest allocation so far
  std::uint64_t steps_ = 0;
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

}  // namespace coterie::redis::lua
