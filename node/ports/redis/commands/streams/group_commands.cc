#include "node/ports/redis/commands/streams/group_commands.h"

#include <algorithm>
#include <string>

#include "node/ports/redis/commands/streams/stream_words.h"
#include "node/ports/redis/commands/subcommands.h"

namespace coterie::redis {
namespace {

using Pending = ConsumerGroup::Pending;

/// XAUTOCLAIM looks at this many pending entries for each one that it may claim.
constexpr std::size_t looks_a_claim = 10;

void refuse_group_syntax(Invocation& call) {
  call.fail("ERR unknown subcommand or wrong number of arguments for '" + Bytes(call.words[1]) +
            "'. Try XGROUP HELP.");
}

/// The options of XGROUP CREATE and XGROUP SETID.
struct GroupOptions {
  bool creates_stream = false;
  std::int64_t read = -1;
};

GroupOptions read_group_options(Invocation& call, bool creates) {
  GroupOptions options;
  for (std::size_t i = 5; i < call.words.size(); ++i) {
    if (creates && call.is(i, "mkstream")) {
      options.creates_stream = true;
    } else if (call.has_value(i, "entriesread")) {
      options.read = call.integer(++i);
      if (options.read < -1) call.fail("ERR value for ENTRIESREAD must be positive or -1");
    } else {
      refuse_group_syntax(call);
    }
  }
  return options;
}

void create_group(Invocation& call, Stream& stream, const GroupOptions& options) {
  const BytesView word = call.words[4];
  const StreamId last = word == "$" ? stream.state().last : id_argument(call, word);
  if (stream.group(call.words[3])) call.fail("BUSYGROUP Consumer Group name already exists");
  if (call.has_failed) return;
  if (!stream.exists()) stream.set_state({});
  stream.add_group(call.words[3], {.last = last, .read = options.read});
  call.notify(EventClass::stream, "xgroup-create", call.words[2]);
  call.reply.ok();
}

void summarize_pending(Reply& reply, const ConsumerGroup& group) {
  const Slice all = group.pending_in({});
  reply.array(4);
  reply.count(all.count);
  if (all.count == 0) {
    reply.null();
    reply.null();
    return reply.null_array();
  }
  reply.bulk(to_text(group.pending_at(all.first).id));
  reply.bulk(to_text(group.pending_at(all.end() - 1).id));
  std::vector<std::pair<BytesView, std::size_t>> counts;
  for (const auto& consumer : group.consumers()) {
    const std::size_t count = group.pending_in({}, consumer.name).count;
    if (count != 0) counts.emplace_back(consumer.name, count);
  }
  reply.array(counts.size());
  for (const auto& [name, count] : counts) {
    reply.array(2);
    reply.bulk(name);
    reply.bulk(std::to_string(count));
  }
}

std::size_t at_least_zero(std::int64_t number) {
  return magnitude(std::max<std::int64_t>(number, 0));
}

/// Gives pending entries to another consumer, for XCLAIM and XAUTOCLAIM.
struct Claim {
  std::uint64_t least_idle_ms = 0;
  std::uint64_t delivered_ms = 0;
  std::optional<std::uint64_t> deliveries = {};
  bool only_ids = false;
  bool forces = false;  // whether an entry that is not pending is claimed, too
  StreamId last = {};
  std::vector<StreamId> claimed = {};
  std::vector<StreamId> deleted = {};

  void read_options(Invocation& call, std::size_t i) {
    const auto now_ms = static_cast<std::int64_t>(call.data.now_ms());
    const auto value = [&](BytesView name) {
      return call.integer(++i, "ERR Invalid " + Bytes(name) + " option argument for XCLAIM");
    };
    for (; i < call.words.size(); ++i) {
      if (call.is(i, "force")) {
        forces = true;
      } else if (call.is(i, "justid")) {
        only_ids = true;
      } else if (call.has_value(i, "idle") || call.has_value(i, "time")) {
        const bool is_idle = call.is(i, "idle");
        const std::int64_t given = value(is_idle ? "IDLE" : "TIME");
        const bool is_past = given >= 0 && given <= now_ms;
        delivered_ms = magnitude(!is_past ? now_ms : is_idle ? now_ms - given : given);
      } else if (call.has_value(i, "retrycount")) {
        const std::int64_t given = value("RETRYCOUNT");
        deliveries = given < 0 ? std::nullopt : std::optional(magnitude(given));
      } else if (call.has_value(i, "lastid")) {
        last = id_argument(call, call.words[++i]);
      } else {
        call.fail("ERR Unrecognized XCLAIM option '" + Bytes(call.words[i].substr(0, 128)) + "'");
      }
    }
  }

