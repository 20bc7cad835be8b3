#include "node/ports/redis/commands/streams/read_commands.h"

#include <algorithm>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/streams/stream_words.h"
#include "node/ports/redis/formats/request.h"

namespace coterie::redis {
namespace {

/// A read without COUNT that has waited returns at most this many entries, as in Redis.
constexpr std::size_t entries_after_wait = 1000;

/// Returns the index of the option that follows the one at `index`.
std::size_t next_option(Words words, std::size_t index) {
  if (is_word(words[index], "group")) return index + 3;
  return index + (is_word(words[index], "noack") ? 1 : 2);
}

struct ReadOptions {
  bool has_group = false;
  BytesView group;
  BytesView consumer;
  std::size_t most = SIZE_MAX;
  bool blocks = false;
  bool keeps_pending = true;
  Words keys;
  Words ids;

  void read_block(Invocation& call, std::size_t index) {
    call.integer(index, "ERR timeout is not an integer or out of range");
    call.at_least(index, 0, "ERR timeout is negative");
    blocks = !call.is_in_script;
  }

  void read(Invocation& call) {
    const bool needs_group = call.is(0, "xreadgroup");
    const auto refuse_without_group = [&](BytesView option) {
      if (needs_group) return;
      call.fail("ERR The " + Bytes(option) +
                " option is only supported by XREADGROUP. You called XREAD instead.");
    };
    std::size_t i = 1;
    for (; i < call.words.size() && !call.has_value(i, "streams"); i = next_option(call.words, i)) {
      if (call.has_value(i, "block")) {
        read_block(call, i + 1);
      } else if (call.has_value(i, "count")) {
        const std::int64_t count = call.integer(i + 1);
        most = count > 0 ? magnitude(count) : SIZE_MAX;
      } else if (call.is(i, "group") && i + 2 < call.words.size()) {
        refuse_without_group("GROUP");
        has_group = true;
        group = call.words[i + 1];
        consumer = call.words[i + 2];
      } else if (call.is(i, "noack")) {
        refuse_without_group("NOACK");
        keeps_pending = false;
      } else {
        call.fail(syntax_error);
      }
    }
    if (i >= call.words.size()) return call.fail(syntax_error);
    const Words rest = call.words.subspan(i + 1);
    if (rest.size() % 2 != 0) {
      return call.fail(needs_group ? "ERR Unbalanced 'xreadgroup' list of streams: for each stream "
                                     "key an ID or '>' must be specified."
                                   : "ERR Unbalanced 'xread' list of streams: for each stream key "
                                     "an ID, '+', or '$' must be specified.");
    }
    if (needs_group && !has_group) call.fail("ERR Missing GROUP option for XREADGROUP");
    keys = rest.first(rest.size() / 2);
    ids = rest.subspan(rest.size() / 2);
    if (call.has_waited && most == SIZE_MAX) most = entries_after_wait;
    if (has_group) most = std::min(most, limits::redis_delivered_entries);
  }
};

/// Checks one stream of the command. Returns the id after which to read, or nullopt for ">".
std::optional<StreamId> start_of(Invocation& call, const ReadOptions& options, std::size_t index) {
  const BytesView key = options.keys[index];
  const BytesView word = options.ids[index];
  if (call.has_waited && !call.data.holds(key, Type::stream)) {
    if (!options.has_group) return StreamId::max();
    call.fail("UNBLOCKED the stream key no longer exists");
  }
  const auto stream = Stream::open(call, key);
  if (!stream) return std::nullopt;
  if (!options.has_group) {
    if (word == ">") {
      call.fail(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    if (word == "+") {
      const auto newest = stream->read({}, 1, End::back);
      if (!newest.empty()) return newest.front().id.previous();
    }
    return word == "$" || word == "+" ? stream->state().last : id_argument(call, word);
  }
  if (call.has_waited && !stream->group(options.group)) {
    call.fail("NOGROUP the consumer group this client was blocked on no longer exists");
  }
  (void)open_group(call, key, options.group, " in XREADGROUP with GROUP option");
  if (word == "$" || word == "+") {
    call.fail("ERR The " + Bytes(word) +
              " ID is meaningless in the context of XREADGROUP: you want to read the history of "
              "this consumer by specifying a proper ID, or use the > ID to get new messages. The " +
              Bytes(word) + " ID would just return an empty result set.");
  }
  return word == ">" ? std::nullopt : std::optional(id_argument(call, word));
}

std::size_t bytes_in(const Stream::Entry& entry) {
  constexpr std::size_t framing_bytes = 16;  // of each field in the reply
  std::size_t bytes = 0;
  for (const BytesView field : entry.fields) bytes += framing_bytes + field.size();
  return bytes;
}

std::vector<Stream::Entry> deliver_new(const Stream& stream, ConsumerGroup& group,
                                       const ReadOptions& options, std::uint64_t now_ms) {
  ConsumerGroup::Progress progress = group.progress();
  const StreamId first = stream.first_id();
  std::vector<Stream::Entry> entries;
  for (std::size_t bytes = 0;
       entries.size() < options.most && bytes < limits::redis_delivered_bytes;) {
    auto next = stream.read(ids_after(progress.last), 1);
    if (next.empty()) break;
    const Stream::Entry& entry = entries.emplace_back(std::move(next.front()));
    bytes += bytes_in(entry);
    const bool can_count = progress.read >= 0 && progress.read < INT64_MAX &&
                           progress.last >= first && !stream.has_gaps_from(progress.last);
    progress = {.last = entry.id,
                .read = can_count ? progress.read + 1 : stream.added_through(entry.id)};
    if (options.keeps_pending) group.put({entry.id, options.consumer, now_ms, 1});
  }
  if (!entries.empty()) group.set_progress(progress);
  return entries;
}

std::vector<Stream::Entry> deliver_again(const Stream& stream, ConsumerGroup& group, StreamId after,
                                         const ReadOptions& options, std::uint64_t now_ms) {
  std::vector<Stream::Entry> entries;
  const Slice places = group.pending_in(ids_after(after), options.consumer);
  std::size_t bytes = 0;
  for (const ConsumerGroup::Pending& pending : group.pending_list(places, options.most)) {
    if (bytes >= limits::redis_delivered_bytes) break;
    entries.push_back(stream.find(pending.id).value_or(Stream::Entry{.id = pending.id}));
    if (entries.back().fields.empty()) continue;
    bytes += bytes_in(entries.back());
    group.put({pending.id, options.consumer, now_ms, pending.deliveries + 1});
  }
  return entries;
}

/// Returns the entries for one stream, or nullopt if the reply leaves that stream out.
std::optional<std::vector<Stream::Entry>> read_stream(Invocation& call, const ReadOptions& options,
                                                      BytesView key,
                                                      std::optional<StreamId> after) {
  if (!call.data.holds(key, Type::stream)) return std::nullopt;
  const Stream stream(call.data.open(key, Type::stream));
  if (!options.has_group) {
    auto entries = stream.read(ids_after(after.value_or(StreamId::max())), options.most);
    return entries.empty() ? std::nullopt : std::optional(std::move(entries));
  }
  auto group = stream.group(options.group);
  if (!group) return std::nullopt;
  const std::uint64_t now_ms = call.data.now_ms();
  auto entries = after ? deliver_again(stream, *group, *after, options, now_ms)
                       : deliver_new(stream, *group, options, now_ms);
  // A read that finds nothing writes only a new consumer. If it always wrote, the waiting clients
  // would wake each other for ever.
  const bool is_served = after || !entries.empty();
  if (is_served || !group->consumer(options.consumer)) {
    meet_consumer(call, key, *group, options.consumer);
  }
  return is_served ? std::optional(std::move(entries)) : std::nullopt;
}

/// Replaces each "$" and "+" with the stream's last id, for the later tries of a waiting XREAD.
/// Otherwise each try would skip the entries that were added since the try before it.
void fix_last_ids(Invocation& call, const ReadOptions& options,
                  std::span<const std::optional<StreamId>> starts) {
  if (std::ranges::count(options.ids, "$") + std::ranges::count(options.ids, "+") == 0) return;
  std::vector<Bytes> ids;
  for (const auto& start : starts) ids.push_back(to_text(start.value_or(StreamId{})));
  const Words before = call.words.first(call.words.size() - ids.size());
  std::vector<BytesView> words(before.begin(), before.end());
  words.insert(words.end(), ids.begin(), ids.end());
  call.effects->next_try.clear();
  append_command(call.effects->next_try, words);
}

}  // namespace

void xread(Invocation& call) {
  ReadOptions options;
  options.read(call);
  std::vector<std::optional<StreamId>> starts;
  for (std::size_t i = 0; i < options.keys.size() && !call.has_failed; ++i) {
    starts.push_back(start_of(call, options, i));
  }
  if (call.has_failed) return;
  const bool is_map = call.reply.version() == Version::resp3;
  Reply streams(call.reply.version());
  std::size_t served = 0;
  for (std::size_t i = 0; i < starts.size(); ++i) {
    const auto entries = read_stream(call, options, options.keys[i], starts[i]);
    if (!entries) continue;
    ++served;
    if (!is_map) streams.array(2);
    streams.bulk(options.keys[i]);
    answer_entries(streams, *entries);
    // A command may name one stream many times.
    if (streams.bytes().size() > call.data.most_reply_bytes()) break;
  }
  if (served == 0) {
    call.must_wait = options.blocks;
    if (options.blocks) fix_last_ids(call, options, starts);
    return call.reply.null_array();
  }
  is_map ? call.reply.map(served) : call.reply.array(served);
  call.reply.append(streams.bytes());
}

std::optional<std::vector<BytesView>> keys_of_xread(Words words) {
  std::size_t i = 1;
  while (i < words.size() && !is_word(words[i], "streams")) i = next_option(words, i);
  if (i + 1 >= words.size() || (words.size() - i) % 2 == 0) return std::nullopt;
  const Words keys = words.subspan(i + 1, (words.size() - i) / 2);
  return std::vector(keys.begin(), keys.end());
}

std::optional<BytesView> block_option(Words words) {
  std::optional<BytesView> value;
  for (std::size_t i = 1; i + 1 < words.size() && !is_word(words[i], "streams");
       i = next_option(words, i)) {
    if (is_word(words[i], "block")) value = words[i + 1];
  }
  return value;
}

}  // namespace coterie::redis
