#include "node/feed/key_journal.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/codec.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/records.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/records/register.h"

namespace coterie::feed {
namespace {

constexpr std::size_t journal_place_bytes = 16;

std::size_t memory_of_note(const Bytes& note) {
  return note.size() + 48;
}

/// Returns the Redis key if this is the sort key of a head.
std::optional<BytesView> redis_key_in(BytesView sort_key) {
  if (sort_key.size() < redis::head_prefix_bytes || sort_key[0] != redis::key_mark) return {};
  const BytesView key = sort_key.substr(redis::head_prefix_bytes);
  return redis::head_key(key) == sort_key ? std::optional(key) : std::nullopt;
}

/// Returns true if the write removes what an earlier FLUSHDB has left in a register.
bool applies_flush(const Write& write, const StoredRecord& stored) {
  const auto flushes_in = [&write](BytesView record) {
    return record.empty() ? 0 : decode_register(write.key, record).value_or(Register{}).flushes;
  };
  return flushes_in(stored(write.key).record) < flushes_in(*write.value);
}

}  // namespace

std::optional<JournalPage> decode_journal_page(BytesView bytes) {
  ByteReader reader(bytes);
  JournalPage page{.end = Bytes(reader.raw(journal_place_bytes)), .is_complete = reader.u8() != 0};
  while (reader.ok() && reader.left() > 0) {
    page.notes.push_back({.bucket = BucketId{reader.u32()},
                          .key = reader.sized(),
                          .revision = reader.varint(),
                          .digest = reader.u64()});
  }
  return reader.ok() ? std::optional(std::move(page)) : std::nullopt;
}

void KeyJournal::set_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  // An epoch may bring a flush. Readers look at theirs when they get a page, so send one now.
  for (Reader& reader : readers_) reader.until = Instant();
  if (is_read()) alarm_.set(Instant());
}

void KeyJournal::draft(const Write& write, const StoredRecord& stored) {
  drafted_.clear();
  // A Paxos promise changes no record. It is stored with the same leaf hash as before.
  if (write.old_leaf_hash == write.new_leaf_hash || !write.value) return;
  const auto parts = decode_key(write.key);
  if (!parts || !is_register(*write.value)) return;
  // Other nodes may already use a bucket that this shard does not know yet.
  const Bucket* bucket = epoch_->bucket(parts->bucket);
  if (bucket != nullptr && !bucket->has_database_settings()) return;
  const RegisterChanges changes = changed_records(write.key, *write.value, stored, last_root_);
  // Readers learn of a flush from the epoch, so they need no note for each key that it has ended.
  const auto is_deleted = [](const ChangedRecord& record) { return record.revision == 0; };
  const bool skips_deleted = bucket != nullptr && bucket->flushes != 0 &&
                             std::ranges::any_of(changes.records, is_deleted) &&
                             applies_flush(write, stored);
  for (const ChangedRecord& record : changes.records) {
    // Each change of a key writes its head, so the elements need no notes.
    const auto key = redis_key_in(record.sort_key);
    if (!key || (skips_deleted && is_deleted(record))) continue;
    std::uint64_t revision = is_deleted(record) ? changes.revision : record.revision;
    // Owners do not vote on pages, so a majority of such notes proves nothing.
    if (!parts->sort_key.empty()) revision = KeyNote::unknown_revision;
    add_draft({parts->bucket, *key, revision, digest_of_encoded(*write.value)});
  }
  if (!skips_deleted) draft_expired_fields(write, parts->bucket, changes);
}

/// The register removes an expired field by itself, without writing the head of its hash.
void KeyJournal::draft_expired_fields(const Write& write, BucketId bucket,
                                      const RegisterChanges& changes) {
  const auto now_ms = static_cast<std::uint64_t>(clock_.wall_now().time_since_epoch().count());
  std::set<std::uint64_t> hashes;
  for (const ChangedRecord& record : changes.records) {
    if (record.revision != 0 || record.old_expires_ms == 0) continue;
    if (record.old_expires_ms > now_ms + redis::hashes::body_grace_ms) continue;
    if (const auto element = redis::element_in(record.sort_key)) hashes.insert(element->object);
  }
  if (hashes.empty()) return;
  const Register root = decode_register(write.key, *write.value).value_or(Register{});
  if (root.height != 0) return add_draft({.bucket = {}, .key = {}});
  for (const RegisterEntry& entry : root.entries) {
    const auto head = redis::head_in(entry.sort_key, entry.value);
    if (head && head->fields && hashes.contains(head->object)) add_draft({bucket, head->key});
  }
}

void KeyJournal::add_draft(const KeyNote& note) {
  ByteWriter writer(drafted_.emplace_back());
  writer.u32(note.bucket.value);
  writer.sized(note.key);
  writer.varint(note.revision);
  writer.u64(note.digest);
}

void KeyJournal::confirm() {
  if (drafted_.empty()) return;
  for (Bytes& note : std::exchange(drafted_, {})) {
    bytes_ += memory_of_note(note);
    notes_.push_back(std::move(note));
  }
  for (; bytes_ > limits::journal_bytes; ++first_) {
    bytes_ -= memory_of_note(notes_.front());
    notes_.pop_front();
  }
  if (!readers_.empty()) alarm_.set(answered_at_ + limits::journal_gather);
}

void KeyJournal::ask(BytesView place, Answer answer) {
  if (readers_.size() == limits::journal_readers) return;
  const Instant now = clock_.now();
  ends_at_ = now + limits::journal_lease;
  ByteReader fields(place);
  const bool is_ours = fields.u64() == id_;
  const std::uint64_t next = fields.u64();
  Reader reader{.next = {}, .until = now + limits::journal_wait, .answer = std::move(answer)};
  if (is_ours && fields.finished() && next <= end()) reader.next = next;
  alarm_.set(reader.next == end() ? reader.until : answered_at_ + limits::journal_gather);
  readers_.push_back(std::move(reader));
}

Bytes KeyJournal::page_for(const Reader& reader) const {
  const bool is_complete = reader.next && *reader.next >= first_;
  std::uint64_t next = is_complete ? *reader.next : end();
  Bytes notes;
  for (; next < end() && notes.size() < limits::journal_page_bytes; ++next) {
    notes += notes_[next - first_];
  }
  Bytes page;
  ByteWriter writer(page);
  writer.u64(id_);
  writer.u64(next);
  writer.u8(is_complete ? 1 : 0);
  writer.raw(notes);
  return page;
}

void KeyJournal::answer_due() {
  const Instant now = clock_.now();
  for (Reader& reader : std::exchange(readers_, {})) {
    if (reader.next == end() && now < reader.until) {
      alarm_.set(reader.until);
      readers_.push_back(std::move(reader));
    } else {
      answered_at_ = now;
      reader.answer(page_for(reader));
    }
  }
  if (!ends_at_) return;
  if (now < *ends_at_) return alarm_.set(*ends_at_);
  ends_at_.reset();
  ++id_;
  notes_ = {};
  bytes_ = 0;
}

}  // namespace coterie::feed