  void take(Invocation& call, const Stream& stream, ConsumerGroup& group, StreamId id) {
    if (!stream.holds(id)) {
      if (group.acknowledge(id)) deleted.push_back(id);
      return;
    }
    const auto before = group.pending(id);
    if (before ? idle_ms(call, before->delivered_ms) < least_idle_ms : !forces) return;
    const std::uint64_t count = (before ? before->deliveries : 1) + (only_ids ? 0 : 1);
    if (claimed.empty()) meet_consumer(call, call.words[1], group, call.words[3]);
    group.put({id, call.words[3], delivered_ms, deliveries.value_or(count)});
    claimed.push_back(id);
  }

  void answer(Invocation& call, const Stream& stream) const {
    Reply& reply = call.reply;
    reply.array(claimed.size());
    for (const StreamId id : claimed) {
      // A command may name one large entry many times.
      if (reply.bytes().size() > call.data.most_reply_bytes()) return;
      only_ids ? reply.bulk(to_text(id))
               : answer_entry(reply, stream.find(id).value_or(Stream::Entry{}));
    }
  }
};

/// XCLAIM and XAUTOCLAIM create their consumer even if they claim nothing.
void create_consumer(Invocation& call, ConsumerGroup& group) {
  if (!group.consumer(call.words[3])) meet_consumer(call, call.words[1], group, call.words[3]);
}

}  // namespace

void xgroup(Invocation& call) {
  const auto chosen = choose_subcommand(
      *find_command("xgroup"), call.words,
      {{"create", -5}, {"setid", -5}, {"destroy", 4}, {"createconsumer", 5}, {"delconsumer", 5}});
  if (!chosen) return call.reply.append(chosen.error());
  const GroupOptions options = read_group_options(call, *chosen == "create");
  auto stream = Stream::open(call, call.words[2]);
  if (!stream) return;
  if (!stream->exists() && !options.creates_stream) {
    return call.fail(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  }
  if (*chosen == "create") return create_group(call, *stream, options);
  auto group = stream->group(call.words[3]);
  if (*chosen == "destroy") {
    if (!group) return call.reply.integer(0);
    group->destroy();
    call.notify(EventClass::stream, "xgroup-destroy", call.words[2]);
    return call.reply.integer(1);
  }
  if (!group) return call.fail(no_such_group(call.words[2], call.words[3]));
  const BytesView word = call.words[4];
  if (*chosen == "delconsumer") {
    const bool existed = group->consumer(word).has_value();
    call.reply.count(group->remove_consumer(word));
    if (existed) call.notify(EventClass::stream, "xgroup-delconsumer", call.words[2]);
    return;
  }
  if (*chosen == "createconsumer") {
    const bool is_new = !group->consumer(word);
    if (is_new) meet_consumer(call, call.words[2], *group, word);
    return call.reply.integer(is_new ? 1 : 0);
  }
  const StreamId last = word == "$" ? stream->state().last : id_or_end(call, word);
  if (call.has_failed) return;
  group->set_progress({.last = last, .read = options.read});
  call.notify(EventClass::stream, "xgroup-setid", call.words[2]);
  call.reply.ok();
}

void xack(Invocation& call) {
  const auto stream = Stream::open(call, call.words[1]);
  if (!stream) return;
  auto group = stream->group(call.words[2]);
  if (!group) return call.reply.integer(0);
  std::vector<StreamId> ids;
  for (const BytesView word : call.words.subspan(3)) ids.push_back(id_argument(call, word));
  if (call.has_failed) return;
  std::size_t count = 0;
  for (const StreamId id : ids) count += group->acknowledge(id) ? 1U : 0U;
  call.reply.count(count);
}

void xpending(Invocation& call) {
  const Words words = call.words;
  if (words.size() == 3) {
    if (const auto group = open_group(call, words[1], words[2]))
      summarize_pending(call.reply, *group);
    return;
  }
  if (words.size() < 6 || words.size() > 9) return call.fail(syntax_error);
  const bool has_idle = call.is(3, "idle");
  const std::uint64_t least_idle_ms = has_idle ? at_least_zero(call.integer(4)) : 0;
  const std::size_t at = has_idle ? 5 : 3;
  if (at + 2 >= words.size()) return call.fail(syntax_error);
  const std::size_t most = at_least_zero(call.integer(at + 2));
  const IdRange ids = range_argument(call, words[at], words[at + 1]);
  const auto group = open_group(call, words[1], words[2]);
  if (!group) return;
  const Slice places =
      group->pending_in(ids, at + 3 < words.size() ? std::optional(words[at + 3]) : std::nullopt);
  std::vector<Pending> found;
  for (std::size_t done = 0; done < places.count && found.size() < most;) {
    const auto part =
        group->pending_list({.first = places.first + done, .count = places.count - done},
                            std::max(most - found.size(), done));
    if (part.empty()) break;
    done += part.size();
    for (const Pending& pending : part) {
      const bool is_idle = idle_ms(call, pending.delivered_ms) >= least_idle_ms;
      if (is_idle && found.size() < most) found.push_back(pending);
    }
  }
  call.reply.array(found.size());
  for (const Pending& pending : found) {
    call.reply.array(4);
    call.reply.bulk(to_text(pending.id));
    call.reply.bulk(pending.consumer);
    call.reply.count(idle_ms(call, pending.delivered_ms));
    call.reply.integer(static_cast<std::int64_t>(pending.deliveries));
  }
}

void xclaim(Invocation& call) {
  auto group = open_group(call, call.words[1], call.words[2]);
  Claim claim{.least_idle_ms =
                  at_least_zero(call.integer(4, "ERR Invalid min-idle-time argument for XCLAIM")),
              .delivered_ms = call.data.now_ms()};
  std::vector<StreamId> ids;
  for (const BytesView word : call.words.subspan(5)) {
    const auto id = parse_id(word);
    if (!id) break;
    ids.push_back(*id);
  }
  claim.read_options(call, 5 + ids.size());
  const auto stream = Stream::open(call, call.words[1]);
  if (!stream || !group) return;
  if (const auto progress = group->progress(); claim.last > progress.last) {
    group->set_progress({.last = claim.last, .read = progress.read});
  }
  create_consumer(call, *group);
  for (const StreamId id : ids) claim.take(call, *stream, *group, id);
  claim.answer(call, *stream);
}

void xautoclaim(Invocation& call) {
  Claim claim{.least_idle_ms = at_least_zero(
                  call.integer(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")),
              .delivered_ms = call.data.now_ms()};
  const IdRange ids = range_argument(call, call.words[5], "+");
  std::size_t most = 100;
  for (std::size_t i = 6; i < call.words.size(); ++i) {
    if (call.has_value(i, "count")) {
      most = call.at_least(++i, 1, "ERR COUNT must be > 0");
      if (most > INT64_MAX / 16) call.fail("ERR COUNT must be > 0");
    } else if (call.is(i, "justid")) {
      claim.only_ids = true;
    } else {
      call.fail(syntax_error);
    }
  }
  auto group = open_group(call, call.words[1], call.words[2]);
  const auto stream = Stream::open(call, call.words[1]);
  if (!stream || !group) return;
  const auto first_of = [&group](IdRange range) {
    const auto found = group->pending_list(group->pending_in(range), 1);
    return found.empty() ? std::nullopt : std::optional(found[0].id);
  };
  create_consumer(call, *group);
  auto next = first_of(ids);
  for (std::size_t looks = 0; next && looks < most * looks_a_claim; ++looks) {
    if (claim.claimed.size() + claim.deleted.size() == most) break;
    claim.take(call, *stream, *group, *next);
    next = first_of(ids_after(*next));
  }
  call.reply.array(3);
  call.reply.bulk(to_text(next.value_or(StreamId{})));
  claim.answer(call, *stream);
  call.reply.array(claim.deleted.size());
  for (const StreamId id : claim.deleted) call.reply.bulk(to_text(id));
}

}  // namespace coterie::redis
