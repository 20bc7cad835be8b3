#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "base/random.h"
#include "bench/workload/key_space.h"
#include "bench/workload/zipfian.h"

namespace coterie::bench {

enum class Kind : std::uint8_t {
  read,
  update,             // a put of an existing key
  insert,             // a put of a new key
  read_modify_write,  // a get, then a put with its context; both together count as one operation
  resolve,            // a get that is not part of the workload; it reads the context of a key
};
inline constexpr std::size_t kinds = 5;
[[nodiscard]] std::string_view name(Kind kind);

/// The distribution from which keys are chosen.
enum class Keys : std::uint8_t {
  uniform,
  zipfian,  // a few records are chosen far more often than the rest, as in YCSB
  latest,   // like zipfian, but new records are chosen more often than old ones
};
[[nodiscard]] std::string_view name(Keys keys);
[[nodiscard]] std::optional<Keys> keys_named(std::string_view name);

/// The share of each kind of operation. The shares add up to 1.
struct Mix {
  double read = 0;
  double update = 0;
  double insert = 0;
  double read_modify_write = 0;
  Keys keys = Keys::uniform;
};

/// Returns the operation mix of YCSB's core workload A, B, C, D or F (Cooper et al., SoCC 2010).
/// `letter` is case-insensitive. Workload E is not supported, because it uses scans.
[[nodiscard]] Result<Mix> ycsb(std::string_view letter);

struct ValueSizes {
  std::size_t least = 100;
  std::size_t most = 100;
};

/// Parses "100" or "100-1000".
[[nodiscard]] Result<ValueSizes> parse_value_sizes(std::string_view text);

struct Operation {
  Kind kind = Kind::read;
  std::uint64_t record = 0;
};

/// Generates random operations. The same seed and key space always give the same sequence.
class Workload {
 public:
  /// `space` must outlive this object. Workloads of several threads may share it.
  Workload(const Mix& mix, const ValueSizes& sizes, KeySpace& space, Random random);

  [[nodiscard]] Operation next();
  /// Returns the next value to write. It is random text, so that a server cannot compress it to
  /// almost nothing.
  [[nodiscard]] Bytes next_value();

 private:
  [[nodiscard]] Kind next_kind();
  [[nodiscard]] std::uint64_t next_record();

  Mix mix_;
  ValueSizes sizes_;
  KeySpace& space_;
  Random random_;
  ScrambledZipfian zipfian_;
  // Picks the age of the record for the next operation: 0 is the newest record, 1 the one before
  // it, and so on. Used only for Keys::latest.
  std::optional<Zipfian> ages_;
  Bytes noise_;
};

}  // namespace coterie::bench
