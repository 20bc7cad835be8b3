#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/bytes.h"

struct lua_State;

namespace coterie::redis::lua {

/// An empty Lua interpreter with limits on its memory and its work. Work is counted in steps,
/// because register functions cannot measure time. A step takes about as long as a simple
/// instruction.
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
  /// Counts steps. Raises an error if any limit was exceeded, now or earlier.
  void spend(std::uint64_t steps);
  /// Raises an error that the script cannot catch. `why` must be a literal.
  void stop(std::string_view why);
  /// While this is set, exceeding the memory limit fails only at the next spend(). This is for
  /// library code that would leak memory if an allocation failed.
  void set_lenient(bool is_lenient) { is_lenient_ = is_lenient; }

  [[nodiscard]] std::uint64_t steps_left() const;
  /// Says which limit the script has exceeded. Empty if it has exceeded none.
  [[nodiscard]] std::string_view exceeded() const { return exceeded_; }

 private:
  static void* allocate(void* self, void* block, std::size_t before, std::size_t after);

  std::size_t bytes_ = 0;
  std::size_t largest_bytes_ = 0;  // the largest string or table so far
  std::uint64_t steps_ = 0;
  bool is_lenient_ = false;
  std::string_view exceeded_;
  lua_State* state_;
};

/// Returns the string or number at this index of the stack as text, or no text for other values.
[[nodiscard]] BytesView text_at(lua_State* state, int index);
void push_text(lua_State* state, BytesView text);
/// Pushes a field of the table on top of the stack, without metamethods. Returns the field's type.
int push_field(lua_State* state, const char* name);

}  // namespace coterie::redis::lua
