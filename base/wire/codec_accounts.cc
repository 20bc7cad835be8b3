// Encodes and decodes the messages of a log-in.

#include "base/account_limits.h"
#include "base/wire/fields.h"
#include "base/wire/frame_builder.h"
#include "base/wire/messages_accounts.h"

namespace coterie::wire {

namespace {

LogIn read_log_in(const fb::LogIn& table, Fields& fields) {
  return {.user = fields.bytes(table.user(), limits::user_name_bytes, "the user's name"),
          .password = fields.bytes(table.password(), limits::password_bytes, "the password")};
}

LogInReply read_log_in_reply(const fb::LogInReply& /*table*/, Fields& /*fields*/) {
  return {};
}

}  // namespace

Bytes encode(const LogIn& message, const Envelope& envelope) {
  FrameBuilder frame;
  const auto user = frame.bytes(message.user);
  const auto password = frame.bytes(message.password);
  return frame.finish(Kind::log_in, envelope, fb::CreateLogIn(*frame, user, password));
}

Bytes encode(const LogInReply& /*message*/, const Envelope& envelope) {
  FrameBuilder frame;
  return frame.finish(Kind::log_in_reply, envelope, fb::CreateLogInReply(*frame));
}

template <>
Result<LogIn> decode(BytesView body) {
  return decode_as(body, "log_in", read_log_in);
}

template <>
Result<LogInReply> decode(BytesView body) {
  return decode_as(body, "log_in_reply", read_log_in_reply);
}

}  // namespace coterie::wire
