#include <doctest/doctest.h>
#include <messages_kinds.h>

#include <algorithm>
#include <deque>
#include <type_traits>

#include "base/wire/messages_views.h"
#include "tests/unit/wire/samples.h"

namespace coterie::wire::views_test {
namespace {

/// Decodes the frame, points all views to copies, destroys the frame, and encodes the message.
template <class T>
Bytes encode_from_copies(Bytes frame, const FrameHeader& header) {
  auto message = decode<T>(BytesView(frame).substr(header_bytes));
  REQUIRE(message);
  std::deque<Bytes> copies;
  use_views(*message, [&copies](BytesView& view) { view = copies.emplace_back(view); });
  std::ranges::fill(frame, '?');
  const Envelope envelope{.request_id = header.request_id, .deadline_ms = header.deadline_ms};
  if constexpr (std::is_same_v<T, PushPull> || std::is_same_v<T, Relay>) {
    return encode(*message, header.kind, envelope);
  } else {
    return encode(*message, envelope);
  }
}

TEST_CASE("use_views() reaches every view of every message") {
  for (const SampleFrame& sample : sample_frames()) {
    CAPTURE(sample.name);
    const auto header = decode_header(sample.frame);
    REQUIRE(header);
    Bytes again;
    for_each_kind([&]<class T>(Kind kind, std::type_identity<T> /*type*/) {
      if (kind == header->kind) again = encode_from_copies<T>(sample.frame, *header);
    });
    CHECK(again == sample.frame);
  }
}

}  // namespace
}  // namespace coterie::wire::views_test
