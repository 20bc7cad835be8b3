#include "tools/coterie/collect/followed_log.h"

#include <algorithm>
#include <limits>

#include "base/hash.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/output.h"

namespace coterie::tool {

bool FollowedLog::begins_like(BytesView head) const {
  return mark.head_bytes > 0 && hash64(head.substr(0, mark.head_bytes)) == mark.head_hash;
}

bool FollowedLog::began_like(BytesView head) const {
  return begins_like(head) || (!head.empty() && ends_.head.starts_with(head));
}

Result<std::optional<FollowedLog::Ends>> FollowedLog::ends_in(LogReader& reader) const {
  const std::size_t tail_bytes = std::min({mark.tail_bytes, line_tail_bytes, mark.offset});
  auto head = reader.part(0, limits::log_head_bytes);
  if (!head) return std::unexpected(head.error());
  if (mark.head_bytes > 0 && !begins_like(*head)) return std::nullopt;
  auto tail = reader.part(mark.offset - tail_bytes, tail_bytes);
  if (!tail) return std::unexpected(tail.error());
  if (tail_bytes > 0 && hash64(*tail) != mark.tail_hash) return std::nullopt;
  head->resize(std::min(head->size(), mark.offset));
  return Ends{*std::move(head), *std::move(tail)};
}

bool FollowedLog::is_all_of(const LogFile& other) const {
  return other.is_gzip() && mark.offset >= limits::log_large_bytes &&
         unpacks_to(other, mark.offset) && begins_like(head_of(other));
}

Result<bool> FollowedLog::is_in(const LogFile& other) const {
  if (is_all_of(other)) return true;
  auto opened = LogReader::open(other);
  if (!opened) return std::unexpected(opened.error());
  const auto ends = ends_in(*opened);
  if (!ends) return std::unexpected(ends.error());
  return ends->has_value() && (other.is_gzip() || other.size >= mark.offset);
}

Result<bool> FollowedLog::move_to(const LogFile& other, Instant now) {
  if (is_all_of(other)) {
    found_as(other);
    mark.size = mark.offset;
    return true;
  }
  auto opened = LogReader::open(other);
  if (!opened) return std::unexpected(opened.error());
  auto ends = ends_in(*opened);
  if (!ends) return std::unexpected(ends.error());
  const auto size = other.is_gzip() ? std::numeric_limits<std::uint64_t>::max() : other.size;
  if (!*ends || size < mark.offset) return false;
  reader_ = *std::move(opened);
  ends_ = **std::move(ends);
  lines_.emplace(*choice_,
                 LineItems::Origin{.name = other.path, .label = mark.label, .id = mark.id},
                 LinePosition{.offset = mark.offset, .lines = mark.lines, .tail = ends_.tail});
  offset_ = mark.offset;
  mark.size = opened_size_ = size;
  checked_ns_ = other.changed_ns;
  active_at_ = now;
  found_as(other);
  note_position();
  return true;
}

void FollowedLog::move_to_end_of(const LogFile& copy) {
  lines_.reset();
  mark.offset = copy.size;
  mark.head_bytes = mark.tail_bytes = 0;
  found_as(copy);
  (void)move_to(copy, active_at_);  // after a failure, check() tries again
}

bool FollowedLog::note_head() {
  if (!is_blank() || mark.size == 0) return false;
  const Bytes head =
      is_open() ? reader_.part(0, limits::log_head_bytes).value_or("") : head_of(file);
  mark.head_bytes = head.size();
  mark.head_hash = hash64(head);
  return !head.empty();
}

void FollowedLog::found_as(const LogFile& found) {
  file = found;
  mark.path = found.path;
  mark.file = found.identity;
  if (!found.is_gzip()) mark.size = found.size;
  is_missing = is_truncated = mark.is_gone = false;
}

Result<void> FollowedLog::check(bool may_open, Instant now) {
  if (is_truncated) {
    is_missing = true;
    return {};
  }
  auto found = look_at(mark.path);
  const auto is_own = [&] { return found && found->identity == mark.file; };
  if (!is_own() && is_open()) {
    found = look_at(real_path("/proc/self/fd/" + std::to_string(reader_.descriptor())));
  }
  is_missing = !is_own() || found->path.starts_with("/proc/self/");
  if (is_missing) {
    const auto deleted = look_at(reader_.descriptor());
    if (deleted && !file.is_gzip()) mark.size = deleted->size;
    return {};
  }
  found_as(*found);
  if (file.is_gzip() && (is_open() || !may_open || !has_unread())) return {};
  if (file.changed_ns == checked_ns_ && file.size == offset_) return {};
  const auto is_same = is_open() || !may_open ? is_in(file) : move_to(file, now);
  // An open file stays readable when it is renamed, or when its rights change.
  if (!is_same) return is_open() ? Result<void>() : std::unexpected(is_same.error());
  checked_ns_ = file.changed_ns;
  if (!lines_) offset_ = mark.offset;
  is_missing = is_truncated = !*is_same;
  if (is_truncated) close();
  return {};
}

Result<std::size_t> FollowedLog::read(std::span<char> buffer, std::vector<Item>& out, Instant now) {
  // One call reads the new bytes and those before them, so no truncation can come between.
  const std::uint64_t begin = offset_ - ends_.tail.size();
  const auto size = reader_.read(begin, buffer);
  if (!size && size.error().code == ErrorCode::io) return std::unexpected(size.error());
  if (!size) {
    tell(printable(mark.path + " is imported only up to line " + std::to_string(mark.lines) + ": " +
                   size.error().message));
    mark.size = offset_ = mark.offset;
    close();
    return 0;
  }
  if (is_blank()) return 0;
  if (file.is_gzip() && *size < buffer.size()) mark.size = begin + *size;
  std::string_view bytes(buffer.data(), *size);
  if (offset_ == 0 ? !begins_like(bytes) : !bytes.starts_with(ends_.tail)) {
    is_truncated = true;
    close();
    return 0;
  }
  bytes.remove_prefix(ends_.tail.size());
  if (bytes.empty()) return 0;
  active_at_ = now;
  offset_ += bytes.size();
  ends_.head += bytes.substr(0, limits::log_head_bytes - ends_.head.size());
  extend_tail(ends_.tail, bytes);
  lines_->add(bytes, out);
  note_position();
  return bytes.size();
}

void FollowedLog::finish(std::vector<Item>& out) {
  if (!lines_ || offset_ == mark.offset) return;
  lines_->finish(out);
  note_position();
}

void FollowedLog::note_position() {
  const LinePosition& position = lines_->position();
  mark.offset = position.offset;
  mark.lines = position.lines;
  mark.tail_bytes = position.tail.size();
  mark.tail_hash = hash64(position.tail);
  if (position.offset < mark.head_bytes) return;
  mark.head_bytes = std::min(position.offset, ends_.head.size());
  mark.head_hash = hash64(BytesView(ends_.head).substr(0, mark.head_bytes));
}

}  // namespace coterie::tool
