#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "tests/sim/env/world.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/tally.h"

namespace coterie::sim {

/// Records the writes and reads of objects, and checks that no read is stale or mixes versions.
class FileJournal {
 public:
  /// The number of a write. Each write has different contents. `absent` stands for no object.
  using Version = std::size_t;
  static constexpr Version absent = 0;

  explicit FileJournal(const SimWorld& world) : world_(world) {}

  /// Records the beginning of a put, or of a delete if `bytes` is nullopt. Until end_write() is
  /// called, the write may take effect at any time.
  [[nodiscard]] Version begin_write(const std::string& path, std::optional<std::size_t> bytes);
  /// `replaced` is the version that the write's condition has named.
  void end_write(Version version, bool is_done, std::optional<Version> replaced = {});
  /// Records that a read or a listing, which began at `begin`, has shown this version.
  void saw(const std::string& path, Version version, Instant begin);
  [[nodiscard]] Bytes content(Version version) const;

  void fail(std::string oracle, std::string story);
  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }
  [[nodiscard]] Instant now() const { return world_.now(); }

  Tally tally;
  /// The ids and writes of the versions with a lock, by their path.
  std::map<std::string, std::vector<std::pair<std::uint64_t, Version>>> locked;

 private:
  struct Write {
    std::string path;
    std::optional<std::size_t> bytes;
    Instant begin;
    Instant end = Instant::max();  // when it was first known to have taken effect
    bool is_refused = false;
    bool is_seen = false;
    bool is_replaced_by_condition = false;
  };

  [[nodiscard]] bool is_outdated(const std::string& path, Instant written, Instant read) const;

  const SimWorld& world_;
  std::vector<Write> writes_ = {{}};  // by version
  std::optional<Violation> violation_;
};

}  // namespace coterie::sim
