#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/store.h"

/// The bytes of the log (docs/reference/storage-formats.md). A batch:
///   header, 96 bytes | payload: appends | partition list | zeros up to a multiple of 8
/// The header contains the checksums of the payload and of the partition list, and a checksum of
/// the header itself. So a reader can find the next batch even if a payload is damaged.
namespace coterie::log_format {

inline constexpr std::uint32_t magic = 0x474c5443;  // The first four bytes of every batch: "CTLG".
inline constexpr BytesView magic_bytes = "CTLG";
/// The newest format. Only a batch with packed values has it, so that older builds refuse these.
inline constexpr std::uint16_t version = 2;
inline constexpr std::uint16_t plain_version = 1;
inline constexpr std::size_t header_bytes = 96;
inline constexpr std::size_t alignment = 8;

struct Header {
  std::uint16_t version = plain_version;
  /// True for the first batch that a run of the process writes. If the run found the log damaged,
  /// positions may skip ahead between the previous batch and this one.
  bool is_opening = false;
  /// True if the batch has writes that do not belong to a single partition, such as votes.
  bool has_other_spaces = false;
  std::uint64_t log_id = 0;
  /// How many times the log had been opened when the batch was written. It never decreases from one
  /// batch to the next.
  std::uint64_t run = 0;
  /// The log position of the batch's first append (a group of writes). The batch's other appends
  /// have consecutive positions.
  LogPosition first;
  std::uint32_t appends = 0;
  std::uint32_t partitions_bytes = 0;
  std::uint64_t payload_bytes = 0;
  /// How far the log was known to be synced when this batch was written.
  LogPosition synced;
  /// The checksum of the previous batch, which lets a reader detect a missing batch.
  std::uint64_t previous = 0;
  std::uint64_t payload_checksum = 0;
  std::uint64_t partitions_checksum = 0;
  /// The checksum of all fields above.
  std::uint64_t checksum = 0;

  /// The log position of this batch's last append. For an empty batch, the position of the last
  /// append in earlier batches.
  [[nodiscard]] LogPosition last() const { return {first.value + appends - 1}; }
  /// The size of the whole batch with its padding.
  [[nodiscard]] std::uint64_t batch_bytes() const;
};

/// Completes a batch: appends the partition list and padding, and fills in the header's sizes and
/// checksums. `batch` must start with header_bytes of reserved space, followed by the payload.
/// `partitions` must be sorted.
void finish_batch(Bytes& batch, Header& header, std::span<const std::uint32_t> partitions);

/// Returns the header at the beginning of `bytes`, or nullopt if no whole header of this log is
/// there. It does not check what follows the header. If the version is newer than ours, only magic,
/// version, log id and checksum can be trusted.
[[nodiscard]] std::optional<Header> read_header(BytesView bytes, std::uint64_t log_id);

/// Returns the partitions of the batch at the beginning of `bytes`, or nullopt if the list is
/// damaged.
[[nodiscard]] std::optional<std::vector<std::uint32_t>> read_partitions(BytesView bytes,
                                                                        const Header& header);
/// Returns the payload of the batch at the beginning of `bytes`, or nullopt if it is damaged.
[[nodiscard]] std::optional<BytesView> read_payload(BytesView bytes, const Header& header);

/// Encodes a group of writes (an "append") at the end of a batch's payload. Calls `on_value`, if it
/// is set, with each write that has a value, and with the offset of that value in `payload`.
void write_append(Bytes& payload, std::span<const Write> writes,
                  const std::function<void(const Write&, std::size_t offset)>& on_value = {});
/// Removes the next group of writes (an "append") from the front of `payload` and returns the
/// writes. Their Merkle leaf hashes are not set. Errors: corrupt.
[[nodiscard]] Result<std::vector<Write>> read_append(BytesView& payload);

}  // namespace coterie::log_format
