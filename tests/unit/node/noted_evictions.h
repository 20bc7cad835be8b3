#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "node/service/evictions.h"

namespace coterie::service {

/// Evicts nothing, and counts the bytes of the writes that have not ended.
struct NotedEvictions final : Evictions {
  void note(const registers::RecordUse& /*use*/) override {}
  void note_get(const Bucket& /*bucket*/, BytesView /*key*/) override {}
  void note_put(const Bucket& /*bucket*/, BytesView /*key*/, const wire::Put& /*put*/) override {}
  bool begin(const Write& write) override {
    held_bytes += write.bytes;
    return !is_behind;
  }
  void delay(const Write& /*write*/, Instant to, std::move_only_function<void()> resume) override {
    until = to;
    waiting = std::move(resume);
  }
  void announce(const Write& write) override { held_bytes += write.bytes; }
  void end(const Write& write) override { held_bytes -= write.bytes; }
  void listen(Listener /*listener*/) override {}
  [[nodiscard]] std::uint64_t evicted() const override { return 0; }
  [[nodiscard]] std::uint64_t leftover_bytes() const override { return 0; }

  bool is_behind = false;
  std::size_t held_bytes = 0;
  Instant until;
  std::move_only_function<void()> waiting;
};

}  // namespace coterie::service
