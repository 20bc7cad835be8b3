#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/instant.h"
#include "tools/coterie/collect/limits.h"
#include "tools/coterie/collect/line_items.h"
#include "tools/coterie/collect/log_cursor.h"
#include "tools/coterie/collect/log_files.h"

namespace coterie::tool {

/// The lines that were written to one file, from its creation or truncation on. The file may be
/// renamed, or be replaced with a copy, also with one that gzip has compressed.
class FollowedLog {
 public:
  /// `choice` must outlive the log.
  FollowedLog(const FileChoice& choice, LogMark start) : mark(std::move(start)), choice_(&choice) {}

  /// Returns true if `head` begins with the first bytes of this log, as far as those were read.
  [[nodiscard]] bool begins_like(BytesView head) const;
  /// Returns true if `head` is the head of a copy that was made at any time.
  [[nodiscard]] bool began_like(BytesView head) const;
  /// Returns true if the file has the first and the last bytes that were read.
  [[nodiscard]] Result<bool> is_in(const LogFile& other) const;
  /// Goes on reading in `other`. Returns false and changes nothing unless is_in(other).
  [[nodiscard]] Result<bool> move_to(const LogFile& other, Instant now);
  /// Moves to the end of a copy that lacks the last lines that were read.
  void move_to_end_of(const LogFile& copy);
  /// Looks for the file where it was, and opens it if it has changed and `may_open`. Sets
  /// `is_missing` if it is not there, and also `is_truncated` if it has other contents.
  [[nodiscard]] Result<void> check(bool may_open, Instant now);
  /// Notes the first bytes of a blank log. Returns true if it is no longer blank.
  bool note_head();
  /// Notes where the file is now.
  void found_as(const LogFile& found);

  /// Reads new bytes from the open file, and returns their number. It may set `is_truncated`.
  [[nodiscard]] Result<std::size_t> read(std::span<char> buffer, std::vector<Item>& out,
                                         Instant now);
  /// Takes the bytes behind the last line feed as a line.
  void finish(std::vector<Item>& out);
  void close() { reader_ = {}; }

  [[nodiscard]] bool is_open() const { return reader_.is_open(); }
  /// A blank log has no known bytes. It is not read, because its copy could not be recognized.
  [[nodiscard]] bool is_blank() const { return mark.offset == 0 && mark.head_bytes == 0; }
  /// The bytes of a short log prove little, because many logs begin with the same lines.
  [[nodiscard]] bool is_short() const { return mark.offset < limits::log_head_bytes; }
  [[nodiscard]] bool has_unread() const { return mark.size > (lines_ ? offset_ : mark.offset); }
  /// Returns true until the bytes are read that the file had when it was opened.
  [[nodiscard]] bool has_backlog() const { return offset_ < opened_size_; }
  [[nodiscard]] Duration quiet_for(Instant now) const { return now - active_at_; }

  LogMark mark;
  LogFile file;  ///< as it was seen last in this run
  bool is_missing = false;
  bool is_truncated = false;
  std::optional<Instant> left_at;  ///< since when a successor has lines

 private:
  struct Ends {
    Bytes head;
    Bytes tail;
  };
  /// Returns nullopt if the file has other bytes than those that were read.
  [[nodiscard]] Result<std::optional<Ends>> ends_in(LogReader& reader) const;
  /// Returns true for a large gzip file that has just the bytes that were read.
  [[nodiscard]] bool is_all_of(const LogFile& other) const;
  void note_position();

  const FileChoice* choice_;
  LogReader reader_;
  std::optional<LineItems> lines_;
  std::uint64_t offset_ = 0;  // how far the file is read, which may be within a line
  Ends ends_;                 // the first and the last bytes before `offset_`
  std::uint64_t opened_size_ = 0;
  std::uint64_t checked_ns_ = 0;  // the file's time when its contents were last compared
  Instant active_at_{};
};

}  // namespace coterie::tool
