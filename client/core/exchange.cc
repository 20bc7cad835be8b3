#include "client/core/exchange.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/transaction_limits.h"
#include "base/wire/feature_bits.h"
#include "base/wire/key_order.h"
#include "base/wire/merging.h"
#include "client/core/find_request.h"

namespace coterie::client {
namespace {

constexpr std::uint8_t cursor_version = 1;
constexpr std::uint8_t ordered_cursor_version = 2;

template <class... F>
struct Visitor : F... {
  using F::operator()...;
};
template <class... F>
Visitor(F...) -> Visitor<F...>;

wire::Key wire_key(const Key& key, BucketId bucket) {
  return {.bucket = bucket, .partition_key = key.partition_key, .sort_key = key.sort_key};
}

Result<void> validate(const Key& key) {
  if (key.partition_key.empty()) return fail(ErrorCode::invalid_argument, "the key is empty");
  const std::size_t size = key.partition_key.size() + key.sort_key.size();
  if (size <= limits::key_bytes) return {};
  return fail(ErrorCode::too_large, "the key has " + std::to_string(size) + " bytes; at most " +
                                        std::to_string(limits::key_bytes) +
                                        " are allowed, and in a linearizable bucket " +
                                        std::to_string(limits::register_key_bytes) +
                                        " for the partition key");
}

Result<void> validate(Quorum quorum) {
  const std::uint8_t count = quorum.count;
  if (count <= limits::copies_most || !quorum.is_number()) return {};
  return fail(ErrorCode::invalid_argument,
              "R and W must be 1 to " + std::to_string(limits::copies_most) +
                  ", or Quorum::quorum, all, local or each, not " + std::to_string(count));
}

Result<void> validate(const GetCall& get) {
  if (auto fine = validate(get.options.r); !fine) return fine;
  if (get.options.at_least.version().size() > limits::context_bytes) {
    return fail(ErrorCode::too_large, "`at_least` is too long; pass a context unchanged");
  }
  return validate(get.key);
}

Result<void> validate_change(const WriteCall& call) {
  const auto change = merging::decode_change(call.write.value);
  if (!change) return std::unexpected(change.error());
  if (change->operations.empty()) {
    return fail(ErrorCode::invalid_argument, "a change needs at least one operation");
  }
  if (call.options.replaces_in_doubt && !merging::is_repeatable(*change)) {
    return fail(ErrorCode::invalid_argument,
                "replaces_in_doubt does not work for a change that writes a counter, a member or a "
                "field, or has a condition");
  }
  return {};
}

Result<void> validate(const WriteCall& call) {
  if (auto fine = validate(call.options.w); !fine) return fine;
  const Write& write = call.write;
  if (write.value.size() > limits::value_bytes_most) {
    return fail(ErrorCode::too_large, "the value has " + std::to_string(write.value.size()) +
                                          " bytes; the usual limit is " +
                                          std::to_string(limits::value_bytes_default) +
                                          ", and no setting allows more than " +
                                          std::to_string(limits::value_bytes_most));
  }
  if (write.context.bytes().size() > limits::context_bytes) {
    return fail(ErrorCode::too_large,
                "the context is too long; pass the context of a get unchanged");
  }
  if (write.is_delete && !write.value.empty()) {
    return fail(ErrorCode::invalid_argument, "a delete must have no value");
  }
  if (auto fine = validate(call.options.r); !fine) return fine;
  if (auto fine = validate(write.key); !fine || !write.is_change) return fine;
  return validate_change(call);
}

Result<void> validate(const Range& range) {
  for (const auto* sort_key : {&range.sort_key_from, &range.sort_key_to, &range.sort_key_prefix}) {
    if (range.partition_key.empty() && !sort_key->empty()) {
      return fail(ErrorCode::invalid_argument,
                  "sort keys limit a scan only together with a partition key");
    }
    if (range.partition_key.size() + sort_key->size() > limits::key_bytes) {
      return fail(ErrorCode::too_large, "the keys of the range are longer than a key may be");
    }
  }
  return {};
}

Result<void> validate(const ScanCall& scan) {
  if (auto fine = validate(scan.options.r); !fine) return fine;
  if (scan.options.descending && scan.range.partition_key.empty()) {
    return fail(ErrorCode::invalid_argument, "a descending scan needs a partition key");
  }
  return validate(scan.range);
}

Result<void> validate(const RemoveRangeCall& call) {
  if (auto fine = validate(call.options.r); !fine) return fine;
  if (auto fine = validate(call.options.w); !fine) return fine;
  if (call.range.partition_key.empty()) {
    return fail(ErrorCode::invalid_argument, "the key is empty; the delete of a range needs one");
  }
  return validate(call.range);
}

Result<void> validate(const FindCall& call) {
  if (auto fine = validate(call.options.r); !fine) return fine;
  return check_find(call);
}

wire::SortKeyRange bounds_of(const Range& range) {
  return wire::with_prefix({range.sort_key_from, range.sort_key_to}, range.sort_key_prefix);
}

bool is_shaped(const ScanOptions& options) {
  return options.descending || options.shape != RangeShape::records;
}

std::unexpected<Error> needs_newer_nodes(const std::string& what) {
  return fail(ErrorCode::unsupported_version,
              "a node runs an older release, which cannot " + what + "; upgrade all nodes");
}

std::unexpected<Error> lacks_shaped_scans() {
  return needs_newer_nodes("scan in descending order, or return only keys or a count");
}

std::unexpected<Error> lacks_sessions() {
  return needs_newer_nodes("serve a session, or a get with `at_least`");
}

std::unexpected<Error> answers_another_request() {
  return fail(ErrorCode::corrupt, "the node sent an answer to another kind of request");
}

/// Decodes a reply, and hands its receipt to the call's session.
template <class Message>
Result<Message> decode_in(const SessionUse& session, BytesView body) {
  auto reply = wire::decode<Message>(body);
  if (auto noted = reply ? session.note(reply->receipt) : Result<void>(); !noted) {
    return std::unexpected(noted.error());
  }
  return reply;
}

Bytes encode_scan(const ScanCall& scan, BucketId bucket, const wire::Envelope& envelope,
                  BytesView demand) {
  const wire::SortKeyRange bounds = bounds_of(scan.range);
  return wire::encode(wire::Scan{.bucket = bucket,
                                 .partition = scan.partition,
                                 .partition_key = scan.range.partition_key,
                                 .sort_key_from = bounds.from,
                                 .sort_key_to = bounds.to,
                                 .cursor = scan.cursor,
                                 .limit_records = scan.options.page_records,
                                 .r = scan.options.r,
                                 .descends = scan.options.descending,
                                 .shape = scan.options.shape,
                                 .session = demand},
                      envelope);
}

/// In a linearizable bucket, the cursor replaces the bound at which the scan begins.
Bytes encode_range_read(const ScanCall& scan) {
  wire::SortKeyRange bounds = bounds_of(scan.range);
  if (!scan.cursor.empty()) (scan.options.descending ? bounds.to : bounds.from) = scan.cursor;
  return wire::encode(wire::RangeRead{.from = bounds.from,
                                      .to = bounds.to,
                                      .records = scan.options.page_records,
                                      .descends = scan.options.descending,
                                      .shape = scan.options.shape});
}

Bytes encode_removal(const RemoveRangeCall& call, BucketId bucket, const wire::Envelope& envelope,
                     std::uint64_t not_after_ms, BytesView demand) {
  const wire::SortKeyRange bounds = bounds_of(call.range);
  return wire::encode(wire::RemoveRange{.bucket = bucket,
                                        .partition_key = call.range.partition_key,
                                        .sort_key_from = bounds.from,
                                        .sort_key_to = bounds.to,
                                        .r = call.options.r,
                                        .w = call.options.w,
                                        .durability = call.options.durability,
                                        .sloppy = call.options.sloppy,
                                        .not_after_ms = not_after_ms,
                                        .is_raw = call.options.raw,
                                        .session = demand},
                      envelope);
}

Result<Reply> read_removal(const RemoveRangeCall& call, BytesView body, const SessionUse& session) {
  const auto reply = decode_in<wire::RemoveRangeReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  // The caller continues at `next_sort_key`, so that key must not be lower than the range's start.
  return RemovedRange{
      .removed = reply->removed,
      .is_done = !reply->has_more,
      .next_sort_key = std::max(Bytes(reply->next_sort_key), call.range.sort_key_from)};
}

Result<void> validate(const ApplyCall& call) {
  const Batch& batch = call.batch;
  const bool is_spread = !call.partition_keys.empty();
  const std::size_t most = is_spread ? limits::transaction_keys : limits::batch_steps;
  if (batch.steps.empty() || batch.steps.size() > most) {
    return fail(ErrorCode::invalid_argument,
                (is_spread ? "a transaction has 1 to " : "a batch has 1 to ") +
                    std::to_string(most) + " steps");
  }
  if (batch.after_revision && !only_reads(batch)) {
    return fail(ErrorCode::invalid_argument, "only a batch that reads can wait for a revision");
  }
  for (std::size_t i = 0; i < batch.steps.size(); ++i) {
    const Change& step = batch.steps[i];
    if (step.time_to_live < std::chrono::milliseconds(0)) {
      return fail(ErrorCode::invalid_argument, "a time to live cannot be negative");
    }
    const Key key{.bucket = {},
                  .partition_key = is_spread ? call.partition_keys[i] : batch.partition_key,
                  .sort_key = step.sort_key};
    if (auto fine = validate(key); !fine) return fine;
  }
  return {};
}

wire::Step wire_step(const Change& step) {
  return {.sort_key = step.sort_key,
          .condition = step.condition.kind,
          .revision = step.condition.at,
          .expected = step.condition.expected,
          .action = step.action,
          .value = step.value,
          .amount = step.action == wire::Action::put ? 0 : step.amount,  // there it is an expiry
          .time_to_live_ms = static_cast<std::uint64_t>(step.time_to_live.count())};
}

/// In a linearizable bucket, a context is the revision at which the record was last written.
Context context_of(std::uint64_t revision) {
  Bytes bytes;
  ByteWriter(bytes).u64(revision);
  return Context::from_bytes(std::move(bytes));
}

wire::Step wire_step(const WriteCall& call) {
  const Write& write = call.write;
  wire::Step step{.sort_key = write.key.sort_key,
                  .action = write.is_delete ? wire::Action::remove : wire::Action::put,
                  .value = write.value};
  if (!write.is_delete) {
    step.amount = static_cast<std::int64_t>(std::min<std::uint64_t>(write.expires_ms, INT64_MAX));
    step.time_to_live_ms =
        static_cast<std::uint64_t>(std::max<std::int64_t>(call.options.time_to_live.count(), 0));
  }
  if (!write.context.is_empty()) {
    step.condition = wire::Condition::revision;
    step.revision = ByteReader(write.context.bytes()).u64();
  }
  return step;
}

Result<Reply> read_range(const ScanCall& scan, BytesView result) {
  const auto range = wire::decode_range_reply(result);
  if (!range) return std::unexpected(range.error());
  ScanPage page{.records = {}, .next = {}, .is_last = !range->has_more, .count = range->count};
  for (const auto& [sort_key, record] : range->records) {
    page.records.push_back(
        {.partition_key = scan.range.partition_key,
         .sort_key = Bytes(sort_key),
         .context = context_of(record.revision),
         .siblings = {{.value = Bytes(record.value), .expires_ms = record.expires_ms}}});
  }
  if (page.is_last) return page;
  Bytes next = range->next;
  if (next.empty()) {
    if (range->records.empty())
      return fail(ErrorCode::corrupt, "a node sent a page without a cursor");
    // A range includes its start, but not its end. The successor of a key is key + '\0'.
    next = range->records.back().sort_key;
    if (!scan.options.descending) next += '\0';
  }
  page.is_last = next.empty();  // No sort key is lower than the empty one.
  if (!page.is_last) page.next = encode_place({.partition = scan.partition, .cursor = next});
  return page;
}

Result<Reply> read_applied(const Call::Request& request, BytesView body) {
  const auto reply = wire::decode<wire::ApplyReply>(body);
  if (!reply) return std::unexpected(reply.error());
  if (const auto* scan = std::get_if<ScanCall>(&request)) return read_range(*scan, reply->result);
  if (std::holds_alternative<BackupCall>(request)) return Bytes(reply->result);
  if (is_goodbye(request)) return Applied{};
  const auto batch = wire::decode_batch_reply(reply->result);
  if (!batch) return std::unexpected(batch.error());
  if (batch->results.empty()) return fail(ErrorCode::corrupt, "the answer names no record");
  const wire::StepResult& first = batch->results.front();
  if (std::holds_alternative<GetCall>(request)) {
    GetResult out{.context = context_of(first.revision), .revision = first.revision};
    if (first.is_present) {
      out.siblings.push_back({.value = Bytes(first.value), .expires_ms = first.expires_ms});
    }
    return out;
  }
  if (std::holds_alternative<WriteCall>(request)) {
    if (!batch->is_applied) {
      return fail(ErrorCode::condition_failed,
                  "the record has changed since the read that gave this context; read it again");
    }
    return PutResult{.context = context_of(first.revision),
                     .siblings = static_cast<std::uint16_t>(first.is_present ? 1 : 0),
                     .revision = reply->revision};
  }
  Applied out{
      .is_applied = batch->is_applied, .failed = batch->failed, .revision = reply->revision};
  for (const auto& result : batch->results) {
    out.records.push_back({.is_present = result.is_present,
                           .revision = result.revision,
                           .expires_ms = result.expires_ms,
                           .value = Bytes(result.value)});
  }
  return out;
}

Sibling own(const wire::SiblingView& view) {
  return {.value = Bytes(view.value),
          .timestamp = view.timestamp,
          .expires_ms = view.expires_ms,
          .type = view.type};
}

std::vector<Sibling> own(const wire::SiblingViews& views) {
  std::vector<Sibling> out;
  out.reserve(views.size());
  for (const auto& view : views) out.push_back(own(view));
  return out;
}

Context own(BytesView context) {
  return Context::from_bytes(Bytes(context));
}

Result<Reply> read_get(const GetCall& get, BytesView body, const SessionUse& session) {
  const auto reply = decode_in<wire::GetReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  if (!get.options.at_least.version().empty() && reply->receipt.empty()) return lacks_sessions();
  return GetResult{.context = own(reply->context),
                   .siblings = own(reply->siblings),
                   .is_weak = reply->weak,
                   .stand_ins = reply->stand_ins};
}

Result<Reply> read_put(const Write& write, BytesView body, const SessionUse& session) {
  const auto reply = decode_in<wire::PutReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  PutResult out{.context = own(reply->context),
                .siblings = reply->siblings,
                .is_weak = reply->weak,
                .stand_ins = reply->stand_ins};
  if (!write.is_change) return out;
  out.context = Context::of_change(Bytes(reply->version));
  const auto outcomes = merging::decode_outcomes(reply->outcomes);
  if (!outcomes || outcomes->size() != merging::decode_change(write.value)->operations.size()) {
    return fail(ErrorCode::corrupt, "the outcomes do not fit the change");
  }
  for (const auto& [failure, number, value] : *outcomes) {
    out.outcomes.push_back({.number = number, .failure = failure});
    if (value) out.outcomes.back().value = own(*value);
  }
  return out;
}

std::vector<ScanRecord> own_records(const std::vector<wire::ScanEntry>& entries) {
  std::vector<ScanRecord> out;
  out.reserve(entries.size());
  for (const auto& entry : entries) {
    out.push_back({.partition_key = Bytes(entry.partition_key),
                   .sort_key = Bytes(entry.sort_key),
                   .context = own(entry.context),
                   .siblings = own(entry.siblings)});
  }
  return out;
}

Result<Reply> read_found(wire::Kind kind, BytesView body, const SessionUse& session) {
  if (kind != wire::Kind::find_reply) return answers_another_request();
  const auto reply = decode_in<wire::FindReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  return ScanPage{.records = own_records(reply->entries),
                  .next = {Bytes(reply->cursor)},
                  .is_last = reply->cursor.empty(),
                  .count = reply->count};
}

Result<Reply> read_scan(const ScanCall& scan, BytesView body, std::uint32_t partitions,
                        const SessionUse& session) {
  const auto reply = decode_in<wire::ScanReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  if (is_shaped(scan.options) && !reply->is_shaped) return lacks_shaped_scans();
  ScanPage page{.records = own_records(reply->entries), .count = reply->count};
  const bool is_one_partition = !scan.range.partition_key.empty() || scan.range.partition;
  ScanPlace next{.partition = scan.partition, .cursor = Bytes(reply->cursor), .order = scan.order};
  if (reply->cursor.empty()) {
    ++next.partition.value;
    page.is_last = is_one_partition || next.partition.value >= partitions;
  }
  if (!page.is_last) page.next = encode_place(next);
  return page;
}

Bytes encode_backup(const BackupRequest& request, wire::Apply apply,
                    const wire::Envelope& envelope) {
  if (request.partition_key.empty()) {
    return wire::encode(wire::Scan{.bucket = apply.key.bucket,
                                   .partition = request.partition,
                                   .sloppy = Sloppy::no,
                                   .backup = request.arguments},
                        envelope);
  }
  apply.key.partition_key = request.partition_key;
  apply.function = request.is_restore ? "restore" : "backup";
  apply.arguments = request.arguments;
  return wire::encode(apply, envelope);
}

Bytes in_envelope(Bytes frame, const wire::Envelope& envelope) {
  wire::FrameHeader header = *wire::decode_header(frame);
  header.request_id = envelope.request_id;
  header.deadline_ms = envelope.deadline_ms;
  wire::encode_header(header, frame.data());
  return frame;
}

Result<Reply> read_backup_page(BytesView body) {
  const auto reply = wire::decode<wire::ScanReply>(body);
  if (!reply) return std::unexpected(reply.error());
  return Bytes(reply->backup);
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

Result<void> validate(const Call::Request& request) {
  if (is_goodbye(request)) return {};
  return std::visit(Visitor{[](const GetCall& get) { return validate(get); },
                            [](const WriteCall& write) { return validate(write); },
                            [](const ScanCall& scan) { return validate(scan); },
                            [](const RemoveRangeCall& call) { return validate(call); },
                            [](const FindCall& call) { return validate(call); },
                            [](const BackupCall&) { return Result<void>(); },
                            [](const FrameCall&) { return Result<void>(); },
                            [](const ApplyCall& apply) { return validate(apply); }},
                    request);
}

Result<void> check_bucket(const Call::Request& request, const Bucket& bucket) {
  const auto* call = std::get_if<WriteCall>(&request);
  if (call == nullptr || !call->write.is_change || bucket.is_merging()) return {};
  return fail(ErrorCode::invalid_argument,
              "the bucket \"" + bucket.name +
                  "\" does not merge; counters, sets and maps need one "
                  "from `cluster-admin bucket create NAME --resolver merge`");
}

Result<void> check_features(const Call& call, const Bucket& bucket, std::uint64_t features) {
  const Call::Request& request = call.request;
  if (std::holds_alternative<FindCall>(request) && (features & wire::indexes_feature) == 0) {
    return needs_newer_nodes("answer queries");
  }
  if ((features & wire::sessions_feature) == 0 && has_floors(call) && !bucket.is_linearizable())
    return lacks_sessions();
  if ((features & wire::ranges_feature) != 0) return {};
  if (std::holds_alternative<RemoveRangeCall>(request)) return needs_newer_nodes("delete a range");
  const auto* scan = std::get_if<ScanCall>(&request);
  if (scan != nullptr && is_shaped(scan->options)) return lacks_shaped_scans();
  return {};
}

Result<void> bind_scan(Call::Request& request, const Epoch& epoch, const Bucket& bucket) {
  auto* scan = std::get_if<ScanCall>(&request);
  if (scan == nullptr || !scan->range.partition_key.empty()) return {};
  scan->order = wire::key_order(epoch, bucket.id);
  if (scan->cursor_order == 0 || scan->cursor_order == scan->order) return {};
  return std::unexpected(wire::cursor_of_another_order());
}

Bytes encode(const Call::Request& request, BucketId bucket, const wire::Envelope& envelope,
             const PutAttempt& attempt, BytesView demand) {
  return std::visit(
      Visitor{[&](const GetCall& get) {
                return wire::encode(wire::Get{.key = wire_key(get.key, bucket),
                                              .r = get.options.r,
                                              .sloppy = get.options.sloppy,
                                              .session = demand,
                                              .at_least = get.options.at_least.version()},
                                    envelope);
              },
              [&](const WriteCall& call) {
                const auto time_to_live =
                    std::max<std::int64_t>(call.options.time_to_live.count(), 0);
                return wire::encode(
                    wire::Put{.id = call.id,
                              .key = wire_key(call.write.key, bucket),
                              .context = call.write.context.bytes(),
                              .value = call.write.value,
                              .is_delete = call.write.is_delete,
                              .w = call.options.w,
                              .durability = call.options.durability,
                              .time_to_live_ms = static_cast<std::uint64_t>(time_to_live),
                              .sloppy = call.options.sloppy,
                              .not_after_ms = attempt.not_after_ms,
                              .repeats_after_ms = attempt.repeats_after_ms,
                              .is_change = call.write.is_change,
                              .is_retry = call.write.is_change && attempt.is_retry,
                              .r = call.options.r,
                              .expires_ms = call.write.expires_ms,
                              .session = demand},
                    envelope);
              },
              [&](const ScanCall& scan) { return encode_scan(scan, bucket, envelope, demand); },
              [&](const RemoveRangeCall& call) {
                return encode_removal(call, bucket, envelope, attempt.not_after_ms, demand);
              },
              [&](const FindCall& call) { return encode_find(call, bucket, envelope, demand); },
              [&](const FrameCall& call) { return in_envelope(call.frame, envelope); },
              [&](const auto&) { return encode_apply(request, bucket, {}, envelope); }},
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

Bytes encode_apply(const Call::Request& request, BucketId bucket, const ChangeName& name,
                   const wire::Envelope& envelope) {
  wire::Batch batch;
  std::vector<BytesView> keys;  // without any, a Transact is encoded like its batch
  wire::Apply apply{.id = name.id,
                    .key = {.bucket = bucket, .partition_key = {}, .sort_key = {}},
                    .function = "batch",
                    .answered_through = name.answered_through,
                    .age_ms = name.age_ms,
                    .forwarded = name.follows_silence,
                    .not_after_ms = name.not_after_ms};
  if (const auto* backup = std::get_if<BackupCall>(&request)) {
    return encode_backup(backup->request, apply, envelope);
  }
  if (const auto* scan = std::get_if<ScanCall>(&request)) {
    apply.key.partition_key = scan->range.partition_key;
    apply.function = "range";
    const Bytes range = encode_range_read(*scan);
    apply.arguments = range;
    return wire::encode(apply, envelope);
  }
  if (const auto* get = std::get_if<GetCall>(&request)) {
    apply.key.partition_key = get->key.partition_key;
    batch.steps.push_back({.sort_key = get->key.sort_key});
  } else if (const auto* write = std::get_if<WriteCall>(&request)) {
    apply.key.partition_key = write->write.key.partition_key;
    batch.steps.push_back(wire_step(*write));
  } else {
    const Batch& wanted = std::get<ApplyCall>(request).batch;
    apply.key.partition_key = wanted.partition_key;
    if (is_goodbye(request)) {
      apply.function = "goodbye";
      return wire::encode(apply, envelope);
    }
    if (wanted.after_revision) apply.until_revision = *wanted.after_revision + 1;
    for (const Change& step : wanted.steps) batch.steps.push_back(wire_step(step));
    const auto& named = std::get<ApplyCall>(request).partition_keys;
    keys.assign(named.begin(), named.end());
  }
  if (!keys.empty()) apply.function = wire::transact_function;
  const Bytes arguments = wire::encode(wire::Transact{std::move(keys), std::move(batch)});
  apply.arguments = arguments;
  return wire::encode(apply, envelope);
}

Result<Reply> read_reply(const Call::Request& request, wire::Kind kind, BytesView body,
                         std::uint32_t partitions, const SessionUse& session) {
  if (std::holds_alternative<FrameCall>(request)) return Bytes(body);
  if (std::holds_alternative<FindCall>(request)) return read_found(kind, body, session);
  if (kind == wire::Kind::get_reply && std::holds_alternative<GetCall>(request)) {
    return read_get(std::get<GetCall>(request), body, session);
  }
  if (kind == wire::Kind::put_reply && std::holds_alternative<WriteCall>(request)) {
    return read_put(std::get<WriteCall>(request).write, body, session);
  }
  if (const auto* scan = std::get_if<ScanCall>(&request);
      kind == wire::Kind::scan_reply && scan != nullptr) {
    return read_scan(*scan, body, partitions, session);
  }
  if (kind == wire::Kind::scan_reply && std::holds_alternative<BackupCall>(request)) {
    return read_backup_page(body);
  }
  const auto* removal = std::get_if<RemoveRangeCall>(&request);
  if (kind == wire::Kind::remove_range_reply && removal != nullptr) {
    return read_removal(*removal, body, session);
  }
  if (kind == wire::Kind::apply_reply && removal == nullptr) return read_applied(request, body);
  return answers_another_request();
}

void note_other_site(Reply& reply, const std::string& site) {
  if (site.empty()) return;
  std::visit(
      [&site](auto& result) {
        if constexpr (requires { result.other_site; }) result.other_site = site;
      },
      reply);
}

void succeed(Call::Request request, Reply reply) {
  std::visit(
      Visitor{[&](GetCall& get) { get.done(std::get<GetResult>(std::move(reply))); },
              [&](WriteCall& write) { write.done(std::get<PutResult>(std::move(reply))); },
              [&](ScanCall& scan) { scan.done(std::get<ScanPage>(std::move(reply))); },
              [&](FindCall& call) { call.done(std::get<ScanPage>(std::move(reply))); },
              [&](ApplyCall& apply) { apply.done(std::get<Applied>(std::move(reply))); },
              [&](RemoveRangeCall& call) { call.done(std::get<RemovedRange>(std::move(reply))); },
              [&](auto& call) { call.done(std::get<Bytes>(std::move(reply))); }},
      request);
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

Result<ScanPlace> decode_place(const Cursor& cursor) {
  if (cursor.bytes.empty()) return ScanPlace{};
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
