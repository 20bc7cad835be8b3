#include "tests/sim/files/journal.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "tests/sim/nodes/story.h"

namespace coterie::sim {

FileJournal::Version FileJournal::begin_write(const std::string& path,
                                              std::optional<std::size_t> bytes) {
  writes_.push_back({.path = path, .bytes = bytes, .begin = now()});
  return writes_.size() - 1;
}

void FileJournal::end_write(Version version, bool is_done, std::optional<Version> replaced) {
  Write& write = writes_[version];
  write.is_refused = !is_done;
  if (write.is_refused && write.is_seen) fail("refused", write.path + " showed a refused write");
  if (write.is_refused) return;
  if (replaced) saw(write.path, *replaced, write.begin);
  write.end = std::min(write.end, now());
  if (replaced.value_or(absent) == absent) return;
  if (std::exchange(writes_[*replaced].is_replaced_by_condition, true)) {
    fail("conditions", "two conditional writes have replaced one version of " + write.path);
  }
}

/// Returns true if a write began after `written`, and had taken effect before `read`.
bool FileJournal::is_outdated(const std::string& path, Instant written, Instant read) const {
  return std::ranges::any_of(writes_, [&](const Write& write) {
    return write.path == path && write.begin > written && write.end < read;
  });
}

void FileJournal::saw(const std::string& path, Version version, Instant begin) {
  if (version == absent) {
    const auto explains = [&](const Write& write) {
      return write.path == path && !write.bytes && !write.is_refused &&
             !is_outdated(path, write.end, begin);
    };
    if (!is_outdated(path, Instant::min(), begin) || std::ranges::any_of(writes_, explains)) return;
    return fail("fresh", path + " is missing, although nobody has deleted it");
  }
  Write& write = writes_.at(version);
  if (write.path != path || write.is_refused) fail("refused", path + " shows a refused write");
  if (is_outdated(path, write.end, begin)) fail("fresh", path + " shows an older version");
  write.is_seen = true;
  write.end = std::min(write.end, now());
}

Bytes FileJournal::content(Version version) const {
  Random random(version);
  Bytes out(writes_.at(version).bytes.value_or(0), '\0');
  for (char& byte : out) byte = static_cast<char>(random.next());
  return out;
}

void FileJournal::fail(std::string oracle, std::string story) {
  if (violation_) return;
  violation_ = {std::move(oracle), std::move(story) + ", at " + seconds_text(now())};
}

}  // namespace coterie::sim
