#include "node/ports/redis/commands/streams/info_command.h"

#include <algorithm>

#include "node/ports/redis/commands/streams/stream_words.h"
#include "node/ports/redis/commands/subcommands.h"

namespace coterie::redis {
namespace {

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

}  // namespace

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

}  // namespace coterie::redis
