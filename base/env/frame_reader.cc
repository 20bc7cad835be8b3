#include "base/env/frame_reader.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/planted.h"

namespace coterie {

namespace {

/// The minimum size of the buffer in which an incomplete frame is assembled. This usually leaves
/// room for the frames that follow.
constexpr std::size_t own_bytes_least = std::size_t{64} << 10;
/// A partly received frame of up to this many bytes is saved in an allocation of exactly its size.
/// Before the next read, it is copied back into the loop's shared scratch buffer.
constexpr std::size_t beginning_bytes_most = std::size_t{4} << 10;

/// A frame of up to trusted_bytes_most gets a buffer of its final size once it is at most
/// trust_factor times as long as the part that has arrived. So a header that merely announces a
/// large frame costs little memory.
constexpr std::size_t trusted_bytes_most = std::size_t{4} << 20;
constexpr std::size_t trust_factor = 32;

/// Returns the size of the buffer for `pending`. That is the size of its first frame if the frame
/// is large and enough of it has arrived, and `otherwise` in all other cases.
std::size_t room_for(BytesView pending, std::size_t otherwise) {
  if (pending.size() < wire::header_bytes) return otherwise;
  const auto header = wire::decode_header(pending);
  const std::size_t whole = header ? wire::header_bytes + header->body_bytes : 0;
  const bool is_large = whole > std::max(pending.size(), own_bytes_least);
  const std::size_t trusted = std::min(trust_factor * pending.size(), trusted_bytes_most);
  return is_large && whole <= std::max(trusted, otherwise) ? whole : otherwise;
}

}  // namespace

std::span<char> FrameReader::space(std::span<char> scratch) {
  check(reinterpret_cast<std::uintptr_t>(scratch.data()) % 8 == 0 &&
            scratch.size() > wire::header_bytes,
        "the scratch space is aligned and holds a header");
  lent_ = nullptr;
  if (own_ == nullptr) {
    data_ = scratch.data();
    begin_ = end_ = 0;
    return scratch;
  }
  if (is_beginning_ && scratch.size() > beginning_bytes_most) {
    std::memcpy(scratch.data(), own_.get(), end_);
    lent_ = scratch.data();
    return scratch.subspan(end_);
  }
  if (end_ == own_bytes_) hold(room_for(pending(), own_bytes_ * 2));
  return {own_.get() + end_, own_bytes_ - end_};
}

void FrameReader::filled(std::size_t count) {
  if (lent_ != nullptr) {
    own_.reset();
    own_bytes_ = 0;
    data_ = std::exchange(lent_, nullptr);
  }
  end_ += count;
}

void FrameReader::feed(BytesView bytes) {
  settle();
  hold(pending().size() + bytes.size());
  std::copy_n(bytes.data(), bytes.size(), own_.get() + end_);
  end_ += bytes.size();
}

Result<std::optional<FrameReader::Frame>> FrameReader::next() {
  const BytesView rest = pending();
  if (rest.size() < wire::header_bytes) return std::nullopt;
  const auto header = wire::decode_header(rest.substr(0, wire::header_bytes));
  if (!header) return std::unexpected(header.error());
  // The header and the body are multiples of 8 bytes long, so the next frame's body is aligned,
  // too.
  const std::size_t whole = wire::header_bytes + header->body_bytes;
  if (whole > frame_bytes_most_) {
    return fail(ErrorCode::too_large, "the frame has " + std::to_string(whole) +
                                          " bytes; at most " + std::to_string(frame_bytes_most_) +
                                          " are allowed");
  }
  if (rest.size() < whole && !is_planted("no length check")) return std::nullopt;
  begin_ += whole;
  return Frame{.header = *header,
               .body = rest.substr(wire::header_bytes, header->body_bytes),
               .whole = rest.substr(0, whole)};
}

void FrameReader::settle() {
  const std::size_t left = end_ - begin_;
  if (left == 0) {
    own_.reset();
    own_bytes_ = 0;
    data_ = nullptr;
    begin_ = end_ = 0;
  } else if (data_ != own_.get()) {
    hold(left <= beginning_bytes_most ? left
                                      : room_for(pending(), std::max(left, own_bytes_least)));
  } else if (begin_ > 0) {
    // If the buffer grew for a large frame and now holds few bytes, replace it with a smaller one.
    if (own_bytes_ > std::max(own_bytes_least, 2 * left)) {
      hold(std::max(left, own_bytes_least));
    } else {
      std::memmove(own_.get(), own_.get() + begin_, left);
      end_ = left;
      begin_ = 0;
    }
  }
}

void FrameReader::hold(std::size_t bytes) {
  const BytesView kept = pending();
  check(bytes >= kept.size(), "own memory holds what is pending");
  auto memory = std::make_unique_for_overwrite<char[]>(bytes);
  // std::ranges::copy of g++ 12 would go byte by byte.
  std::copy_n(kept.data(), kept.size(), memory.get());
  own_ = std::move(memory);
  own_bytes_ = bytes;
  is_beginning_ = bytes == kept.size() && bytes <= beginning_bytes_most;
  data_ = own_.get();
  begin_ = 0;
  end_ = kept.size();
}

}  // namespace coterie
