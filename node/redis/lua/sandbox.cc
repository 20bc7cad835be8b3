#include "node/redis/lua/sandbox.h"

#include <algorithm>
#include <cstdlib>
#include <lua.hpp>

#include "base/check.h"
#include "base/redis_limits.h"

namespace coterie::redis::lua {
namespace {

constexpr int instructions_a_hook = 100;
constexpr std::uint64_t steps_an_allocation = 8;
/// Scripts with large values use up their budget of steps faster, because a single Lua instruction
/// can compare or concatenate whole strings. If a script's largest allocation is three times this
/// size, each instruction costs three extra steps.
constexpr std::size_t large_value_bytes = 32U << 10;

}  // namespace

Sandbox::Sandbox() : state_(lua_newstate(allocate, this)) {
  check(state_ != nullptr, "an empty interpreter fits into the memory of a script");
  const auto count = [](lua_State* state, lua_Debug* /*where*/) {
    Sandbox& self = of(state);
    self.spend(instructions_a_hook * (1 + self.largest_bytes_ / large_value_bytes));
  };
  lua_sethook(state_, count, LUA_MASKCOUNT, instructions_a_hook);
}

Sandbox::~Sandbox() {
  is_lenient_ = true;  // lift the script's memory limit, so that cjson's finalizer can run
  lua_close(state_);
}

Sandbox& Sandbox::of(lua_State* state) {
  void* self = nullptr;
  lua_getallocf(state, &self);
  return *static_cast<Sandbox*>(self);
}

bool Sandbox::protect(std::function<void(lua_State*)> work) {
  const auto enter = [](lua_State* state) {
    const auto* function = static_cast<decltype(work)*>(lua_touserdata(state, 1));
    lua_settop(state, 0);
    (*function)(state);
    return 0;
  };
  return lua_cpcall(state_, enter, &work) == 0;
}

void Sandbox::spend(std::uint64_t steps) {
  if (!exceeded_.empty()) return stop(exceeded_);
  if (steps > steps_left()) return stop("the script runs for too long; nothing was changed");
  steps_ += steps;
}

void Sandbox::stop(std::string_view why) {
  exceeded_ = why;
  lua_pushnil(state_);
  lua_error(state_);
}

std::uint64_t Sandbox::steps_left() const {
  return limits::redis_script_steps - std::min<std::uint64_t>(steps_, limits::redis_script_steps);
}

void* Sandbox::allocate(void* self, void* block, std::size_t before, std::size_t after) {
  Sandbox& box = *static_cast<Sandbox*>(self);
  if (after == 0) {
    box.bytes_ -= before;
    std::free(block);
    return nullptr;
  }
  if (after > before && box.bytes_ + (after - before) > limits::redis_script_memory_bytes) {
    box.exceeded_ = "the script needs too much memory; nothing was changed";
    if (!box.is_lenient_) return nullptr;
  }
  void* moved = std::realloc(block, after);
  if (moved == nullptr) return nullptr;
  box.bytes_ = box.bytes_ - before + after;
  box.largest_bytes_ = std::max(box.largest_bytes_, after);
  box.steps_ += steps_an_allocation + after / bytes_a_step;
  return moved;
}

BytesView text_at(lua_State* state, int index) {
  std::size_t size = 0;
  const char* text = lua_tolstring(state, index, &size);
  return text == nullptr ? BytesView("") : BytesView(text, size);
}

void push_text(lua_State* state, BytesView text) {
  lua_pushlstring(state, text.empty() ? "" : text.data(), text.size());
}

int push_field(lua_State* state, const char* name) {
  lua_pushstring(state, name);
  lua_rawget(state, -2);
  return lua_type(state, -1);
}

}  // namespace coterie::redis::lua
