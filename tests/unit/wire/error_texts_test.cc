#include "base/wire/error_texts.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/wire/peer_errors.h"

namespace coterie::wire {
namespace {

struct ReleasedError {
  ErrorReason reason;
  ErrorCode code;
  std::string words;
};

/// Release 0.3 sends and recognizes exactly these words.
std::vector<ReleasedError> released_errors() {
  return {
      {ErrorReason::bucket_full, ErrorCode::refused, "the bucket is full: "},
      {ErrorReason::needs_linearizable, ErrorCode::invalid_argument, "the bucket is eventual"},
      {ErrorReason::exceeds_round, ErrorCode::too_large, "the request is too large for one round"},
      {ErrorReason::lacks_listing, ErrorCode::too_large, "the script needs the keys that match "},
      {ErrorReason::other_cluster, ErrorCode::refused, "this node belongs to another cluster"},
      {ErrorReason::other_cluster_name, ErrorCode::refused, "gossip message of another cluster"},
      {ErrorReason::other_gossip_key, ErrorCode::refused,
       "gossip message under another secret; give all nodes the same"}};
}

Error after_sending(const Error& error) {
  return decode_peer_error(encode_peer_error(error, {}).substr(header_bytes));
}

TEST_CASE("old nodes find the words that they know, and are understood by them") {
  for (const ReleasedError& old : released_errors()) {
    CAPTURE(old.words);
    const Error made = error_with(old.reason);
    CHECK(made.code == old.code);
    CHECK(made.message == old.words);
    CHECK(made.reason == old.reason);
    const Error heard = after_sending({.code = old.code, .message = old.words + "a*"});
    REQUIRE(heard.reason == old.reason);
    CHECK(details_of(heard) == "a*");
    CHECK(reason_in_text(ErrorCode::unknown_outcome, old.words) == ErrorReason::none);
    CHECK(reason_in_text(old.code, "no key " + old.words) == ErrorReason::none);
  }
}

TEST_CASE("a reason arrives whatever the message says, also one of a later release") {
  for (int number = 1; number <= 255; ++number) {
    const auto reason = static_cast<ErrorReason>(number);
    const Error sent{
        .code = ErrorCode::refused, .message = "the bucket is full: ", .reason = reason};
    CHECK(after_sending(sent).reason == reason);
  }
}

TEST_CASE("a write in doubt does not count as refused by a full bucket") {
  Error error = error_with(ErrorReason::bucket_full);
  CHECK(is_bucket_full(error));
  error.code = ErrorCode::unknown_outcome;
  CHECK_FALSE(is_bucket_full(error));
}

}  // namespace
}  // namespace coterie::wire
