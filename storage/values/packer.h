#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/policy.h"
#include "storage/store.h"
#include "storage/values/data_keys.h"

namespace coterie {

/// The first byte of a stored value that is not plain. No record or hint begins with one of them.
inline constexpr char reference_mark = '\xfd';
inline constexpr char packed_mark = '\xfe';

/// Only these spaces hold what users have written. The values of the others are always plain.
[[nodiscard]] inline bool holds_user_data(Space space) {
  return space == Space::records || space == Space::hints;
}
[[nodiscard]] inline bool is_plain(Space space, BytesView stored) {
  return !holds_user_data(space) ||
         !(stored.starts_with(reference_mark) || stored.starts_with(packed_mark));
}

/// The space and key of a value.
struct ValueName {
  Space space = Space::records;
  BytesView key;

  auto operator<=>(const ValueName&) const = default;
};

/// Turns a value into the form in which the log, the overlays and the table hold it, and back. This
/// is the only place where they compress and encrypt. A value that needs neither stays as it is.
/// One thread at a time may use a packer.
class Packer {
 public:
  /// A packed record of `large_bytes` or more also holds its outline (see outline_of()).
  Packer(const DataKeys& keys, const FillRandom& fill, std::size_t large_bytes);

  /// Replaces `out` by the stored form of `value`. Returns false if that is `value` itself.
  [[nodiscard]] bool pack(ValueName name, BytesView value, Compression compression, Bytes& out);
  /// Returns the value, which points into `stored` or `buffer`, or nullopt if it is damaged.
  [[nodiscard]] std::optional<BytesView> unpack(ValueName name, BytesView stored, Bytes& buffer);
  /// Like unpack(), for what stored_outline() has returned. `value_bytes` gets the size of the
  /// values that the outline leaves out, or nullopt if the outline does not have it.
  [[nodiscard]] std::optional<BytesView> unpack_outline(
      BytesView key, BytesView stored, Bytes& buffer,
      std::optional<std::uint32_t>* value_bytes = nullptr);
  /// Replaces `out` by the same value under the newest key. Returns false if the value has this key
  /// already, if it cannot be decrypted, or if there is no key.
  [[nodiscard]] bool reseal(ValueName name, BytesView stored, Bytes& out);
  /// Makes plain values count as damaged from now on.
  void refuse_plain() { takes_plain_ = false; }

  /// Returns the stored form of a record's outline, or nothing if it has none. The result points
  /// into `stored` or `buffer`. Set `is_trusted` if `stored` cannot be damaged.
  [[nodiscard]] BytesView stored_outline(ValueName name, BytesView stored, bool is_trusted,
                                         Bytes& buffer) const;

 private:
  struct Envelope;

  [[nodiscard]] bool pack_value(ValueName name, BytesView value, Compression compression,
                                bool is_trusted, Bytes& out);
  void wrap(ValueName name, const Envelope& envelope, Bytes& out);
  [[nodiscard]] std::optional<BytesView> unwrap(ValueName name, BytesView stored, bool is_outline,
                                                Bytes& buffer);
  [[nodiscard]] BytesView context(ValueName name, std::uint8_t flags);

  std::map<std::uint64_t, Cipher> ciphers_;
  bool takes_plain_;
  const std::size_t large_bytes_;
  Bytes compressed_;
  Bytes context_;
};

}  // namespace coterie
