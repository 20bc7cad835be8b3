#include <algorithm>
#include <array>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/streams/group_commands.h"
#include "node/ports/redis/commands/streams/read_commands.h"
#include "node/ports/redis/commands/streams/stream_words.h"
#include "node/ports/redis/commands/subcommands.h"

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

/// Runs XRANGE or XREVRANGE.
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

void named_count(Reply& reply, BytesView name, std::uint64_t count) {
  reply.bulk(name);
  reply.count(count);
}

void named_text(Reply& reply, BytesView name, BytesView text) {
  reply.bulk(name);
  reply.bulk(text);
}

/// Writes three fields that say how far a group has read.
void describe_progress(Reply& reply, const Stream& stream, const ConsumerGroup& group) {
  const ConsumerGroup::Progress progress = group.progress();
  named_text(reply, "last-delivered-id", to_text(progress.last));
  reply.bulk("entries-read");
  progress.read < 0 ? reply.null() : reply.integer(progress.read);
  const auto added = static_cast<std::int64_t>(stream.state().added);
  const bool is_exact = added != 0 && progress.read >= 0 && !stream.has_gaps_from(progress.last);
  const std::int64_t read = is_exact ? progress.read : stream.added_through(progress.last);
  reply.bulk("lag");
  // A group will never read the entries that were trimmed before it came to them.
  const StreamId first = stream.first_id();
  if (first == StreamId{} || (progress.last < first && stream.state().last_deleted < first)) {
    return reply.count(stream.size());
  }
  read < 0 ? reply.null() : reply.integer(added - read);
}

/// Writes two fields: the number of pending entries, and a list of the first `most` of them.
void describe_pending(Reply& reply, const ConsumerGroup& group, std::optional<BytesView> consumer,
                      std::size_t most) {
  const Slice places = group.pending_in({}, consumer);
  named_count(reply, "pel-count", places.count);
  const auto listed = group.pending_list(places, most);
  reply.bulk("pending");
  reply.array(listed.size());
  for (const ConsumerGroup::Pending& pending : listed) {
    reply.array(consumer ? 3 : 4);
    reply.bulk(to_text(pending.id));
    if (!consumer) reply.bulk(pending.consumer);
    reply.count(pending.delivered_ms);
    reply.integer(static_cast<std::int64_t>(pending.deliveries));
  }
}

/// Writes the seven fields with which both forms of XINFO STREAM begin.
void describe_state(Reply& reply, const Stream& stream) {
  const Stream::State state = stream.state();
  named_count(reply, "length", stream.size());
  // Clients expect these two fields, although Coterie has no such tree.
  named_count(reply, "radix-tree-keys", 0);
  named_count(reply, "radix-tree-nodes", 0);
  named_text(reply, "last-generated-id", to_text(state.last));
  named_text(reply, "max-deleted-entry-id", to_text(state.last_deleted));
  named_count(reply, "entries-added", state.added);
  named_text(reply, "recorded-first-entry-id", to_text(stream.first_id()));
}

void describe_fully(Reply& reply, const Stream& stream, std::size_t most) {
  reply.map(9);
  describe_state(reply, stream);
  reply.bulk("entries");
  answer_entries(reply, stream.read({}, most));
  const auto groups = stream.groups();
  reply.bulk("groups");
  reply.array(groups.size());
  for (const ConsumerGroup& group : groups) {
    reply.map(7);
    named_text(reply, "name", group.name());
    describe_progress(reply, stream, group);
    describe_pending(reply, group, std::nullopt, most);
    const auto consumers = group.consumers();
    reply.bulk("consumers");
    reply.array(consumers.size());
    for (const ConsumerGroup::Consumer& consumer : consumers) {
      reply.map(5);
      named_text(reply, "name", consumer.name);
      named_count(reply, "seen-time", consumer.seen_ms);
      named_count(reply, "active-time", consumer.seen_ms);
      describe_pending(reply, group, consumer.name, most);
    }
  }
}

