#include "storage/log/log_reader.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/planted.h"
#include "storage/log/log_format.h"

namespace coterie {

namespace {

using log_format::Header;

/// The kernel reports a bad sector for a whole page of this size.
constexpr std::uint64_t disk_page_bytes = 4096;
/// With more unreadable pages, the whole disk seems to be away. It may return, so the store refuses
/// to open instead of giving up its log.
constexpr std::size_t bad_pages_a_segment = 16;

/// The search for a flipped bit hashes a batch once for each of its bits, so the size is limited.
constexpr std::size_t mended_batch_bytes = 4096;

void flip(Bytes& bytes, std::size_t bit) {
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ 1 << bit % 8);
}

/// Returns the batch at the beginning of `bytes` if one flipped bit in its header or payload is all
/// that is wrong with it. The result has that bit corrected. Otherwise the result is empty.
Bytes mended_batch(Bytes bytes, std::uint64_t log_id) {
  const auto found = log_format::read_header(bytes, log_id);
  if (bytes.size() < log_format::header_bytes) return {};
  if (found &&
      (!log_format::read_partitions(bytes, *found) || log_format::read_payload(bytes, *found))) {
    return {};
  }
  const std::size_t from = found ? log_format::header_bytes : 0;
  const std::size_t to = log_format::header_bytes + (found ? found->payload_bytes : 0);
  for (std::size_t bit = 8 * from; bit < 8 * std::min(to, bytes.size()); ++bit) {
    flip(bytes, bit);
    const auto header = found ? found : log_format::read_header(bytes, log_id);
    if (header && log_format::read_payload(bytes, *header)) {
      return bytes.substr(0, header->batch_bytes());
    }
    flip(bytes, bit);
  }
  return {};
}

struct FoundSegment {
  LogSegment segment;
  std::uint64_t number = 0;
  std::optional<Header> head;  // header of the segment's first batch, if it is intact
  std::uint64_t replayed_bytes = 0;
  bool is_live = false;
  std::set<std::uint64_t> bad_pages = {};

  /// Reads bytes. Pages that the disk cannot read are zeros, so their batches count as damaged.
  Result<Bytes> read(std::uint64_t from, std::uint64_t size) {
    if (bad_pages.empty()) {
      if (auto bytes = segment.file->read_at(from, size)) return bytes;
    }
    const std::uint64_t end = std::min(from + size, segment.size_bytes);
    Bytes out;
    for (std::uint64_t at = from; at < end; at = from + out.size()) {
      const std::uint64_t page = at / disk_page_bytes;
      const std::uint64_t to = std::min((page + 1) * disk_page_bytes, end);
      auto bytes = bad_pages.contains(page) ? Bytes() : segment.file->read_at(at, to - at);
      if (!bytes) bad_pages.insert(page);
      if (!bytes && bad_pages.size() > bad_pages_a_segment) return bytes;
      if (bytes) out += *bytes;
      out.resize(to - from);
    }
    return out;
  }

  [[nodiscard]] bool is_readable(std::uint64_t from, std::uint64_t size) const {
    const auto bad = bad_pages.lower_bound(from / disk_page_bytes);
    return bad == bad_pages.end() || *bad * disk_page_bytes >= from + size;
  }

  /// Returns true if a header at this offset could not have been read.
  [[nodiscard]] bool hides_header(std::uint64_t at) const {
    return !is_readable(at, log_format::header_bytes);
  }
};

/// A batch found after the missing or invalid batch that stopped the replay.
struct LaterBatch {
  Header header;
  std::vector<std::uint32_t> partitions;
  /// True if the loss of this batch may affect any partition, and not only those in `partitions`.
  bool concerns_all = false;
};

/// A replayed batch that no later batch calls synced.
struct TailBatch {
  LogSegment* segment = nullptr;
  std::uint64_t offset = 0;
  LogPosition synced_with;  // the batch is synced once this position is
  Bytes bytes;
};

class Replayer {
 public:
  Replayer(FileSystem& files, const LogReaderOptions& options, const ReplayVisitor& apply)
      : files_(files), options_(options), apply_(apply) {}

