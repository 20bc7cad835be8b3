#include "node/ports/redis/commands/streams/entry_commands.h"

#include <algorithm>

#include "node/ports/redis/commands/streams/stream_words.h"

namespace coterie::redis {
namespace {

/// With "~", entries are removed in steps of this size, as Redis does by default. So most XADDs
/// change only the last page of the stream.
constexpr std::size_t trim_step = 100;

/// The options of XADD and XTRIM.
struct Trimming {
  std::optional<std::size_t> most_entries;
  std::optional<StreamId> least_id;
  std::optional<std::size_t> limit;
  bool is_rough = false;
  bool creates = true;
  std::size_t end = 2;  // the index of the first word after the options

  [[nodiscard]] bool is_wanted() const { return most_entries || least_id; }

  void read_threshold(Invocation& call) {
    if (is_wanted()) {
      call.fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    const bool is_length = call.is(end++, "maxlen");
    is_rough = call.has_value(end, "~");
    if (is_rough || call.has_value(end, "=")) ++end;
    if (!is_length) {
      least_id = id_argument(call, call.words[end]);
      return;
    }
    call.integer(end);
    most_entries = call.at_least(end, 0, "ERR The MAXLEN argument must be >= 0.");
  }

  void read(Invocation& call, bool adds) {
    for (; end < call.words.size(); ++end) {
      if (call.has_value(end, "maxlen") || call.has_value(end, "minid")) {
        read_threshold(call);
      } else if (call.has_value(end, "limit")) {
        call.integer(++end);
        limit = call.at_least(end, 0, "ERR The LIMIT argument must be >= 0.");
      } else if (adds && call.is(end, "nomkstream")) {
        creates = false;
      } else {
        if (!adds) call.fail(syntax_error);
        return;
      }
    }
  }

  void check(Invocation& call, bool adds) const {
    if (limit.value_or(0) != 0 && !is_wanted()) {
      call.fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!adds && !is_wanted()) {
      call.fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    if (limit && !is_rough) {
      call.fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
  }

  /// Returns the number of removed entries.
  std::size_t apply(Stream& stream) const {
    if (!is_wanted()) return 0;
    const std::size_t size = stream.size();
    const std::size_t kept = most_entries ? *most_entries : stream.size({.first = *least_id});
    std::size_t count = size - std::min(kept, size);
    if (limit.value_or(0) != 0) count = std::min(count, *limit);
    if (is_rough && count < size) count -= count % trim_step;
    stream.remove_first(count);
    return count;
  }
};

/// The id in XADD: "5-1", "5-*" or "*".
struct WantedId {
  std::optional<std::uint64_t> ms;
  std::optional<std::uint64_t> sequence;

  static WantedId read(Invocation& call, BytesView word) {
    if (word == "*") return {};
    if (word.ends_with("-*") && word.find('-') == word.size() - 2) {
      return {.ms = id_argument(call, word.substr(0, word.size() - 2)).ms, .sequence = {}};
    }
    const StreamId id = id_argument(call, word);
    return {id.ms, id.sequence};
  }

  /// The caller must check that the result is above `last`.
  [[nodiscard]] StreamId after(StreamId last, std::uint64_t now_ms) const {
    if (!ms) return std::max(StreamId{now_ms, 0}, last.next());
    return {*ms, sequence.value_or(*ms == last.ms ? last.sequence + 1 : 0)};
  }
};

}  // namespace

void xadd(Invocation& call) {
  Trimming trimming;
  trimming.read(call, true);
  const Words rest = call.words.subspan(trimming.end);
  const WantedId wanted = rest.empty() ? WantedId{} : WantedId::read(call, rest[0]);
  trimming.check(call, true);
  if (rest.size() < 3 || rest.size() % 2 == 0) call.fail_by_name("wrong number of arguments for");
  if (wanted.ms == 0 && wanted.sequence == 0) {
    call.fail("ERR The ID specified in XADD must be greater than 0-0");
  }
  auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  if (!trimming.creates && !stream->exists()) return call.reply.null();
  Stream::State state = stream->state();
  if (state.last == StreamId::max()) {
    return call.fail("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const StreamId id = wanted.after(state.last, call.data.now_ms());
  if (id <= state.last) {
    return call.fail(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  state.last = id;
  if (state.added < INT64_MAX) ++state.added;
  stream->set_state(state);
  stream->put(id, rest.subspan(1));
  call.notify(EventClass::stream, "xadd", call.words[1]);
  if (trimming.apply(*stream) > 0) call.notify(EventClass::stream, "xtrim", call.words[1]);
  call.reply.bulk(to_text(id));
}

void xtrim(Invocation& call) {
  Trimming trimming;
  trimming.read(call, false);
  trimming.check(call, false);
  auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  const std::size_t removed = trimming.apply(*stream);
  if (removed > 0) call.notify(EventClass::stream, "xtrim", call.words[1]);
  call.reply.count(removed);
}

void xdel(Invocation& call) {
  auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  if (!stream->exists()) return call.reply.integer(0);
  std::vector<StreamId> ids;
  for (const BytesView word : call.words.subspan(2)) ids.push_back(id_argument(call, word));
  if (call.has_failed) return;
  Stream::State state = stream->state();
  std::size_t removed = 0;
  for (const StreamId id : ids) {
    if (!stream->remove(id)) continue;
    state.last_deleted = std::max(state.last_deleted, id);
    ++removed;
  }
  if (removed != 0) {
    stream->set_state(state);
    call.notify(EventClass::stream, "xdel", call.words[1]);
  }
  call.reply.count(removed);
}

void xlen(Invocation& call) {
  if (const auto stream = Stream::open(call, call.words[1])) call.reply.count(stream->size());
}

void xrange(Invocation& call, End from) {
  const bool is_forward = from == End::front;
  const IdRange ids =
      range_argument(call, call.words[is_forward ? 2 : 3], call.words[is_forward ? 3 : 2]);
  std::size_t most = SIZE_MAX;
  for (std::size_t i = 4; i < call.words.size(); i += 2) {
    if (!call.has_value(i, "count")) return call.fail(syntax_error);
    most = magnitude(std::max<std::int64_t>(call.integer(i + 1), 0));
  }
  const auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  if (most == 0 && stream->exists()) return call.reply.null_array();
  answer_entries(call.reply, stream->read(ids, most, from));
}

void xsetid(Invocation& call) {
  const auto refuse = [&call](BytesView what, BytesView bound) {
    call.fail("ERR The " + Bytes(what) + " specified in XSETID is smaller than " + Bytes(bound));
  };
  const StreamId id = id_argument(call, call.words[2]);
  std::optional<std::size_t> added;
  StreamId deleted;
  for (std::size_t i = 3; i < call.words.size(); i += 2) {
    if (call.has_value(i, "entriesadded")) {
      call.integer(i + 1);
      added = call.at_least(i + 1, 0, "ERR entries_added must be positive");
    } else if (call.has_value(i, "maxdeletedid")) {
      deleted = id_argument(call, call.words[i + 1]);
      if (id < deleted) refuse("ID", "the provided max_deleted_entry_id");
    } else {
      call.fail(syntax_error);
    }
  }
  auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  if (!stream->exists()) return call.fail(no_such_key);
  const Stream::State state = stream->state();
  if (id < state.last_deleted) refuse("ID", "current max_deleted_entry_id");
  if (stream->size(ids_after(id)) != 0) refuse("ID", "the target stream top item");
  if (added && *added < stream->size()) refuse("entries_added", "the target stream length");
  if (call.has_failed) return;
  stream->set_state({.last = id,
                     .last_deleted = deleted == StreamId{} ? state.last_deleted : deleted,
                     .added = added.value_or(state.added)});
  call.notify(EventClass::stream, "xsetid", call.words[1]);
  call.reply.ok();
}

}  // namespace coterie::redis
