#include "node/service/session_step.h"

#include <doctest/doctest.h>

#include <utility>

#include "base/session/limits.h"

namespace coterie::service::session_step_test {
namespace {

template <class Reply>
ErrorCode error_in_session(Reply reply) {
  session::Memory memory(limits::session_joined_bytes);
  const auto taken = SessionStep(&memory, {.bucket = 1}).take(Result<Reply>(std::move(reply)));
  REQUIRE_FALSE(taken);
  return taken.error().code;
}

}  // namespace

TEST_CASE("a session's write without a good receipt has an unknown outcome") {
  CHECK(error_in_session(wire::PutReply{}) == ErrorCode::unknown_outcome);
  CHECK(error_in_session(wire::PutReply{.receipt = "x"}) == ErrorCode::unknown_outcome);
  CHECK(error_in_session(wire::RemoveRangeReply{}) == ErrorCode::unknown_outcome);
}

TEST_CASE("a session's read without a receipt has met an older node") {
  CHECK(error_in_session(wire::GetReply{}) == ErrorCode::unsupported_version);
  CHECK(error_in_session(wire::ScanReply{}) == ErrorCode::unsupported_version);
}

}  // namespace coterie::service::session_step_test
