#include "node/ports/rest/records.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/wire/batch.h"
#include "base/wire/precheck.h"
#include "node/ports/rest/formats/texts.h"
#include "node/service/record_writes.h"
#include "node/service/session_step.h"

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
  const bool wants_absent = write.precheck == wire::Precheck::absent;
  if (const auto revision = revision_in(write.context.value_or("")); revision && !wants_absent) {
    step.condition = wire::Condition::revision;
    step.revision = wire::revision_to_expect(*revision, write.precheck);
  } else if (wants_absent || write.context) {
    // The empty context has seen no value, so the write must not replace one either.
    step.condition = wire::Condition::absent;
  }
  return step;
}

wire::Put put_of(const Records& records, const RecordRequest& request) {
  const Quorums& quorums = records.quorums;
  return {.id = {},
          .key = {records.bucket.id, request.key, request.sort_key},
          .context = request.context ? BytesView(*request.context) : BytesView(),
          .value = request.value,
          .is_delete = request.kind == RequestKind::remove,
          .w = quorums.w,
          .durability = quorums.durability,
          .time_to_live_ms = request.ttl_ms,
          .sloppy = quorums.sloppy,
          .is_change = request.kind == RequestKind::change,
          // A weaker write must not weaken its precheck.
          .r = request.precheck == wire::Precheck::none ? records.quorum_before_write() : quorums.r,
          .expires_ms = request.expires_ms,
          .precheck = request.precheck};
}

}  // namespace

Result<void> Records::check(const RecordRequest& request) const {
  if (request.kind == RequestKind::change && bucket.is_linearizable()) {
    return invalid(
        "to write a value, use PUT; in a linearizable bucket, add to a number with a step of "
        "POST /v1/buckets/" +
        bucket.name + "/transaction. Operations need a bucket that merges");
  }
  if (request.kind == RequestKind::change && !bucket.is_merging()) {
    return invalid(
        "to write a value, use PUT; operations need a bucket that merges: cluster-admin bucket "
        "create NAME --resolver merge");
  }
  if (request.condition != wire::Condition::none && !bucket.is_linearizable()) {
    const std::string other =
        bucket.is_merging() ? ""
                            : "; this bucket has the weaker precheck=absent and precheck=unchanged";
    return invalid(
        "conditions need a linearizable bucket: cluster-admin bucket create NAME --kind "
        "linearizable" +
        other);
  }
  if (bucket.is_linearizable() && request.context && !request.context->empty() &&
      !revision_in(*request.context)) {
    return fail(ErrorCode::wrong_context, "the context belongs to another bucket");
  }
  if (request.precheck == wire::Precheck::none) return {};
  if (request.condition != wire::Condition::none) {
    return invalid("give only one of precheck, If-Match and If-None-Match");
  }
  return wire::check_precheck(put_of(*this, request), bucket.resolver);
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
  const service::SessionStep step(session, scope_of(key, sort_key));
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

void Records::write(const RecordRequest& request, Then then) const {
  if (bucket.is_linearizable())
    return apply_step(*this, request.key, step_of(request), std::move(then));
  auto take = [done = std::move(then)](const Result<wire::PutReply>& reply) mutable {
    if (!reply) return done(std::unexpected(reply.error()));
    done(RecordState{.context = reply->context,
                     .siblings = reply->siblings,
                     .outcomes = reply->outcomes,
                     .is_weak = reply->weak,
                     .stand_ins = reply->stand_ins,
                     .version = reply->version});
  };
  const wire::Put put = put_of(*this, request);
  const service::RecordWrites writes{client, bucket, lifeline, session};
  if (request.context) return writes.with_context(put, std::move(take));
  writes.without_context(put, std::move(take));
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