  Result<LogReplay> run() {
    if (auto done = open_segments(); !done) return std::unexpected(std::move(done).error());
    if (auto done = follow_chain(); !done) return std::unexpected(std::move(done).error());
    if (auto done = find_later(); !done) return std::unexpected(std::move(done).error());
    if (auto done = mend_end(); !done) return std::unexpected(std::move(done).error());
    LogReplay replay;
    for (const auto& found : found_) {
      for (const std::uint64_t page : found.bad_pages) {
        const std::uint64_t at = page * disk_page_bytes;
        replay.bad_pages.push_back(
            {.file = found.segment.file.get(),
             .offset = at,
             .size = std::min(disk_page_bytes, found.segment.size_bytes - at)});
      }
    }
    judge(replay);
    if (auto done = hand_over(replay.end); !done) return std::unexpected(std::move(done).error());
    return replay;
  }

 private:
  Result<void> open_segments() {
    auto names = files_.list(options_.directory);
    if (!names) return std::unexpected(std::move(names).error());
    for (const auto& name : *names) {
      const auto number = segment_number(name);
      if (number == 0) continue;
      auto file = files_.open(options_.directory + "/" + name, FileSystem::Mode::read_write);
      if (!file) return std::unexpected(std::move(file).error());
      auto size = (*file)->size();
      if (!size) return std::unexpected(std::move(size).error());
      found_.push_back({.segment = {.name = name, .file = std::move(*file), .size_bytes = *size},
                        .number = number,
                        .head = std::nullopt});
      auto head = found_.back().read(0, log_format::header_bytes);
      if (!head) return std::unexpected(std::move(head).error());
      found_.back().head = log_format::read_header(*head, options_.log_id);
    }
    return {};
  }

  [[nodiscard]] bool continues(const Header& header) const {
    // Treat a batch with a newer format version as the log's next batch, so that replay_segment()
    // reports the unsupported version.
    if (header.version > log_format::version) return true;
    if (header.previous != previous_) return false;
    return header.first.value == last_.value + 1 ||
           (header.is_opening && header.first.value > last_.value);
  }

  /// Returns the segment in which the replay begins. This is the latest segment that begins at or
  /// before the first append that the table lacks.
  FoundSegment* first_segment() {
    FoundSegment* best = nullptr;
    for (auto& segment : found_) {
      if (!segment.head || segment.head->first.value > options_.table.value + 1) continue;
      const auto rank = [](const FoundSegment& s) { return std::pair(s.head->run, s.head->first); };
      if (best == nullptr || rank(*best) < rank(segment)) best = &segment;
    }
    return best;
  }

  FoundSegment* next_segment() {
    FoundSegment* best = nullptr;
    for (auto& segment : found_) {
      if (segment.is_live || !segment.head || !continues(*segment.head)) continue;
      if (best == nullptr || best->head->run < segment.head->run) best = &segment;
    }
    return best;
  }

  Result<void> follow_chain() {
    auto* segment = first_segment();
    if (segment == nullptr) return {};
    has_chain_ = true;
    last_ = LogPosition{segment->head->first.value - 1};
    previous_ = segment->head->previous;
    run_ = segment->head->run;
    return replay_from(segment, {});
  }

  /// `mended` replaces the first batch of `segment` that is not replayed yet.
  Result<void> replay_from(FoundSegment* segment, BytesView mended) {
    for (; segment != nullptr; segment = next_segment()) {
      const bool was_live = segment->is_live;
      if (auto done = replay_segment(*segment, std::exchange(mended, {})); !done) return done;
      if (segment->replayed_bytes == 0) break;  // the segment has no complete batch
      if (!was_live) live_.push_back(segment);
    }
    return {};
  }

  /// A damaged batch looks like a torn end if no later one calls it synced. But its writes may have
  /// been acknowledged. So the replay goes on if only one bit is wrong. The batch then belongs to
  /// the log's tail, which the writer writes again.
  Result<void> mend_end() {
    const auto shows_damage = [this](const LaterBatch& one) { return one.header.synced > last_; };
    if (!has_chain_ || last_ < options_.table || std::ranges::any_of(later_, shows_damage))
      return {};
    for (FoundSegment& found : found_) {
      if (found.is_live && &found != live_.back()) continue;
      const std::uint64_t at = found.replayed_bytes;
      auto bytes = found.read(at, mended_batch_bytes);
      if (!bytes) return std::unexpected(std::move(bytes).error());
      if (!found.is_readable(at, mended_batch_bytes)) continue;
      const Bytes mended = mended_batch(*std::move(bytes), options_.log_id);
      const auto header = log_format::read_header(mended, options_.log_id);
      if (!header || !continues(*header)) continue;
      if (at == 0) found.head = header;
      if (auto done = replay_from(&found, mended); !done) return done;
      later_.clear();
      return find_later();
    }
    return {};
  }

