#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/wire/messages_feed.h"

/// The stored form of notes (docs/reference/storage-formats.md, Notes of feeds). They lie in
/// Space::hints, because they are encrypted like hints, and no copy is damaged by their loss.
namespace coterie::feed {

/// Says what happened to the notes that a shard had before it began a log.
enum class Origin : std::uint8_t {
  first = 0,   ///< there were none
  wiped = 1,   ///< they were lost together with the records
  broken = 2,  ///< some were lost, but their records may still be there
};

/// The end of a note in its log.
struct Mark {
  std::uint64_t number = 0;
  std::uint64_t stamp = 0;  ///< see wire::NotePlace
  std::uint64_t bytes = 0;  ///< the size of this note and of all notes before it

  bool operator==(const Mark&) const = default;
};

/// Describes a log. It is stored in the place of note 0.
struct LogHead {
  BucketId bucket;
  std::uint64_t since = 0;  ///< Feed::since
  Origin origin = Origin::first;
  std::uint64_t power_loss = 0;  ///< the shard's last power loss before the log began
  Mark dropped;                  ///< the last note that was dropped

  bool operator==(const LogHead&) const = default;
};

struct StoredNote {
  Mark mark;
  std::uint64_t time_ms = 0;
  PartitionId partition;
  wire::Note note;
};

struct NoteName {
  std::uint64_t log = 0;
  std::uint64_t number = 0;
};

/// All keys of notes are below this one.
inline constexpr BytesView notes_end = "\4";
void write_note_key(Bytes& out, NoteName name);
[[nodiscard]] Bytes note_key(NoteName name);
[[nodiscard]] NoteName name_in(BytesView key);

/// Replaces the contents of `out` with the note's value.
void write_note(Bytes& out, BytesView key, const StoredNote& stored);
[[nodiscard]] Bytes encode_head(BytesView key, const LogHead& head);
/// The decoders return nullopt if the bytes are damaged or have a newer format. A note points into
/// `value`.
[[nodiscard]] std::optional<StoredNote> decode_note(BytesView key, BytesView value);
[[nodiscard]] std::optional<LogHead> decode_head(BytesView key, BytesView value);

}  // namespace coterie::feed
