#include "node/ports/redis/lua/sandbox.h"

#include <algorithm>
#include <cstdlib>
#include <lua.hpp>

#include "base/check.h"
#include "base/limits/redis_limits.h"

namespace coterie::redis::lua {
namespace {

constexpr int instructions_a_hook = 100;
constexpr std::uint64_t steps_an_allocation = 8;
/// Reading the clock is slow, so only one call of the hook in so many does it.
constexpr std::size_t hooks_a_clock = 256;
constexpr std::size_t short_delays_a_clock = 16;
/// A single instruction can compare whole strings. So a script reads the clock more often if its
/// largest allocation exceeds this size.
constexpr std::size_t large_value_bytes = 32U << 10;
constexpr std::string_view out_of_memory = "the script needs too much memory; nothing was changed";

}  // namespace

Sandbox::Sandbox()
    : bytes_most_(limits::redis_script_memory_bytes), state_(lua_newstate(allocate, this)) {
  check(state_ != nullptr, "an empty interpreter fits into the memory of a script");
}

void Sandbox::begin(std::uint64_t spent, CpuClock cpu_clock) {
  bytes_most_ = bytes_ + limits::redis_script_memory_bytes;
  steps_ = steps_before_ = spent;
  cpu_clock_ = cpu_clock;
  began_ = cpu_clock == nullptr ? Duration() : cpu_clock();
  until_clock_ = hooks_a_clock;
  const auto count = [](lua_State* state, lua_Debug* /*where*/) {
    Sandbox& self = of(state);
    self.until_clock_ -= std::min(self.until_clock_, 1 + self.largest_bytes_ / large_value_bytes);
    self.spend(instructions_a_hook);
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
  const bool has_ended = lua_cpcall(state_, enter, &work) == 0;
  lua_settop(state_, 0);
  return has_ended;
}

void Sandbox::expect_delay(bool is_mostly_short) {
  const std::size_t hooks =
      hooks_a_clock / short_delays_a_clock + largest_bytes_ / large_value_bytes;
  until_clock_ -= is_mostly_short ? std::min(until_clock_, hooks) : until_clock_;
}

void Sandbox::spend(std::uint64_t steps) {
  if (!exceeded_.empty()) return stop(exceeded_);
  if (cpu_clock_ != nullptr && until_clock_ == 0) {
    const auto timed =
        static_cast<std::uint64_t>((cpu_clock_() - began_) / limits::redis_script_step_time);
    steps_ = std::max(steps_, steps_before_ + timed);
    until_clock_ = hooks_a_clock;
  }
  if (steps > steps_left()) return stop("the script runs for too long; nothing was changed");
  steps_ += steps;
}

void Sandbox::check_buffer(std::size_t bytes) {
  if (bytes_ + bytes > bytes_most_) stop(out_of_memory);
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
  if (after > before && box.bytes_ + (after - before) > box.bytes_most_) {
    box.exceeded_ = out_of_memory;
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

void set_library(lua_State* state, const char* name,
                 std::initializer_list<std::pair<const char*, int (*)(lua_State*)>> functions) {
  lua_createtable(state, 0, static_cast<int>(functions.size()));
  for (const auto& [field, function] : functions) {
    lua_pushcfunction(state, function);
    lua_setfield(state, -2, field);
  }
  lua_setglobal(state, name);
}

}  // namespace coterie::redis::lua