  Result<void> replay_segment(FoundSegment& found, BytesView mended) {
    auto bytes = found.read(0, found.segment.size_bytes);
    if (!bytes) return std::unexpected(std::move(bytes).error());
    bytes->replace(found.replayed_bytes, mended.size(), mended);
    while (found.replayed_bytes < bytes->size()) {
      const auto rest = BytesView(*bytes).substr(found.replayed_bytes);
      auto header = log_format::read_header(rest, options_.log_id);
      if (is_planted("old batch") && header && !header->is_opening) {
        header->first = LogPosition{last_.value + 1};
        header->previous = previous_;
      }
      if (!header || !continues(*header)) break;
      if (header->version > log_format::version) {
        return fail(ErrorCode::unsupported_version,
                    found.segment.name + " was written by a newer coterie-node (log format " +
                        std::to_string(header->version) + "; this version knows " +
                        std::to_string(log_format::version) + "); use that version or a later one");
      }
      const auto payload = log_format::read_payload(rest, *header);
      if (!payload) break;
      if (auto done = replay_batch(*header, *payload); !done) return done;
      while (!tail_.empty() && tail_.front().synced_with <= header->synced) tail_.pop_front();
      if (found.is_readable(found.replayed_bytes, header->batch_bytes())) {
        tail_.push_back({&found.segment, found.replayed_bytes,
                         std::max(header->first, header->last()),
                         Bytes(rest.substr(0, header->batch_bytes()))});
      }
      found.replayed_bytes += header->batch_bytes();
      found.is_live = true;
      last_ = header->last();
      previous_ = header->checksum;
      run_ = header->run;
      found.segment.last = last_;
      found.segment.chained_to = found.head->previous;
    }
    return {};
  }

  Result<void> replay_batch(const Header& header, BytesView payload) {
    for (std::uint32_t i = 0; i < header.appends; ++i) {
      auto writes = log_format::read_append(payload);
      if (!writes) return std::unexpected(std::move(writes).error());
      const LogPosition position{header.first.value + i};
      if (position <= options_.table) continue;
      if (auto done = apply_(position, std::move(*writes)); !done) return done;
    }
    return {};
  }

  /// Looks for batches beyond the point where the replay stopped. An intact batch header proves
  /// that the log continued, even if the rest of that batch is damaged.
  Result<void> find_later() {
    for (auto& found : found_) {
      const auto from = std::min(found.replayed_bytes, found.segment.size_bytes);
      auto bytes = found.read(from, found.segment.size_bytes - from);
      if (!bytes) return std::unexpected(std::move(bytes).error());
      if (found.hides_header(from))
        note_hidden(from == 0 ? LogPosition{UINT64_MAX} : found.segment.last);
      // Most of a segment is zeros, which find() skips quickly.
      for (auto at = bytes->find(log_format::magic_bytes); at != Bytes::npos;
           at = bytes->find(log_format::magic_bytes, at + 1)) {
        if (at % log_format::alignment != 0) continue;
        const auto rest = BytesView(*bytes).substr(at);
        const auto header = log_format::read_header(rest, options_.log_id);
        if (!header) continue;
        last_run_ = std::max(last_run_, header->run);
        note_found(header->last());
        if (found.hides_header(from + at + header->batch_bytes())) note_hidden(header->last());
        // Skip the batch unless it shows that the log went on after the last replayed append. Even
        // an empty batch can show this, because its header says how far the log was synced.
        if ((header->appends == 0 ? header->synced : header->last()) <= last_) continue;
        auto partitions = log_format::read_partitions(rest, *header);
        const bool concerns_all = !partitions || header->has_other_spaces;
        if (!partitions) partitions.emplace();
        later_.push_back({*header, std::move(*partitions), concerns_all});
      }
    }
    last_run_ = std::max(last_run_, run_);
    if (!live_.empty()) note_found(last_);
    std::sort(later_.begin(), later_.end(), [](const LaterBatch& a, const LaterBatch& b) {
      return std::pair(a.header.first, a.header.run) < std::pair(b.header.first, b.header.run);
    });
    return {};
  }

