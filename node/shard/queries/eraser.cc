#include "node/shard/queries/eraser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/wire/inspect.h"
#include "node/shard/queries/record_reads.h"

namespace coterie::queries {

Eraser::Eraser(Parts parts)
    : parts_(std::move(parts)), alarm_(parts_.timers, [this] { begin_pass(); }) {}

void Eraser::wake() {
  if (reads_ == 0 && parts_.indexes.has_suspects()) alarm_.start(pause_);
}

void Eraser::begin_pass() {
  has_settled_any_ = false;
  for (const auto& [id, index] : parts_.indexes.kept()) {
    if (index.watch != nullptr) due_[id] = index.watch->suspects.waiting();
  }
  go_on();
}

void Eraser::go_on() {
  auto& kept = parts_.indexes.kept();
  while (!due_.empty() && reads_ < limits::eraser_reads) {
    auto& [id, left] = *due_.begin();
    const auto index = kept.find(id);
    const bool has_more = left > 0 && index != kept.end() && index->second.watch != nullptr;
    auto record = has_more ? index->second.watch->suspects.next() : std::nullopt;
    if (!record) {
      due_.erase(due_.begin());
      continue;
    }
    --left;
    read(index->second, *std::move(record));
  }
  if (reads_ == 0) end_pass();
}

void Eraser::read(index::KeptIndex& index, Bytes record) {
  if (!begin_erasure(index, record, parts_.store)) {
    return end_erasure(index, record, std::nullopt, parts_.store, parts_.indexes.reader());
  }
  ++reads_;
  auto call = read_of(record, wire::inspect_function);
  auto take = [this, id = index.progress.id, watch = index.watch,
               key = std::move(record)](const Result<wire::ApplyReply>& reply) {
    --reads_;
    const auto kept = parts_.indexes.kept().find(id);
    // Ignore the reply if the index was dropped or rebuilt during the read.
    if (kept != parts_.indexes.kept().end() && kept->second.watch == watch) {
      std::optional<index::RecordReading> found;
      if (const auto result = record_in(reply)) {
        found = {.revision = reply->revision,
                 .value = result->is_present ? std::optional(result->value) : std::nullopt};
      }
      const std::size_t before = watch->suspects.size();
      end_erasure(kept->second, key, found, parts_.store, parts_.indexes.reader());
      has_settled_any_ = has_settled_any_ || watch->suspects.size() < before;
    }
    go_on();
  };
  parts_.requests->apply(std::move(call), lifeline_.guard(std::move(take)));
}

void Eraser::end_pass() {
  const bool is_stuck = !has_settled_any_ && parts_.indexes.has_suspects();
  pause_ = is_stuck ? std::min<Duration>(2 * pause_, limits::eraser_pause_most)
                    : Duration(limits::eraser_pause);
  for (auto& [id, index] : parts_.indexes.kept()) {
    const bool can_scrub = index.watch != nullptr && index.progress.phase == index::Phase::ready;
    if (can_scrub && std::exchange(index.watch->has_forgotten_suspects, false)) index.begin_scrub();
  }
  parts_.on_pass_end();
}

}  // namespace coterie::queries
