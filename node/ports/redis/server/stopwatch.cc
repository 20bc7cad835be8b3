#include "node/ports/redis/server/stopwatch.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/formats/reply.h"

namespace coterie::redis {
namespace {

/// An idle connection keeps buffers up to this size for its next commands.
constexpr std::size_t stopwatch_kept_bytes = 2048;

/// Returns how many of a command's first words are certain to hold no password.
std::size_t public_words(const Command& command, Words words) {
  if (command.has_any(secret_arguments)) return 1;
  return command.has_any(secret_options) ? 2 : words.size();
}

/// Calls `take` for each word as operators may see it: without passwords, and shortened.
template <std::size_t MostWords, std::size_t MostBytes, class Take>
void for_shown_words(const Command& command, Words words, Take take) {
  const std::size_t open = public_words(command, words);
  const std::size_t shown = words.size() > MostWords ? MostWords - 1 : words.size();
  for (std::size_t i = 0; i < shown; ++i) {
    if (i >= open) {
      take("(redacted)");
    } else if (words[i].size() <= MostBytes) {
      take(words[i]);
    } else {
      take(Bytes(words[i].substr(0, MostBytes)) + "... (" +
           std::to_string(words[i].size() - MostBytes) + " more bytes)");
    }
  }
  if (shown == words.size()) return;
  take("... (" + std::to_string(words.size() - shown) + " more arguments)");
}

void append_quoted(Bytes& line, BytesView word) {
  constexpr BytesView special = "\\\"\n\r\t\a\b";
  constexpr BytesView letters = "\\\"nrtab";
  constexpr BytesView digits = "0123456789abcdef";
  line += " \"";
  for (const char each : word) {
    const auto code = static_cast<unsigned char>(each);
    if (const std::size_t at = special.find(each); at != BytesView::npos) {
      line += {'\\', letters[at]};
    } else if (code < ' ' || code > '~') {
      line += {'\\', 'x', digits[code / 16], digits[code % 16]};
    } else {
      line += each;
    }
  }
  line += '"';
}

/// Removes the first reply, with all its elements, from `replies`.
void skip_reply(BytesView& replies) {
  for (std::size_t left = 1; left > 0 && !replies.empty(); --left) {
    const char type = replies[0];
    const BytesView line = take_line(replies, replies.find('\r'));
    const bool is_text = type == '$' || type == '=';
    if (!is_text && type != '*' && type != '~' && type != '%') continue;
    const std::int64_t declared = read_integer(line.substr(1)).value_or(-1);
    if (declared < 0) continue;
    const auto size = static_cast<std::size_t>(declared);
    if (is_text) {
      take_line(replies, size);
    } else {
      left += type == '%' ? 2 * size : size;
    }
  }
}

/// Returns true if the first reply says that a read has found nothing.
bool is_miss(BytesView replies) {
  const BytesView line = replies.substr(0, replies.find('\r'));
  if (line.starts_with('$')) return line == "$-1";
  return line == "_" || line == "*-1" || line == ":-2" || line == "+none" ||
         (line.size() == 2 && line[1] == '0' && line[0] != ',');
}

}  // namespace

void Stopwatch::begin(const Command& command, Words words) {
  if (running_.empty()) caller_.last_used = last_reply_ = context_.clock.now();
  caller_.last_command = &command;
  running_.push_back({.command = &command, .words_at = words_.size()});
  ByteWriter writer(words_);
  for_shown_words<limits::redis_slow_words, limits::redis_slow_word_bytes>(
      command, words, [&writer](BytesView word) { writer.sized(word); });
  if (context_.observer->is_monitored()) show(command, words);
}

void Stopwatch::show(const Command& command, Words words) const {
  const std::int64_t now_ms = context_.clock.wall_now().time_since_epoch().count();
  Bytes line = "+" + std::to_string(now_ms / 1000) + "." +
               std::to_string(1000 + now_ms % 1000).substr(1) + "000 [" +
               std::to_string(caller_.database) + " " + caller_.from.text() + "]";
  for_shown_words<limits::redis_monitor_words, limits::redis_monitor_word_bytes>(
      command, words, [&line](BytesView word) { append_quoted(line, word); });
  context_.observer->show(line + "\r\n");
}

void Stopwatch::end(BytesView replies) {
  if (replies.empty()) return;
  if (running_.empty()) {
    if (replies[0] == '-') ++context_.own_counters().errors;
    return;
  }
  const Instant now = context_.clock.now();
  const Duration since_last = now - std::exchange(last_reply_, now);
  // Replies leave in order. So the first command is the one for which the client has waited, and
  // the others add no time.
  Duration took = is_timed_ ? since_last : Duration();
  const std::chrono::milliseconds slow(context_.config.log.slow_ms);
  if (slow.count() > 0 && took >= slow) note_slow(took);
  while (!replies.empty()) {
    count(*running_[next_].command, replies, std::exchange(took, {}));
    if (++next_ == running_.size()) break;
    skip_reply(replies);
  }
  if (next_ < running_.size()) return;
  next_ = 0;
  is_timed_ = true;
  running_.clear();
  words_.clear();
  if (running_.capacity() * sizeof(Running) > stopwatch_kept_bytes) running_.shrink_to_fit();
  if (words_.capacity() > stopwatch_kept_bytes) words_.shrink_to_fit();
}

void Stopwatch::count(const Command& command, BytesView reply, Duration took) const {
  Counters& counters = context_.own_counters();
  Tally& tally = context_.observer->tallies()[&command];
  ++tally.calls;
  tally.time += took;
  if (reply[0] == '-') {
    ++tally.failed;
    ++counters.errors;
    return;
  }
  const bool is_read = (command.flags & readonly) != 0 && command.keys.first != 0;
  if (!is_read || reply.starts_with("+QUEUED")) return;
  auto values = command.split == Split::values ? static_cast<std::int64_t>(take_head(reply)) : 1;
  for (; values > 0; --values) {
    ++(is_miss(reply) ? counters.misses : counters.hits);
    if (values > 1) skip_reply(reply);
  }
}

void Stopwatch::note_slow(Duration took) const {
  const std::size_t end =
      next_ + 1 < running_.size() ? running_[next_ + 1].words_at : words_.size();
  SlowCommand slow{.ended = context_.clock.wall_now(),
                   .took = took,
                   .from = caller_.from,
                   .client_name = caller_.name};
  ByteReader reader(BytesView(words_).substr(0, end).substr(running_[next_].words_at));
  while (reader.left() > 0) slow.words.emplace_back(reader.sized());
  context_.observer->add_slow(std::move(slow));
}

}  // namespace coterie::redis
