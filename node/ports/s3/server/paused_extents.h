#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "node/ports/s3/index/fields.h"
#include "node/ports/s3/index/records.h"

namespace coterie::s3 {

/// Each paused download may remember this many parts.
inline constexpr std::size_t own_paused_extents = 1024;
/// For each of its slots, a shard has room for this many further parts. That is about 350 KB.
inline constexpr std::size_t shared_paused_extents_a_slot = 16384;

/// Keeps a compact list of the parts that a paused download must still send. With this list, the
/// download can resume even if a client has replaced the object.
class PausedExtents {
 public:
  /// `room` counts the free places that the downloads of the shard share.
  explicit PausedExtents(std::size_t& room) : room_(room) {}
  PausedExtents(const PausedExtents&) = delete;
  PausedExtents& operator=(const PausedExtents&) = delete;
  ~PausedExtents() { room_ += borrowed_; }

  /// Drops the last extents if there is no room for them.
  void keep(Extents extents) {
    room_ += borrowed_;
    extents.resize(std::min(extents.size(), own_paused_extents + room_));
    borrowed_ = extents.size() - std::min(extents.size(), own_paused_extents);
    room_ -= borrowed_;
    packed_ = encoded(extents);
  }
  [[nodiscard]] bool is_empty() const { return packed_.empty(); }
  [[nodiscard]] Extents take() {
    room_ += std::exchange(borrowed_, 0);
    return decoded<Extents>(std::exchange(packed_, {})).value_or(Extents());
  }

 private:
  std::size_t& room_;
  std::size_t borrowed_ = 0;
  Bytes packed_;
};

}  // namespace coterie::s3
