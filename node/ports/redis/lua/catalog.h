#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/error.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/lua/libraries.h"

/// The catalog is one register that holds what all databases share: the scripts of SCRIPT LOAD, the
/// libraries of FUNCTION LOAD, and the setting notify-keyspace-events
/// (docs/reference/storage-formats.md, The Redis catalog).
namespace coterie::redis {

inline constexpr BytesView catalog_function_name = "redis-catalog";

/// The register function of the catalog. Its arguments are a Request with one command:
///
/// | command                   | result                                                  |
/// |---------------------------|---------------------------------------------------------|
/// | exists                    | "1" if this register was ever written, or else nothing  |
/// | FUNCTION ...              | the reply for the client                                |
/// | keep-script TEXT          | nothing                                                 |
/// | find-script HASH          | the text after a "+", or nothing if the hash is unknown |
/// | have-scripts HASH...      | "1" or "0" for each hash                                |
/// | forget-scripts            | nothing                                                 |
/// | set-events SETTING        | nothing                                                 |
/// | read FINGERPRINT          | a CatalogState; see decode_catalog_state()              |
[[nodiscard]] Result<Bytes> run_catalog(registers::Draft& draft, BytesView arguments,
                                        CpuClock cpu_clock = nullptr);

/// Returns what `libraries` would be after these FUNCTION commands, which append_command() has
/// encoded. The commands share the steps of one script.
[[nodiscard]] Libraries libraries_after(const Libraries& libraries, std::span<const Bytes> commands,
                                        CpuClock cpu_clock);

struct CatalogState {
  Bytes event_setting = {};
  Bytes fingerprint = {};  ///< a hash of the libraries; empty if none was ever loaded
  /// nullopt if the reader has named the current fingerprint, and so has the libraries already.
  std::optional<Libraries> libraries = {};
};
[[nodiscard]] std::optional<CatalogState> decode_catalog_state(BytesView bytes);

}  // namespace coterie::redis
