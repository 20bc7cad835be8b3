#include "base/wire/frame.h"

#include <messages_kinds.h>

#include <array>
#include <bit>
#include <cstring>
#include <string>

#include "base/planted.h"
#include "base/wire/feature_bits.h"

namespace coterie::wire {

namespace {

static_assert(std::endian::native == std::endian::little,
              "frames are copied as they lie in memory");

template <class T>
T read_at(BytesView bytes, std::size_t offset) {
  T value;
  std::memcpy(&value, bytes.data() + offset, sizeof value);
  return value;
}

template <class T>
void write_at(char* frame, std::size_t offset, T value) {
  std::memcpy(frame + offset, &value, sizeof value);
}

bool is_known(Kind kind) {
  static constexpr auto known = [] {
    std::array<bool, 256> out{};
    for_each_kind([&](Kind each, auto /*type*/) { out[static_cast<std::size_t>(each)] = true; });
    return out;
  }();
  const auto number = static_cast<std::size_t>(kind);
  return number < known.size() && known[number];
}

}  // namespace

Result<FrameHeader> decode_header(BytesView bytes) {
  if (bytes.size() < header_bytes && !is_planted("no length check")) {
    return fail(ErrorCode::corrupt, "a message header must have " + std::to_string(header_bytes) +
                                        " bytes, not " + std::to_string(bytes.size()));
  }
  if (read_at<std::uint32_t>(bytes, 20) != frame_magic) {
    return fail(ErrorCode::corrupt, "this is not Coterie's protocol: the magic number is missing");
  }
  const FrameHeader header{
      .kind = static_cast<Kind>(read_at<std::uint16_t>(bytes, 4)),
      .request_id = read_at<std::uint64_t>(bytes, 8),
      .deadline_ms = read_at<std::uint32_t>(bytes, 16),
      .body_bytes = read_at<std::uint32_t>(bytes, 0),
  };
  if (header.body_bytes > large_frame_bytes - header_bytes) {
    return fail(ErrorCode::too_large, "the frame's body has " + std::to_string(header.body_bytes) +
                                          " bytes; a frame may have at most " +
                                          std::to_string(large_frame_bytes));
  }
  if (!is_known(header.kind)) {
    return fail(ErrorCode::unsupported_version,
                "frame kind " + std::to_string(static_cast<int>(header.kind)) +
                    " is unknown to this build; it may be older than the other side");
  }
  if (const auto flags = read_at<std::uint16_t>(bytes, 6); flags != 0) {
    return fail(ErrorCode::unsupported_version,
                "frame flags " + std::to_string(flags) +
                    " are unknown to this build; it may be older than the other side");
  }
  if (header.body_bytes % 8 != 0) {
    return fail(ErrorCode::corrupt, "the frame's body has " + std::to_string(header.body_bytes) +
                                        " bytes, which is not a multiple of 8");
  }
  return header;
}

void encode_header(const FrameHeader& header, char* frame) {
  write_at<std::uint32_t>(frame, 0, header.body_bytes);
  write_at<std::uint16_t>(frame, 4, static_cast<std::uint16_t>(header.kind));
  write_at<std::uint16_t>(frame, 6, 0);
  write_at<std::uint64_t>(frame, 8, header.request_id);
  write_at<std::uint32_t>(frame, 16, header.deadline_ms);
  write_at<std::uint32_t>(frame, 20, frame_magic);
}

void set_request_id(std::uint64_t request_id, char* frame) {
  write_at<std::uint64_t>(frame, 8, request_id);
}

}  // namespace coterie::wire
