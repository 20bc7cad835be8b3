#include "node/shard/copies/copy_answers.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "node/replica/read.h"
#include "node/shard/copies/key_bucket.h"
#include "storage/records/key.h"

namespace coterie {

Result<CopyPage> read_page(const CopyScan& read) {
  const std::size_t most = page_records(read.limit_records);
  CopyPage out;
  std::size_t bytes = 0;
  std::optional<Error> bad;
  Bytes bad_key;
  std::optional<Bytes> next = Bytes(read.from);
  const auto visit = [&](BytesView key, BytesView value) {
    // Skip the B-tree pages of a register: there may be millions, and no scan needs them.
    if (const Bucket* bucket = bucket_of(read.epoch, key);
        !read.has_pages && bucket != nullptr && bucket->is_linearizable()) {
      if (const auto parts = decode_key(key); parts && !parts->sort_key.empty()) {
        next = range_of(parts->token, parts->bucket, parts->partition_key).to;
        return false;
      }
    }
    const bool is_full =
        out.entries.size() >= most ||
        (!out.entries.empty() && bytes + key.size() + value.size() > limits::scan_page_bytes);
    if (is_full) {
      out.is_truncated = true;
      return false;
    }
    if (auto digest = replica::read_digest(key, value); !digest) {
      bad = digest.error();
      bad_key = key;
      return false;
    }
    bytes += key.size() + value.size();
    out.entries.push_back({.key = Bytes(key), .record = Bytes(value)});
    return true;
  };
  while (next) {
    const Bytes begin = *std::exchange(next, std::nullopt);
    if (auto scanned = read.scan(begin, read.to, visit); !scanned) {
      return std::unexpected(scanned.error());
    }
  }
  if (bad) return read.on_damage(bad_key, *bad);
  return out;
}

Result<coordinator::LocalRead> to_coordinator(Result<CopyRead> answer,
                                              std::optional<Durability> durability,
                                              coordinator::Tag tag, DurableGate& gate) {
  if (!answer) return std::unexpected(std::move(answer.error()));
  const RestsOn& rests = answer->rests;
  return coordinator::LocalRead{.digest = answer->digest,
                                .record = std::move(answer->record),
                                .generation = rests.generation,
                                .purged = rests.purged,
                                .is_durable = gate.durable_or_vote(
                                    rests.position, durability.value_or(rests.durability), tag)};
}

Result<coordinator::LocalScan> to_coordinator(Result<CopyPage> answer, coordinator::Tag tag,
                                              DurableGate& gate) {
  if (!answer) return std::unexpected(std::move(answer.error()));
  const RestsOn& rests = answer->rests;
  return coordinator::LocalScan{
      .entries = std::move(answer->entries),
      .is_truncated = answer->is_truncated,
      .generation = rests.generation,
      .purged = rests.purged,
      .is_durable = gate.durable_or_vote(rests.position, rests.durability, tag),
      .reach = std::move(answer->reach),
      .lacks_dead = answer->lacks_dead,
      .dead_hash = answer->dead_hash};
}

replica::MintRequest mint_request(const coordinator::LocalPut& put, std::uint64_t minted_before,
                                  Timestamp forgotten) {
  WriteName name = WriteName::of(put.put);
  // A session's write must beat all that the session has seen, whatever the clocks say.
  name.is_rough |= !put.put.session.empty();
  return {.id = put.put.id,
          .context = put.put.context,
          .value = put.put.value,
          .is_delete = put.put.is_delete,
          .expires_ms = put.expires_ms,
          .resolver = put.resolver,
          .now = put.now,
          .minted_before = minted_before,
          .is_restore = put.is_restore,
          .not_after_ms = put.put.not_after_ms,
          .repeats_after_ms = put.put.repeats_after_ms,
          .is_change = put.put.is_change,
          .time_to_live_ms = put.put.time_to_live_ms,
          .default_time_to_live_ms = put.default_time_to_live_ms,
          .key_expires_ms = put.put.expires_ms == 0 ? 0 : put.expires_ms,
          .trusted_until = put.trusted_until,
          .name = name,
          .must_not_run = put.must_not_run,
          .forgotten = forgotten,
          .precheck = put.put.precheck};
}

Result<void> check_backlog(const Store& store) {
  if (store.backlog() != Backlog::replicas_wait) return {};
  return std::unexpected(
      Error{.code = ErrorCode::overloaded,
            .message = "the disk of this node is too slow for the writes; try again later",
            .retry_after_ms = 100});
}

Durability acknowledged_when(wire::Durability durability) {
  return durability == wire::Durability::interval ? Durability::interval : Durability::commit;
}

std::size_t page_records(std::uint32_t limit_records) {
  if (limit_records == 0) return limits::scan_page_records;
  return std::min<std::size_t>(limit_records, limits::scan_page_records);
}

}  // namespace coterie
