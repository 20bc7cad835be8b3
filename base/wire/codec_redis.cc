// Encodes and decodes messages between nodes that serve the Redis protocol.

#include "base/wire/codec.h"
#include "base/wire/fields.h"
#include "base/wire/frame_builder.h"

namespace coterie::wire {

namespace {

Broadcast read_broadcast(const fb::Broadcast& table, Fields& fields) {
  const auto read_word = [&](const fb::BroadcastWord& word) {
    return fields.bytes(word.text(), limits::frame_bytes, "a word");
  };
  return {.topic = static_cast<Broadcast::Topic>(table.topic()),
          .words = fields.list(table.words(), Broadcast::entries_most, "the words", read_word)};
}

BroadcastReply read_broadcast_reply(const fb::BroadcastReply& table, Fields& fields) {
  const auto read_count = [&](const fb::BroadcastCount& each) {
    return BroadcastReply::Count{.name = fields.bytes(each.name(), limits::frame_bytes, "a name"),
                                 .count = each.count()};
  };
  return {.counts = fields.list(table.counts(), Broadcast::entries_most, "the counts", read_count)};
}

}  // namespace

Bytes encode(const Broadcast& message, const Envelope& envelope) {
  FrameBuilder frame;
  std::vector<flatbuffers::Offset<fb::BroadcastWord>> words;
  for (const BytesView word : message.words) {
    words.push_back(fb::CreateBroadcastWord(*frame, frame.bytes(word)));
  }
  const auto list = (*frame).CreateVector(words);
  return frame.finish(Kind::broadcast, envelope,
                      fb::CreateBroadcast(*frame, static_cast<std::uint8_t>(message.topic), list));
}

Bytes encode(const BroadcastReply& message, const Envelope& envelope) {
  FrameBuilder frame;
  std::vector<flatbuffers::Offset<fb::BroadcastCount>> counts;
  for (const auto& each : message.counts) {
    counts.push_back(fb::CreateBroadcastCount(*frame, frame.bytes(each.name), each.count));
  }
  const auto list = (*frame).CreateVector(counts);
  return frame.finish(Kind::broadcast_reply, envelope, fb::CreateBroadcastReply(*frame, list));
}

template <>
Result<Broadcast> decode(BytesView body) {
  return decode_as(body, "broadcast", read_broadcast);
}

template <>
Result<BroadcastReply> decode(BytesView body) {
  return decode_as(body, "broadcast_reply", read_broadcast_reply);
}

}  // namespace coterie::wire
