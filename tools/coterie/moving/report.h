#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/coterie/exit_codes.h"
#include "tools/coterie/moving/key_writer.h"
#include "tools/coterie/progress.h"

namespace coterie::tool {

/// Returns a text such as "1,200 keys".
[[nodiscard]] std::string counted(std::uint64_t count, const char* one, const char* several);

[[nodiscard]] Progress::State state_of(const KeyTally& tally, std::optional<std::uint64_t> total);
/// Prints the complaints, and returns the summary. `verb` says what was done with the keys.
[[nodiscard]] std::string sum_up(const KeyTally& tally, const std::string& verb, Duration time,
                                 bool as_json);
[[nodiscard]] Exit exit_after(const KeyTally& tally);

}  // namespace coterie::tool
