#include "tests/sim/ports/key_journal.h"

#include <algorithm>
#include <charconv>

namespace coterie::sim {
namespace {

/// No window of a write stays open for longer after its client has given it up.
constexpr Duration longest_window = std::chrono::seconds(6);

}  // namespace

Bytes KeyJournal::begin_write(bool is_delete, bool has_context, Instant now) {
  Write write{.is_delete = is_delete, .began = now};
  if (has_context) write.seen = shown_;
  for (const std::size_t put : write.seen) writes_[put].may_be_replaced = true;
  writes_.push_back(std::move(write));
  return std::to_string(writes_.size() - 1);
}

void KeyJournal::acknowledge(Instant now, Duration skew) {
  const std::size_t last = writes_.size() - 1;
  writes_[last].answered = now;
  for (std::size_t i = 0; i < last; ++i) {
    Write& write = writes_[i];
    if (write.replaced_by) continue;
    const auto over = write.given_up ? *write.given_up + longest_window : write.answered;
    const bool is_older = resolver_ == Resolver::lww && over && writes_[last].began - *over >= skew;
    const bool was_seen = write.answered && std::ranges::count(writes_[last].seen, i) != 0;
    if (is_older || was_seen) write.replaced_by = last;
  }
}

std::optional<Violation> KeyJournal::read(const std::vector<Bytes>& values, bool has_record,
                                          Instant now) {
  const auto violation = [&](const std::string& oracle, const std::string& what) {
    return Violation{oracle + (resolver_ == Resolver::lww ? " (lww)" : " (siblings)"),
                     "at " + seconds_text(now) + ", " + name_ + " " + what};
  };
  shown_.clear();
  for (const Bytes& value : values) {
    std::size_t put = writes_.size();
    (void)std::from_chars(value.data(), value.data() + value.size(), put);
    if (put >= writes_.size() || writes_[put].is_delete) return violation("invented", value);
    shown_.push_back(put);
  }
  for (const std::size_t put : shown_) {
    if (!writes_[put].replaced_by) continue;
    return violation(writes_[put].was_purged ? "purged means gone" : "a write takes effect once",
                     "shows " + text(put) + " again after " + text(*writes_[put].replaced_by));
  }
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    Write& write = writes_[i];
    if (!has_record) write.was_purged = true;
    if (write.is_delete || !write.answered || write.replaced_by) continue;
    if (std::ranges::count(shown_, i) != 0 || may_lack(i)) continue;
    return violation("an answered write stays", "lacks " + text(i));
  }
  return std::nullopt;
}

/// Returns whether a write that is still allowed to take effect explains why a put was not read.
bool KeyJournal::may_lack(std::size_t put) const {
  if (resolver_ == Resolver::siblings) return writes_[put].may_be_replaced;
  const auto may_delete = [](const Write& write) { return write.is_delete && !write.replaced_by; };
  return !shown_.empty() || std::ranges::any_of(writes_, may_delete);
}

std::string KeyJournal::text(std::size_t write) const {
  return (writes_[write].is_delete ? "delete " : "put ") + std::to_string(write) + " (sent at " +
         seconds_text(writes_[write].began) + ")";
}

}  // namespace coterie::sim