  void note_found(LogPosition last) {
    last_found_ = last_found_ ? std::max(*last_found_, last) : last;
  }

  void note_hidden(LogPosition after) {
    hidden_after_ = std::max(hidden_after_.value_or(after), after);
  }

  /// Decides whether the log is damaged or merely ends in a batch that a crash left incomplete. The
  /// log is damaged if any data after the last replayed batch had already been synced.
  void judge(LogReplay& replay) {
    const bool is_short = !has_chain_ || last_ < options_.table;
    const auto covered = is_short ? options_.table : last_;
    LogPosition reached = covered;
    for (const auto& batch : later_) {
      if (batch.header.synced <= covered) continue;
      replay.is_damaged = true;
    }
    // Check whether the log is older than the table. The table stores the log position of its last
    // checkpoint, and an intact log always has a batch that ends there or later.
    const bool is_older = is_short && (!last_found_ || *last_found_ < options_.table);
    if (is_older || (is_short && *last_found_ > options_.table)) replay.is_damaged = true;
    // A crash leaves no unreadable pages. So appends that may lie in them count as synced.
    const bool may_go_on = hidden_after_ && hidden_after_ >= last_found_;
    const bool is_readable = replay.bad_pages.empty();
    if (may_go_on || (!is_readable && last_found_ > covered)) replay.is_damaged = true;
    if (replay.is_damaged) {
      for (const auto& batch : later_) reached = std::max(reached, batch.header.last());
      replay.what_happened =
          is_older && is_readable
              ? "the log ends earlier than the table, so it was lost or comes from an old copy"
              : "a part of the log that was already synced cannot be read";
      if (!is_short && !may_go_on) replay.damaged = damaged_partitions();
    }
    replay.end.last = reached;
    replay.end.previous = previous_;
    replay.end.log_id = options_.log_id;
    replay.end.run = last_run_ + 1;
  }

  /// Returns the partitions that have lost appends, or nullopt if we cannot be sure to know them
  /// all. They are read from the batches that lie beyond the point where the replay stopped.
  [[nodiscard]] std::optional<std::vector<std::uint32_t>> damaged_partitions() const {
    std::vector<std::uint32_t> all;
    auto next = last_.value + 1;
    for (const auto& batch : later_) {
      const auto first = batch.header.first.value;
      // If an append is missing before this batch, we cannot know which partitions it changed. An
      // empty batch may start before `next`: it has the same `first` as the batch written after it,
      // so sorting may have swapped the two.
      const bool follows = batch.header.appends == 0 ? first <= next : first == next;
      if (!follows || batch.concerns_all) return std::nullopt;
      all.insert(all.end(), batch.partitions.begin(), batch.partitions.end());
      next = std::max(next, batch.header.last().value + 1);
    }
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
  }

  Result<void> hand_over(LogEnd& end) {
    for (TailBatch& batch : tail_) batch.segment->tail[batch.offset] = std::move(batch.bytes);
    for (auto* live : live_) {
      // If the previous process was killed, its writes may exist only in the page cache. Sync the
      // segment so that a power failure cannot lose them.
      if (auto done = live->segment.file->sync(); !done) return done;
      end.live.push_back(std::move(live->segment));
    }
    for (auto& found : found_) {
      end.next_number = std::max(end.next_number, found.number + 1);
      if (!found.is_live) end.spares.push_back(std::move(found.segment));
    }
    return {};
  }

  FileSystem& files_;
  const LogReaderOptions& options_;
  const ReplayVisitor& apply_;
  std::vector<FoundSegment> found_;
  std::vector<FoundSegment*> live_;
  std::vector<LaterBatch> later_;
  std::deque<TailBatch> tail_;
  bool has_chain_ = false;
  LogPosition last_;
  std::uint64_t previous_ = 0;
  std::uint64_t run_ = 0;
  std::uint64_t last_run_ = 0;
  std::optional<LogPosition> last_found_;
  // The latest position after which the log may continue in an unreadable page.
  std::optional<LogPosition> hidden_after_;
};

}  // namespace

Result<LogReplay> replay_log(FileSystem& files, const LogReaderOptions& options,
                             const ReplayVisitor& apply) {
  return Replayer(files, options, apply).run();
}

}  // namespace coterie
