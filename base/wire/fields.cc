#include "base/wire/fields.h"

#include <string>

namespace coterie::wire {

void Fields::refuse(std::string_view what, ErrorCode code) {
  if (error_) return;
  error_ = Error{.code = code, .message = std::string(message_) + ": " + std::string(what)};
}

void Fields::refuse_size(std::size_t size, std::size_t most, Name name, std::string_view unit) {
  refuse(std::string(name) + " has " + std::to_string(size) + std::string(unit) + "; at most " +
             std::to_string(most) + " are allowed",
         ErrorCode::too_large);
}

void Fields::refuse_value(Name name, std::uint64_t value, std::string_view why) {
  refuse(std::string(name) + " is " + std::to_string(value) + "; " + std::string(why),
         ErrorCode::corrupt);
}

void Fields::refuse_empty(Name name) {
  refuse(std::string(name) + " is empty", ErrorCode::corrupt);
}

void Fields::refuse_above(Name name, std::uint64_t value, std::uint64_t most) {
  refuse_value(name, value, "it must be at most " + std::to_string(most));
}

void Fields::read(std::uint8_t code, ErrorCode& out, Name /*name*/) {
  require(code != 0, "the error code is missing");
  // Treat an unknown error code from a newer build as `internal`, because this build cannot tell
  // what it means.
  const bool is_known = code <= std::to_underlying(last_error_code);
  out = is_known ? static_cast<ErrorCode>(code) : ErrorCode::internal;
}

void Fields::read(const flatbuffers::Vector<std::uint8_t>* field, std::vector<TreeState>& out,
                  Name name, std::size_t most) {
  BytesView states;
  read(field, states, name, most);
  out.reserve(states.size());
  for (const char state : states) {
    read(static_cast<std::uint8_t>(state), out.emplace_back(), "the state of a tree");
  }
}

}  // namespace coterie::wire
