#include "node/ports/rest/records.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/wire/batch.h"
#include "base/wire/merging.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/session_step.h"

namespace coterie::rest {
namespace {

using RequestKind = RecordRequest::Kind;

void apply_step(const Records& records, BytesView key, const wire::Step& step, Records::Then then) {
  const bool reads = step.action == wire::Action::read;
  auto take = [reads, done = std::move(then)](const Result<wire::ApplyReply>& reply) mutable {
    if (!reply) return done(std::unexpected(reply.error()));
    const auto batch = wire::decode_batch_reply(reply->result);
    if (!batch || batch->results.empty()) return done(bad_reply(!reads));
    if (!batch->is_applied) {
      return done(fail(ErrorCode::condition_failed,
                       "the record is not as the request expects; read it again"));
    }
    const wire::StepResult& found = batch->results.front();
    const Bytes context = context_of(found.revision);
    const wire::SiblingView value{
        .value = found.value, .timestamp = {}, .expires_ms = found.expires_ms};
    const std::uint16_t count = found.is_present ? 1 : 0;
    done(RecordState{.context = context,
                     .values = {&value, count},
                     .siblings = count,
                     .revision = found.revision});
  };
  records.client.apply({.bucket = records.bucket.id,
                        .partition_key = Bytes(key),
                        .function = "batch",
                        .arguments = wire::encode(wire::Batch{{step}}),
                        .only_reads = reads,
                        .is_plain_read = reads},
                       records.lifeline.guard(std::move(take)));
}

wire::Step step_of(const RecordRequest& write) {
  wire::Step step{
      .sort_key = write.sort_key,
      .condition = write.condition,
      .revision = write.revision,
      .expected = {},
      .action = write.kind == RequestKind::put ? wire::Action::put : wire::Action::remove,
      .value = write.value,
      .amount = static_cast<std::int64_t>(std::min<std::uint64_t>(write.expires_ms, INT64_MAX)),
      .time_to_live_ms = write.ttl_ms};
  if (const auto revision = revision_in(write.context.value_or(""))) {
    step.condition = wire::Condition::revision;
    step.revision = *revision;
  } else if (write.context) {
    // The empty context has seen no value, so the write must not replace one.
    step.condition = wire::Condition::absent;
  }
  return step;
}

void send_put(const Records& records, const RecordRequest& write, Records::Then then,
              bool has_read = false) {
  const SessionStep step(records.session, records.scope_of(write.key, write.sort_key));
  auto take = [step, done = std::move(then)](const Result<wire::PutReply>& reply) mutable {
    if (auto taken = step.take(reply); !taken) return done(std::unexpected(taken.error()));
    done(RecordState{.context = reply->context,
                     .siblings = reply->siblings,
                     .outcomes = reply->outcomes,
                     .is_weak = reply->weak,
                     .stand_ins = reply->stand_ins,
                     .version = reply->version});
  };
  const auto put = has_read ? &service::LocalClient::put_after_read : &service::LocalClient::put;
  (records.client.*put)(
      {.id = {},
       .key = {records.bucket.id, write.key, write.sort_key},
       .context = write.context ? BytesView(*write.context) : BytesView(),
       .value = write.value,
       .is_delete = write.kind == RequestKind::remove,
       .w = records.quorums.w,
       .durability = records.quorums.durability,
       .time_to_live_ms = write.ttl_ms,
       .sloppy = records.quorums.sloppy,
       .is_change = write.kind == RequestKind::change,
       .r = records.bucket.is_merging() ? records.quorum_before_write() : wire::Quorum{},
       .expires_ms = write.expires_ms,
       .session = step.demand()},
      records.lifeline.guard(std::move(take)));
}

/// Reads the record, and replaces the values that it has.
void replace_values(const Records& records, RecordRequest request, Records::Then then) {
  Records reading = records;
  reading.quorums.r = records.quorum_before_write();
  const Bytes key = request.key;
  const Bytes sort_key = request.sort_key;
  reading.read(key, sort_key,
               [records, write = std::move(request),
                done = std::move(then)](const Result<RecordState>& read) mutable {
                 if (!read || (write.kind == RequestKind::remove && read->values.empty()))
                   return done(read);
                 write.context = Bytes(read->context);
                 send_put(records, write, std::move(done), true);
               });
}

}  // namespace

Result<void> Records::check(const RecordRequest& request) const {
  if (request.kind == RequestKind::change && !bucket.is_merging()) {
    return invalid(
        "to write a value, use PUT; operations need a bucket that merges: cluster-admin bucket "
        "create NAME --resolver merge");
  }
  if (request.condition != wire::Condition::none && !bucket.is_linearizable()) {
    return invalid(
        "conditions need a linearizable bucket: cluster-admin bucket create NAME --kind "
        "linearizable");
  }
  if (bucket.is_linearizable() && request.context && !request.context->empty() &&
      !revision_in(*request.context)) {
    return fail(ErrorCode::wrong_context, "the context belongs to another bucket");
  }
  return {};
}

wire::Quorum Records::quorum_before_write() const {
  const auto [r, w, sloppy, durability] = quorums;
  if (r != wire::Quorum{}) return r;
  const bool is_less = w.count == wire::Quorum::local || w.count < bucket.r;
  return is_less ? w : r;
}

void Records::read(BytesView key, BytesView sort_key, Then then, BytesView at_least) const {
  if (bucket.is_linearizable())
    return apply_step(*this, key, {.sort_key = sort_key}, std::move(then));
  const SessionStep step(session, scope_of(key, sort_key));
  auto take = [step, has_floor = !at_least.empty(),
               done = std::move(then)](const Result<wire::GetReply>& reply) mutable {
    if (auto taken = step.take(reply); !taken) return done(std::unexpected(taken.error()));
    if (has_floor && reply->receipt.empty())
      return done(std::unexpected(session::decode_receipt({}).error()));
    done(RecordState{.context = reply->context,
                     .values = {reply->siblings.data(), reply->siblings.size()},
                     .is_weak = reply->weak,
                     .stand_ins = reply->stand_ins});
  };
  client.get({.key = {bucket.id, key, sort_key},
              .r = quorums.r,
              .sloppy = quorums.sloppy,
              .session = step.demand(),
              .at_least = at_least},
             lifeline.guard(std::move(take)));
}

void Records::write(RecordRequest request, Then then) const {
  if (bucket.is_linearizable())
    return apply_step(*this, request.key, step_of(request), std::move(then));
  const bool removes = request.kind == RequestKind::remove;
  if (bucket.is_merging() && removes && !request.context) {
    // A plain delete removes only what its context covers.
    request.kind = RequestKind::change;
    request.value = merging::encode({.operations = {{.verb = merging::Verb::remove_key}}});
  }
  // The coordinator of a merging bucket reads by itself, and with `lww` a later value wins anyway.
  const bool replaces_by_itself =
      bucket.is_merging() || (bucket.resolver == Resolver::lww && !removes);
  if (request.context || replaces_by_itself) return send_put(*this, request, std::move(then));
  replace_values(*this, std::move(request), std::move(then));
}

Bytes context_of(std::uint64_t revision) {
  Bytes out;
  ByteWriter(out).u64(revision);
  return out;
}

std::optional<std::uint64_t> revision_in(BytesView context) {
  if (context.size() != sizeof(std::uint64_t)) return std::nullopt;
  return ByteReader(context).u64();
}

std::unexpected<Error> bad_reply(bool may_have_written) {
  return fail(may_have_written ? ErrorCode::unknown_outcome : ErrorCode::unavailable,
              "the owner of the key sent a malformed answer");
}

}  // namespace coterie::rest
