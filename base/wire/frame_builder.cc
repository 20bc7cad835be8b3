#include "base/wire/frame_builder.h"

#include <cstring>

#include "base/spare_buffers.h"

namespace coterie::wire {

Bytes seal_frame(Kind kind, const Envelope& envelope, BytesView built, BytesView bulk) {
  const std::size_t padding = (8 - bulk.size() % 8) % 8;
  const FrameHeader header{
      .kind = kind,
      .request_id = envelope.request_id,
      .deadline_ms = envelope.deadline_ms,
      .body_bytes = static_cast<std::uint32_t>(built.size() + bulk.size() + padding),
  };
  const std::size_t whole = header_bytes + header.body_bytes;
  Bytes frame = spare_buffer();
  frame.resize_and_overwrite(whole, [&](char* at, std::size_t) {
    // Zero the last 8 bytes first. Those that are not overwritten below are the padding.
    std::memset(at + whole - 8, 0, 8);
    encode_header(header, at);
    std::memcpy(at + header_bytes, built.data(), built.size());
    if (!bulk.empty()) std::memcpy(at + header_bytes + built.size(), bulk.data(), bulk.size());
    return whole;
  });
  return frame;
}

FrameBuilder::Workspace& FrameBuilder::Workspace::cleared() {
  thread_local Workspace space;
  space.vtables.clear();
  return space;
}

void FrameBuilder::Workspace::resize(std::size_t bytes, std::size_t used) {
  auto other = std::make_unique_for_overwrite<char[]>(bytes);
  std::memcpy(other.get() + bytes - used, end() - used, used);
  buffer = std::move(other);
  capacity = bytes;
}

}  // namespace coterie::wire