void describe_stream(Invocation& call, const Stream& stream) {
  const std::size_t size = call.words.size();
  if (size > 3) {
    if (!call.is(3, "full") || (size != 4 && (size != 6 || !call.is(4, "count")))) {
      return call.fail("ERR unknown subcommand or wrong number of arguments for '" +
                       Bytes(call.words[1]) + "'. Try XINFO HELP.");
    }
    const std::int64_t count = size == 6 ? call.integer(5) : -1;
    if (call.has_failed) return;
    return describe_fully(call.reply, stream,
                          count < 0    ? 10
                          : count == 0 ? SIZE_MAX
                                       : magnitude(count));
  }
  call.reply.map(10);
  describe_state(call.reply, stream);
  named_count(call.reply, "groups", stream.group_count());
  for (const End end : {End::front, End::back}) {
    const auto entries = stream.read({}, 1, end);
    call.reply.bulk(end == End::front ? "first-entry" : "last-entry");
    entries.empty() ? call.reply.null() : answer_entry(call.reply, entries[0]);
  }
}

void describe_groups(Reply& reply, const Stream& stream) {
  const auto groups = stream.groups();
  reply.array(groups.size());
  for (const ConsumerGroup& group : groups) {
    reply.map(6);
    named_text(reply, "name", group.name());
    named_count(reply, "consumers", group.consumer_count());
    named_count(reply, "pending", group.pending_in({}).count);
    describe_progress(reply, stream, group);
  }
}

void describe_consumers(Invocation& call, const Stream& stream) {
  const auto group = stream.group(call.words[3]);
  if (!group) return call.fail(no_such_group(call.words[2], call.words[3]));
  const auto consumers = group->consumers();
  call.reply.array(consumers.size());
  for (const ConsumerGroup::Consumer& consumer : consumers) {
    call.reply.map(4);
    named_text(call.reply, "name", consumer.name);
    named_count(call.reply, "pending", group->pending_in({}, consumer.name).count);
    named_count(call.reply, "idle", idle_ms(call, consumer.seen_ms));
    named_count(call.reply, "inactive", idle_ms(call, consumer.seen_ms));
  }
}

/// Runs XINFO, which describes a stream, its groups or their consumers.
void xinfo(Invocation& call) {
  const auto chosen = choose_subcommand(*find_command("xinfo"), call.words,
                                        {{"stream", -3}, {"groups", 3}, {"consumers", 4}});
  if (!chosen) return call.reply.append(chosen.error());
  const auto stream = Stream::open(call, call.words[2]);
  if (!stream) return;
  if (!stream->exists()) return call.fail(no_such_key);
  if (*chosen == "groups") return describe_groups(call.reply, *stream);
  *chosen == "stream" ? describe_stream(call, *stream) : describe_consumers(call, *stream);
}

}  // namespace

Group stream_commands() {
  constexpr Keys after_subcommand{.first = 2, .last = 2};
  constexpr Keys after_options{.find = keys_of_xread};
  static constexpr std::array commands = {
      data_row("xadd", -5, write | fast, xadd, "Adds an entry to a stream, and may trim it."),
      data_row("xtrim", -4, write, xtrim, "Removes the oldest entries of a stream."),
      data_row("xdel", -3, write | fast, xdel, "Removes entries by their ids."),
      data_row("xlen", 2, readonly | fast, xlen, "Counts the entries of a stream."),
      data_row("xrange", -4, readonly, with<xrange, End::front>,
               "Returns the entries in a range of ids."),
      data_row("xrevrange", -4, readonly, with<xrange, End::back>,
               "Returns the entries in a range of ids, the newest first."),
      data_row("xsetid", -3, write | fast, xsetid, "Sets the last id of a stream."),
      data_row("xread", -4, readonly | blocking, xread,
               "Returns the entries after an id, and may wait for one.", after_options),
      data_row("xreadgroup", -7, write | blocking, xread,
               "Gives a consumer entries that its group has not had, and may wait for one.",
               after_options),
      data_row("xgroup", -2, write, xgroup,
               "Manages groups: CREATE, SETID, DESTROY, CREATECONSUMER, DELCONSUMER.",
               after_subcommand),
      data_row("xack", -4, write | fast, xack, "Acknowledges pending entries of a group."),
      data_row("xpending", -3, readonly, xpending, "Describes the pending entries of a group."),
      data_row("xclaim", -6, write | fast, xclaim, "Gives pending entries to another consumer."),
      data_row("xautoclaim", -6, write | fast, xautoclaim,
               "Gives the entries that have been pending for long to another consumer."),
      data_row("xinfo", -2, readonly, xinfo, "Describes a stream: STREAM, GROUPS, CONSUMERS.",
               after_subcommand),
  };
  return {.name = "stream", .commands = commands};
}

}  // namespace coterie::redis
