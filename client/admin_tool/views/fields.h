#pragma once

#include <cstdint>

namespace coterie::admin_tool {

/// Returns a numeric field of a node's JSON response. Throws a nlohmann/json exception if the field
/// is missing. `Json` is a template parameter so that this header need not include that library.
template <class Json>
[[nodiscard]] std::uint64_t number(const Json& object, const char* field) {
  return object.at(field).template get<std::uint64_t>();
}

}  // namespace coterie::admin_tool
