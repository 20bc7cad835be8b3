#include "node/ports/redis/formats/key_uses.h"

#include <set>

#include "base/codec.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/notices.h"

namespace coterie::redis {

Bytes encode(const KeyUses& uses) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(uses.is_complete ? 1 : 0);
  for (const auto* list : {&uses.reads, &uses.writes}) {
    writer.varint(list->size());
    for (const KeyUse& use : *list) {
      writer.sized(use.key);
      writer.varint(use.revision);
      writer.varint(use.expires_ms);
    }
  }
  return out;
}

KeyUses decode_key_uses(BytesView bytes) {
  ByteReader reader(bytes);
  KeyUses uses{.is_complete = reader.u8() != 0};
  for (auto* list : {&uses.reads, &uses.writes}) {
    for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      list->push_back(
          {.key = reader.sized(), .revision = reader.varint(), .expires_ms = reader.varint()});
    }
  }
  return reader.finished() ? uses : KeyUses{.is_complete = false};
}

void UseLog::note_read(const Keyspace& data, BytesView key) {
  if (bytes_ > limits::redis_event_bytes || reads_.contains(key)) return;
  bytes_ += key.size() + 16;
  const Value value = data.find(key).value_or(Value{});
  reads_.emplace(key, Read{.revision = value.revision,
                           .expires_ms = earlier_expiry(
                               value.expires_ms, value.fields.value_or(ExpiringFields{}).first_ms),
                           .writes = data.draft_of(key).writes()});
}

void UseLog::publish(const Keyspace& data, std::uint64_t tracker, Bytes& published) const {
  KeyUses uses{.is_complete = bytes_ <= limits::redis_event_bytes};
  std::set<BytesView> written;
  ByteReader reader(published);
  while (const auto notice = read_notice(reader)) {
    if (notice->kind != Notice::Kind::event) continue;
    if (notice->event_class == EventClass::flush) {
      uses.is_complete = false;
    } else if (written.insert(notice->subject).second) {
      uses.writes.push_back({notice->subject, data.draft_of(notice->subject).next_revision()});
    }
  }
  for (const auto& [key, read] : reads_) {
    const registers::Draft& draft = data.draft_of(key);
    // All writes of a request get one revision. So a read may claim that revision only if no write
    // has followed it.
    const bool is_current = read.revision <= draft.revision() ||
                            (read.writes == draft.writes() && written.contains(key));
    const bool has_own = read.revision != 0 && is_current;
    uses.reads.push_back({key, has_own ? read.revision : draft.revision(), read.expires_ms});
  }
  Bytes subject;
  ByteWriter(subject).varint(tracker);
  const Bytes text = encode(uses.is_complete ? uses : KeyUses{.is_complete = false});
  append_notice(published, {.kind = Notice::Kind::uses, .subject = subject, .text = text});
}

}  // namespace coterie::redis
