#include "client/core/exchange.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/codec.h"
#include "base/wire/empty_ranges.h"
#include "base/wire/feature_bits.h"
#include "base/wire/key_order.h"
#include "base/wire/merging.h"
#include "base/wire/precheck.h"
#include "client/core/write_attempts.h"

namespace coterie::client {
namespace {

/// The maximum safety margin that is subtracted from the deadline sent to a node. It leaves time
/// for the answer to reach the client before the call times out.
constexpr std::chrono::milliseconds answer_margin_most{100};

/// The fields of wire::Put that differ between its attempts.
struct PutAttempt {
  std::uint64_t not_after_ms = 0;
  std::uint64_t repeats_after_ms = 0;
  std::uint32_t age_ms = 0;  ///< not 0 if an earlier attempt is in doubt
};

/// Identifies a request to a linearizable bucket. If the client sends a change again, the nodes
/// recognize it by its id and do not execute it twice.
struct ChangeName {
  RequestId id;  ///< the client's id and the change's sequence number; zero for a read
  /// All of this client's changes up to and including this sequence number have finished. The
  /// client will not retry them.
  std::uint64_t answered_through = 0;
  /// The time since the request's first attempt; 0 if no earlier attempt can have been executed.
  std::uint32_t age_ms = 0;
  /// True if the previous attempt went to a node that did not answer. The owner that receives this
  /// retry must then coordinate the request itself, instead of forwarding it to the silent node.
  bool follows_silence = false;
  std::uint64_t not_after_ms = 0;  ///< as in wire::Apply
};

std::uint32_t wire_deadline_ms(Duration left) {
  const auto left_ms = std::chrono::duration_cast<std::chrono::milliseconds>(left);
  const auto margin = std::min(left_ms / 10, answer_margin_most);
  return static_cast<std::uint32_t>(std::max<std::int64_t>(1, (left_ms - margin).count()));
}

wire::Key wire_key(const Key& key, BucketId bucket) {
  return {.bucket = bucket, .partition_key = key.partition_key, .sort_key = key.sort_key};
}

wire::SortKeyRange bounds_of(const Range& range) {
  return wire::with_prefix({range.sort_key_from, range.sort_key_to}, range.sort_key_prefix);
}

bool is_shaped(const ScanOptions& options) {
  return options.descending || options.shape != RangeShape::records;
}

bool has_bounds(const Call::Request& request) {
  const auto* apply = std::get_if<ApplyCall>(&request);
  return apply != nullptr && std::ranges::any_of(apply->batch.steps, [](const Change& step) {
           return step.condition.kind == wire::Condition::bounds;
         });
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
      .next_sort_key = std::max(Bytes(reply->next_sort_key), call.range.sort_key_from),
      .is_weak = reply->weak};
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
  if (call.options.precheck == Precheck::absent) {
    step.condition = wire::Condition::absent;
  } else if (!write.context.is_empty()) {
    step.condition = wire::Condition::revision;
    step.revision =
        wire::revision_to_expect(ByteReader(write.context.bytes()).u64(), call.options.precheck);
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
  if (const auto* write = std::get_if<WriteCall>(&request)) {
    if (!batch->is_applied) {
      return fail(
          ErrorCode::condition_failed,
          write->options.precheck == Precheck::absent
              ? "nothing was written, because the record has a value already"
              : "the record has changed since the read that gave this context; read it again");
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
                  .count = reply->count,
                  .is_weak = reply->weak};
}

Result<Reply> read_scan(const ScanCall& scan, BytesView body, std::uint32_t partitions,
                        const SessionUse& session) {
  const auto reply = decode_in<wire::ScanReply>(session, body);
  if (!reply) return std::unexpected(reply.error());
  if (is_shaped(scan.options) && !reply->is_shaped) return lacks_shaped_scans();
  ScanPage page{
      .records = own_records(reply->entries), .count = reply->count, .is_weak = reply->weak};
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

wire::QueryValue wire_query_value(const QueryValue& value) {
  return {.type = value.type(), .text = value.text()};
}

wire::Find find_of(const FindCall& call, BucketId bucket, BytesView demand) {
  const Query& query = call.query;
  wire::Find find{.bucket = bucket,
                  .index = query.index,
                  .partition_key = query.partition_key,
                  .cursor = call.cursor.bytes,
                  .limit_records = call.options.page_records,
                  .r = call.options.r,
                  .descends = query.descending,
                  .shape = call.options.shape,
                  .session = demand};
  for (const QueryValue& value : query.equal) find.equal.push_back(wire_query_value(value));
  if (query.from) find.from = wire_query_value(*query.from);
  if (query.to) find.to = wire_query_value(*query.to);
  if (query.through) find.to = wire_query_value(*query.through);
  find.includes_to = query.through.has_value();
  if (query.prefix) find.prefix = wire_query_value(*query.prefix);
  return find;
}

/// Returns why the first and only page of a query is empty, if its bounds cannot match.
std::string warning_for(const FindCall& call, const ScanPage& page) {
  if (!page.records.empty() || page.count > 0 || !page.is_last || !call.cursor.bytes.empty())
    return {};
  return wire::why_no_match(find_of(call, {}, {}), [](std::size_t) { return wire::FieldSample(); });
}

std::string warning_for(const ScanCall& call, const ScanPage& page) {
  if (!page.records.empty() || page.count > 0) return {};
  return wire::why_no_sort_keys(call.range.sort_key_from, call.range.sort_key_to,
                                call.range.sort_key_prefix);
}

template <class PageCall>
void hand_over(PageCall& call, ScanPage page) {
  page.warning = warning_for(call, page);
  call.done(std::move(page));
}

Bytes encode_find(const FindCall& call, BucketId bucket, const wire::Envelope& envelope,
                  BytesView demand) {
  return wire::encode(find_of(call, bucket, demand), envelope);
}

/// Encodes a request for a linearizable bucket. A scan must name a partition key.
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

Bytes encode_request(const Call::Request& request, BucketId bucket, const wire::Envelope& envelope,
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
                const WriteName& name = call.named.taken.name;
                const bool runs_once =
                    call.write.is_change || call.options.precheck != Precheck::none;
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
                              .is_retry = call.named.is_retry || (runs_once && attempt.age_ms != 0),
                              .r = call.options.r,
                              .expires_ms = call.write.expires_ms,
                              .session = demand,
                              .stamp = name.stamp,
                              .lane = name.lane,
                              .repetition = name.repetition,
                              .is_stamp_rough = name.is_rough,
                              .age_ms = attempt.age_ms,
                              .precheck = call.options.precheck},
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

/// Returns 0 if no attempt of the call is in doubt.
std::uint32_t age_ms_of(const Call& call, Instant first_sent) {
  if (!call.is_in_doubt) return 0;
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(call.sent - first_sent).count();
  return static_cast<std::uint32_t>(std::max<std::int64_t>(age, 1));
}

Result<Reply> read_backup_page(BytesView body) {
  const auto reply = wire::decode<wire::ScanReply>(body);
  if (!reply) return std::unexpected(reply.error());
  return Bytes(reply->backup);
}

}  // namespace

Result<void> check_features(const Call& call, const Bucket& bucket, std::uint64_t features) {
  const Call::Request& request = call.request;
  if (std::holds_alternative<FindCall>(request) && (features & wire::indexes_feature) == 0) {
    return needs_newer_nodes("answer queries");
  }
  if (const auto* find = std::get_if<FindCall>(&request);
      find != nullptr && (features & wire::typed_indexes_feature) == 0) {
    if (find->query.through) return needs_newer_nodes("include the upper bound of a query");
    if (std::ranges::count(find->query.equal, QueryValue::null()) > 0)
      return needs_newer_nodes("find null");
  }
  if ((features & wire::sessions_feature) == 0 && has_floors(call) && !bucket.is_linearizable())
    return lacks_sessions();
  if ((features & wire::conditions_feature) == 0) {
    if (call.has_precheck() && !bucket.is_linearizable()) return needs_newer_nodes("run prechecks");
    if (has_bounds(request)) return needs_newer_nodes("check bounds");
  }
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

Bytes frame_of(Call& call, const Bucket& bucket, const Ring& ring, const Links& links,
               ChangeNumbers& changes) {
  const wire::Envelope envelope{.request_id = call.current.value,
                                .deadline_ms = wire_deadline_ms(call.deadline - call.sent)};
  const BytesView demand = bucket.is_linearizable() ? BytesView() : demand_of(call, bucket.id);
  if (call.removes_range()) {
    return encode_request(call.request, bucket.id, envelope, {removal_window(call, ring)}, demand);
  }
  const auto* scan = std::get_if<ScanCall>(&call.request);
  const bool is_plain = std::holds_alternative<FrameCall>(call.request) || call.is_query() ||
                        (scan != nullptr && scan->range.partition_key.empty());
  const auto window = [&] { return open_window(call, ring, links.latency(call.target)); };
  if (is_plain || !bucket.is_linearizable()) {
    return encode_request(
        call.request, bucket.id, envelope,
        {call.is_write() ? window() : 0, call.window.abandoned_ms(), age_ms_of(call, call.began)},
        demand);
  }
  const bool follows_silence = call.last_sent_error && call.last_sent_error->code == ErrorCode::io;
  if (!call.is_write()) {
    return encode_apply(call.request, bucket.id, {.id = {}, .follows_silence = follows_silence},
                        envelope);
  }
  if (call.change == 0) {
    call.change = changes.begin();
    call.first_sent = call.sent;
  }
  if (!call.is_in_doubt) call.first_try = call.current;
  return encode_apply(call.request, bucket.id,
                      {.id = changes.id(call.change),
                       .answered_through = changes.answered_through(call.change),
                       .age_ms = age_ms_of(call, call.first_sent),
                       .follows_silence = follows_silence,
                       .not_after_ms = window()},
                      envelope);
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
              [&](ScanCall& scan) { hand_over(scan, std::get<ScanPage>(std::move(reply))); },
              [&](FindCall& call) { hand_over(call, std::get<ScanPage>(std::move(reply))); },
              [&](ApplyCall& apply) { apply.done(std::get<Applied>(std::move(reply))); },
              [&](RemoveRangeCall& call) { call.done(std::get<RemovedRange>(std::move(reply))); },
              [&](auto& call) { call.done(std::get<Bytes>(std::move(reply))); }},
      request);
}

}  // namespace coterie::client
