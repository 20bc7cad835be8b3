// Encodes and decodes the messages for linearizable buckets.

#include "base/wire/codec.h"
#include "base/wire/fields.h"
#include "base/wire/frame_builder.h"

namespace coterie::wire {

namespace {

Apply read_function_call(const fb::Apply& table, Fields& fields) {
  return {.id = to_id<RequestId>(table.id()),
          .key = fields.key(table.bucket(), table.partition_key(), nullptr),
          .function = fields.bytes(table.function(), limits::function_name_bytes, "the function"),
          .arguments = fields.bytes(table.arguments(), limits::frame_bytes, "the arguments"),
          .answered_through = table.answered_through(),
          .age_ms = table.age_ms(),
          .until_revision = table.until_revision(),
          .forwarded = table.forwarded()};
}

ApplyReply read_function_result(const fb::ApplyReply& table, Fields& fields) {
  return {.revision = table.revision(),
          .result = fields.bytes(table.result(), limits::frame_bytes, "the result")};
}

RegisterPrepare read_register_prepare(const fb::RegisterPrepare& table, Fields& fields) {
  fields.require(table.counter() != 0, "the attempt has no number");
  return {.scope = fields.scope(*table.scope()),
          .key = fields.stored_key(table.key()),
          .attempt = {.counter = table.counter(), .coordinator = RunId{table.coordinator()}}};
}

RegisterPrepareReply read_register_prepare_reply(const fb::RegisterPrepareReply& table,
                                                 Fields& fields) {
  return {.is_granted = table.is_granted(),
          .promised = table.promised(),
          .record = fields.bytes(table.record(), limits::frame_bytes, "the record")};
}

}  // namespace

Bytes encode(const Apply& message, const Envelope& envelope) {
  FrameBuilder frame(message.arguments);
  const auto partition_key = frame.required(message.key.partition_key);
  const auto function = frame.required(message.function);
  const auto id = to_fb(message.id);
  return frame.finish(Kind::apply, envelope,
                      fb::CreateApply(*frame, &id, message.key.bucket.value, partition_key,
                                      function, frame.bulk(), message.answered_through,
                                      message.age_ms, message.until_revision, message.forwarded));
}

Bytes encode(const ApplyReply& message, const Envelope& envelope) {
  FrameBuilder frame(message.result);
  return frame.finish(Kind::apply_reply, envelope,
                      fb::CreateApplyReply(*frame, message.revision, frame.bulk()));
}

Bytes encode(const RegisterPrepare& message, const Envelope& envelope) {
  FrameBuilder frame;
  const auto key = frame.required(message.key);
  const auto scope = to_fb(message.scope);
  return frame.finish(Kind::register_prepare, envelope,
                      fb::CreateRegisterPrepare(*frame, &scope, key, message.attempt.counter,
                                                message.attempt.coordinator.value));
}

Bytes encode(const RegisterPrepareReply& message, const Envelope& envelope) {
  FrameBuilder frame(message.record);
  return frame.finish(
      Kind::register_prepare_reply, envelope,
      fb::CreateRegisterPrepareReply(*frame, message.is_granted, message.promised, frame.bulk()));
}

template <>
Result<Apply> decode(BytesView body) {
  return decode_as(body, "apply", read_function_call);
}

template <>
Result<ApplyReply> decode(BytesView body) {
  return decode_as(body, "apply_reply", read_function_result);
}

template <>
Result<RegisterPrepare> decode(BytesView body) {
  return decode_as(body, "register_prepare", read_register_prepare);
}

template <>
Result<RegisterPrepareReply> decode(BytesView body) {
  return decode_as(body, "register_prepare_reply", read_register_prepare_reply);
}

}  // namespace coterie::wire
