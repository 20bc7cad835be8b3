#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/codec.h"

/// A notice is a message or a key event that a command publishes. Notices are part of the command's
/// answer (Answer::published). If the owner discards a run, its notices are discarded too.
namespace coterie::redis {

/// The classes of events. Each value is its letter in the setting notify-keyspace-events.
enum class EventClass : char {
  generic = 'g',
  string = '$',
  list = 'l',
  set = 's',
  hash = 'h',
  sorted_set = 'z',
  stream = 't',
  expired = 'x',
  evicted = 'e',
  flush = '!'  ///< all keys were deleted; no subscriber is told, as in Redis
};

/// The expiry times of a hash's fields, in milliseconds since 1970. They leave out a field that
/// would outlive its key. In the events of older nodes, all times are 0.
struct FieldTimes {
  std::uint64_t revision = 0;  ///< of the change, so that a late event can be recognized
  std::uint64_t at_ms = 0;     ///< the fields up to this time have expired
  std::uint64_t first_ms = 0;  ///< when the next field expires; 0 if none does
  std::uint64_t last_ms = 0;   ///< when the last field expires; 0 if none does
  bool ends_key = false;       ///< true if no field is left after `last_ms`

  bool operator==(const FieldTimes&) const = default;
};

struct Notice {
  enum class Kind : std::uint8_t {
    message = 0,
    shard_message = 1,
    event = 2,
    uses = 3,  ///< `subject` is Request::tracker as a varint, and `text` has the KeyUses
  };

  Kind kind = Kind::message;
  BytesView subject = {};  ///< the channel, or the key of an event
  BytesView text = {};     ///< the message, or the name of an event
  // Only events have the fields below.
  EventClass event_class = EventClass::generic;
  std::uint64_t at_ms = 0;       ///< the owner's wall-clock time
  std::uint64_t expires_ms = 0;  ///< when the key now expires; 0 if it does not, or is gone
  FieldTimes fields = {};

  bool operator==(const Notice&) const = default;
};

void append_notice(Bytes& out, const Notice& notice);
/// Returns nullopt at the end of the bytes, or if they are malformed.
[[nodiscard]] std::optional<Notice> read_notice(ByteReader& reader);

/// Checks a value of notify-keyspace-events, and returns it as CONFIG GET shows it.
[[nodiscard]] std::optional<Bytes> normal_event_setting(BytesView letters);
/// Returns true if this value of notify-keyspace-events turns the class on.
[[nodiscard]] bool announces(BytesView setting, EventClass event_class);
/// Returns true if this value of notify-keyspace-events turns any class on.
[[nodiscard]] bool announces_any(BytesView setting);

}  // namespace coterie::redis
