#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/wire/merging.h"

// A forward declaration avoids including CLI11, which is slow to compile.
namespace CLI {
class App;
}  // namespace CLI

namespace coterie::tool {

/// The arguments of the commands that change a key of a merging bucket.
struct TypedChoice {
  merging::Verb verb = merging::Verb::add;
  std::vector<std::string> words;    // members, names of fields, or names and texts in turn
  std::optional<std::string> field;  // for `add`
  std::int64_t expires_in_ms = 0;    // for `expire`
};

struct TypedCommand {
  const char* name;
  merging::Verb verb;
  const char* help;
  const char* example;
  const char* words = nullptr;  // the name of the list after the key, if there is one

  [[nodiscard]] bool removes() const {
    return verb == merging::Verb::remove_member || verb == merging::Verb::remove_field;
  }
};

/// Returns all of these commands but `add`, which also serves linearizable buckets.
[[nodiscard]] std::vector<TypedCommand> typed_commands();
/// Adds the arguments that follow the key.
void add_typed_arguments(CLI::App& app, const TypedCommand& command, TypedChoice& out);

}  // namespace coterie::tool
