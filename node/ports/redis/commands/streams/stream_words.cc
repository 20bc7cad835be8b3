#include "node/ports/redis/commands/streams/stream_words.h"

#include <algorithm>

#include "base/text/text.h"

namespace coterie::redis {
namespace {

/// Parses one part of an id. Like Redis, it allows spaces, "+" and zeros before the number.
std::optional<std::uint64_t> id_part(BytesView text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  if (text.starts_with('+')) text.remove_prefix(1);
  return whole_number(text);
}

}  // namespace

std::optional<StreamId> parse_id(BytesView word, std::uint64_t sequence) {
  const std::size_t dash = word.find('-');
  const auto ms = id_part(word.substr(0, dash));
  const auto number = dash == BytesView::npos ? sequence : id_part(word.substr(dash + 1));
  return ms && number ? std::optional(StreamId{*ms, *number}) : std::nullopt;
}

StreamId id_argument(Invocation& call, BytesView word, std::uint64_t sequence) {
  const auto id = parse_id(word, sequence);
  if (!id) call.fail(bad_stream_id);
  return id.value_or(StreamId{});
}

StreamId id_or_end(Invocation& call, BytesView word, std::uint64_t sequence) {
  if (word == "-") return {};
  if (word == "+") return StreamId::max();
  return id_argument(call, word, sequence);
}

IdRange range_argument(Invocation& call, BytesView first, BytesView last) {
  const auto excludes = [&call](BytesView& word) {
    if (word.size() < 2 || word[0] != '(') return false;
    word.remove_prefix(1);
    id_argument(call, word);
    return true;
  };
  const bool excludes_first = excludes(first);
  IdRange ids{.first = id_or_end(call, first)};
  if (excludes_first) {
    if (ids.first == StreamId::max()) call.fail("ERR invalid start ID for the interval");
    ids.first = ids.first.next();
  }
  const bool excludes_last = excludes(last);
  ids.last = id_or_end(call, last, UINT64_MAX);
  if (excludes_last) {
    if (ids.last == StreamId{}) call.fail("ERR invalid end ID for the interval");
    ids.last = ids.last.previous();
  }
  return ids;
}

IdRange ids_after(StreamId id) {
  return id == StreamId::max() ? IdRange{.first = id, .last = {}} : IdRange{.first = id.next()};
}

std::optional<ConsumerGroup> open_group(Invocation& call, BytesView key, BytesView name,
                                        BytesView suffix) {
  const auto stream = Stream::open(call, key);
  auto group = stream ? stream->group(name) : std::nullopt;
  if (!group) {
    call.fail("NOGROUP No such key '" + Bytes(key) + "' or consumer group '" + Bytes(name) + "'" +
              Bytes(suffix));
  }
  return group;
}

Bytes no_such_group(BytesView key, BytesView name) {
  return "NOGROUP No such consumer group '" + Bytes(name) + "' for key name '" + Bytes(key) + "'";
}

void answer_entry(Reply& reply, const Stream::Entry& entry) {
  reply.array(2);
  reply.bulk(to_text(entry.id));
  entry.fields.empty() ? reply.null_array() : reply.array(entry.fields.size());
  for (const BytesView field : entry.fields) reply.bulk(field);
}

void answer_entries(Reply& reply, std::span<const Stream::Entry> entries) {
  reply.array(entries.size());
  for (const Stream::Entry& entry : entries) answer_entry(reply, entry);
}

std::uint64_t idle_ms(const Invocation& call, std::uint64_t then_ms) {
  return std::max(call.data.now_ms(), then_ms) - then_ms;
}

}  // namespace coterie::redis
