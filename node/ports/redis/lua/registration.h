#pragma once

#include "node/ports/redis/lua/libraries.h"
#include "node/ports/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Collects the functions that a library registers while its code runs.
struct Registration {
  std::vector<Library::Function> functions = {};
  std::size_t bytes = 0;  ///< the size of their names and descriptions
  bool is_open = true;
};

/// Adds `register_function` to the table on top of the Lua stack. Then pushes the table in which it
/// keeps the callbacks, under their names in lower case. `registration` must outlive all Lua code.
void offer_registration(lua_State* state, Registration& registration);

}  // namespace coterie::redis::lua
