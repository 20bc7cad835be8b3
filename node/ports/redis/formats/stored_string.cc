#include "node/ports/redis/formats/stored_string.h"

#include <algorithm>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/keyspace.h"
#include "redis_formats/string_records.h"

namespace coterie::redis {
namespace {

void put_chunked_head(registers::Draft& draft, BytesView key, std::uint64_t object,
                      std::size_t size, std::uint64_t expires_ms) {
  draft.put(head_key(key), chunked_head(object, size), expires_ms, element_prefix(object));
}

void put_chunks(registers::Draft& draft, std::uint64_t object, BytesView text) {
  cut_into_chunks(object, text,
                  [&draft](BytesView sort_key, BytesView chunk) { draft.put(sort_key, chunk, 0); });
}

}  // namespace

StoredString::Pieces::Pieces(const StoredString& text, std::size_t first, std::size_t count)
    : draft_(text.draft_),
      in_head_(text.in_head_),
      first_(std::min(first, text.size_)),
      end_(first_ + std::min(count, text.size_ - first_)) {
  if (draft_ == nullptr || first_ == end_) return;
  record_ = draft_->position(chunk_key(text.object_, first_ / chunk_bytes));
  // The key of the following chunk would lead to another page.
  end_record_ = draft_->position(chunk_key(text.object_, (end_ - 1) / chunk_bytes) + '\0');
}

void StoredString::Pieces::want_all() const {
  if (record_ < end_record_) draft_->want(record_, end_record_ - record_, 0);
}

std::optional<StoredString::Piece> StoredString::Pieces::next() {
  if (draft_ == nullptr) {
    if (first_ == end_) return std::nullopt;
    const std::size_t offset = std::exchange(first_, end_);
    return Piece{offset, in_head_.substr(offset, end_ - offset)};
  }
  while (record_ < end_record_ && !draft_->is_stuck()) {
    const RegisterEntry entry = draft_->at(record_++);
    const auto offset = chunk_offset(element_in(entry.sort_key).value_or(ElementKey{}).key);
    if (!offset) continue;
    const std::size_t from = std::max(first_, *offset);
    const std::size_t to = std::min(end_, *offset + std::min(entry.value.size(), chunk_bytes));
    if (from < to) return Piece{from, entry.value.substr(from - *offset, to - from)};
  }
  return std::nullopt;
}

std::size_t StoredString::stored_bytes() const {
  if (!is_chunked()) return size_;
  const Pieces all = pieces(0, size_);
  const std::size_t chunks = all.end_record_ - std::min(all.record_, all.end_record_);
  return std::min(size_, chunks * chunk_bytes);
}

Bytes StoredString::read(std::size_t first, std::size_t count) const {
  first = std::min(first, size_);
  count = std::min(count, size_ - first);
  if (!is_chunked()) return Bytes(in_head_.substr(first, count));
  // Zeros load no page, but they take time and memory too.
  draft_->pages().count_work(count);
  Bytes out;
  Pieces stored = pieces(first, count);
  stored.want_all();
  if (!draft_->is_stuck()) out.reserve(count);
  while (const auto piece = stored.next()) {
    out.resize(piece->offset - first);
    out += piece->bytes;
  }
  if (!draft_->is_stuck()) out.resize(count);
  return out;
}

void StoredString::copy_chunks(registers::Draft& to, BytesView key,
                               std::uint64_t expires_ms) const {
  // The new id is the highest, so the new records do not shift those that are still to be read.
  const std::uint64_t object = next_object(to);
  Pieces stored = pieces(0, size_);
  stored.want_all();
  while (const auto piece = stored.next()) {
    to.put(chunk_key(object, piece->offset / chunk_bytes), piece->bytes, 0);
  }
  put_chunked_head(to, key, object, size_, expires_ms);
}

void put_chunked(registers::Draft& draft, BytesView key, std::uint64_t object, BytesView text,
                 std::uint64_t expires_ms) {
  put_chunked_head(draft, key, object, text.size(), expires_ms);
  put_chunks(draft, object, text);
}

StringEdit::StringEdit(registers::Draft& draft, BytesView key, const StoredString& old,
                       std::size_t least_size)
    : draft_(draft),
      key_(key),
      old_(old),
      size_(std::max(old.size(), least_size)),
      is_chunked_(old.is_chunked() ||
                  (size_ > limits::redis_edited_in_head_bytes && draft.has_large_changes())) {
  if (!is_chunked_) {
    head_.reserve(1 + size_);
    head_.append(1, static_cast<char>(Type::string)).append(old.in_head_).resize(1 + size_);
  } else if (size_ > old.size()) {
    // The last chunk is always stored, and only it may be short.
    if (old.size() % chunk_bytes != 0) change_chunk(old.size() / chunk_bytes);
    change_chunk((size_ - 1) / chunk_bytes);
  }
}

Bytes& StringEdit::change_chunk(std::size_t index) {
  const auto [place, is_new] = chunks_.try_emplace(index);
  if (is_new) {
    place->second = old_.read(index * chunk_bytes, chunk_bytes);
    place->second.resize(std::min(chunk_bytes, size_ - index * chunk_bytes));
  }
  return place->second;
}

Bytes StringEdit::read(std::size_t first, std::size_t count) const {
  if (!is_chunked_) return head_.substr(1 + std::min(first, size_), count);
  Bytes out;
  for (std::size_t at = first, end = std::min(first + count, size_); at < end;) {
    const std::size_t part = std::min(end - at, chunk_bytes - at % chunk_bytes);
    const auto changed = chunks_.find(at / chunk_bytes);
    out += changed == chunks_.end() ? old_.read(at, part)
                                    : changed->second.substr(at % chunk_bytes, part);
    at += part;
    out.resize(at - first);
  }
  return out;
}

void StringEdit::write(std::size_t offset, BytesView bytes) {
  if (!is_chunked_) {
    bytes.copy(&head_[1 + offset], bytes.size());
    return;
  }
  while (!bytes.empty()) {
    Bytes& chunk = change_chunk(offset / chunk_bytes);
    const std::size_t inner = offset % chunk_bytes;
    const std::size_t copied = bytes.copy(&chunk[inner], chunk_bytes - inner);
    bytes.remove_prefix(copied);
    offset += copied;
  }
}

void StringEdit::store(std::uint64_t expires_ms) {
  if (!is_chunked_) return draft_.put(head_key(key_), head_, expires_ms);
  const std::uint64_t object = old_.is_chunked() ? old_.object_ : next_object(draft_);
  // The head is written each time, because WATCH and the change feed look at its revision.
  put_chunked_head(draft_, key_, object, size_, expires_ms);
  put_chunks(draft_, object, old_.in_head_);
  for (const auto& [index, chunk] : chunks_) draft_.put(chunk_key(object, index), chunk, 0);
}

}  // namespace coterie::redis
