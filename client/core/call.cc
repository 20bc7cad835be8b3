#include "client/core/call.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/wire/batch.h"

namespace coterie::client {
namespace {

constexpr std::uint8_t cursor_version = 1;
constexpr std::uint8_t ordered_cursor_version = 2;

std::size_t bytes_of_find(const FindCall& call) {
  const Query& query = call.query;
  std::size_t bytes = query.index.size() + query.partition_key.size() + call.cursor.bytes.size();
  for (const QueryValue& value : query.equal) bytes += value.text().size();
  for (const auto* bound : {&query.from, &query.to, &query.prefix}) {
    if (*bound) bytes += (*bound)->text().size();
  }
  return bytes;
}

Result<ScanPlace> decode_place(const Cursor& cursor) {
  ByteReader in(cursor.bytes);
  const std::uint8_t version = in.u8();
  ScanPlace place{.partition = PartitionId{in.u32()}, .cursor = {}};
  if (version == ordered_cursor_version) place.order = in.u64();
  place.cursor = Bytes(in.raw(in.left()));
  const bool is_good = in.ok() && (version == cursor_version || place.order != 0) &&
                       place.cursor.size() <= limits::cursor_bytes &&
                       place.partition.value < limits::partitions_most;
  if (!is_good)
    return fail(ErrorCode::invalid_argument,
                "this is not the cursor of a scan; pass the cursor of a page unchanged");
  return place;
}

}  // namespace

bool is_goodbye(const Call::Request& request) {
  const auto* apply = std::get_if<ApplyCall>(&request);
  return apply != nullptr && apply->is_goodbye;
}

const std::string& bucket_of(const Call::Request& request) {
  return std::visit(
      Visitor{[](const GetCall& get) -> const std::string& { return get.key.bucket; },
              [](const WriteCall& write) -> const std::string& { return write.write.key.bucket; },
              [](const ScanCall& scan) -> const std::string& { return scan.range.bucket; },
              [](const RemoveRangeCall& call) -> const std::string& { return call.range.bucket; },
              [](const FindCall& call) -> const std::string& { return call.query.bucket; },
              [](const BackupCall& call) -> const std::string& { return call.request.bucket; },
              [](const FrameCall& call) -> const std::string& { return call.bucket; },
              [](const ApplyCall& apply) -> const std::string& { return apply.batch.bucket; }},
      request);
}

void note_ring(Call& call, const Epoch& epoch, BucketId bucket) {
  call.epoch = epoch.number();
  call.bucket_id = bucket;
  if (!call.is_bound()) return;
  call.configuration = epoch.configuration(partition_of(call.request, epoch, bucket));
}

bool keeps_coordinator(const Call& call, const Epoch& epoch) {
  if (epoch.number() == call.epoch) return true;
  const Bucket* bucket = epoch.bucket(bucket_of(call.request));
  if (bucket == nullptr || bucket->id != call.bucket_id ||
      epoch.number().lineage != call.epoch.lineage) {
    return false;
  }
  const PartitionId partition = partition_of(call.request, epoch, bucket->id);
  if (epoch.configuration(partition) == call.configuration) return true;
  // The first writes of a change may fail, because the new owners are still starting.
  return epoch.number().number == call.epoch.number + 1 && epoch.stage(partition) == Stage::open &&
         epoch.owns(call.target.node, partition);
}

bool asks_owner(const Call& call, const Epoch& epoch) {
  const auto* bucket = epoch.bucket(bucket_of(call.request));
  return bucket != nullptr &&
         epoch.owns(call.target.node, partition_of(call.request, epoch, bucket->id));
}

PartitionId partition_of(const Call::Request& request, const Epoch& epoch, BucketId bucket) {
  const auto of = [&](const Bytes& partition_key) {
    return epoch.partition(epoch.token(bucket, partition_key));
  };
  return std::visit(
      Visitor{[&](const GetCall& get) { return of(get.key.partition_key); },
              [&](const WriteCall& write) { return of(write.write.key.partition_key); },
              [&](const ScanCall& scan) {
                return scan.range.partition_key.empty() ? scan.partition
                                                        : of(scan.range.partition_key);
              },
              [&](const BackupCall& call) {
                const Bytes& key = call.request.partition_key;
                return key.empty() ? call.request.partition : of(key);
              },
              [&](const RemoveRangeCall& call) { return of(call.range.partition_key); },
              [&](const FindCall& call) {
                const Bytes& key = call.query.partition_key;
                const PartitionId any{static_cast<std::uint32_t>(call.spread % epoch.partitions())};
                return key.empty() ? any : of(key);
              },
              [](const FrameCall& call) { return call.partition; },
              [&](const ApplyCall& apply) { return of(apply.batch.partition_key); }},
      request);
}

std::size_t bytes_of(const Call::Request& request) {
  return std::visit(
      Visitor{
          [](const GetCall& get) { return get.key.partition_key.size() + get.key.sort_key.size(); },
          [](const WriteCall& write) {
            return write.write.key.partition_key.size() + write.write.key.sort_key.size() +
                   write.write.value.size() + write.write.context.bytes().size();
          },
          [](const ScanCall& scan) { return scan.range.partition_key.size(); },
          [](const RemoveRangeCall& call) { return call.range.partition_key.size(); },
          [](const FindCall& call) { return bytes_of_find(call); },
          [](const BackupCall& call) { return call.request.arguments.size(); },
          [](const FrameCall& call) { return call.frame.size(); },
          [](const ApplyCall& apply) {
            std::size_t bytes = apply.batch.partition_key.size();
            for (const Bytes& key : apply.partition_keys) bytes += key.size();
            for (const Change& step : apply.batch.steps) {
              bytes += step.sort_key.size() + step.value.size() + step.condition.expected.size();
            }
            return bytes;
          }},
      request);
}

ApplyCall transaction_call(Transaction transaction, const ApplyOptions& options,
                           Callback<Applied> done) {
  ApplyCall call{.batch = {.bucket = std::move(transaction.bucket)},
                 .options = options,
                 .done = std::move(done)};
  Bytes& home = call.batch.partition_key;
  // The home remembers the answer, so the user must be allowed to write there.
  bool writes_home = false;
  for (auto& [key, change] : transaction.steps) {
    const bool writes = change.action != wire::Action::read;
    const bool is_better = writes == writes_home ? wire::is_better_home(key, home) : writes;
    if (call.batch.steps.empty() || is_better) home = key;
    writes_home = writes_home || writes;
    call.partition_keys.push_back(std::move(key));
    call.batch.steps.push_back(std::move(change));
  }
  const bool is_one_key =
      std::ranges::count(call.partition_keys, home) == std::ssize(call.partition_keys);
  if (is_one_key && call.batch.steps.size() <= limits::batch_steps) call.partition_keys.clear();
  return call;
}

void fail_with(Call::Request request, Error error) {
  std::visit([&](auto& call) { call.done(std::unexpected(std::move(error))); }, request);
}

Cursor encode_place(const ScanPlace& place) {
  Cursor cursor;
  ByteWriter out(cursor.bytes);
  out.u8(place.order == 0 ? cursor_version : ordered_cursor_version);
  out.u32(place.partition.value);
  if (place.order != 0) out.u64(place.order);
  out.raw(place.cursor);
  return cursor;
}

Result<void> continue_at(ScanCall& scan, const Cursor& cursor) {
  if (scan.range.partition) scan.partition = *scan.range.partition;
  if (cursor.bytes.empty()) return {};
  auto place = decode_place(cursor);
  if (!place) return std::unexpected(place.error());
  if (scan.range.partition && place->partition != scan.partition) {
    return fail(ErrorCode::invalid_argument, "the cursor belongs to a scan of another partition");
  }
  scan.partition = place->partition;
  scan.cursor = std::move(place->cursor);
  scan.cursor_order = place->order;
  return {};
}

Write resolve_siblings(Key key, GetResult& read, const Resolver& resolver) {
  const auto [first, last] = std::ranges::minmax_element(read.siblings, {}, &Sibling::expires_ms);
  const std::uint64_t expires_ms = first->expires_ms == 0 ? 0 : last->expires_ms;
  auto merged = resolver(read.siblings);
  read.siblings.clear();
  if (!merged) return Write::remove(std::move(key), read.context);
  read.siblings.push_back({.value = *merged, .expires_ms = expires_ms});
  Write back = Write::put(std::move(key), std::move(*merged), read.context);
  back.expires_ms = expires_ms;
  return back;
}

}  // namespace coterie::client
