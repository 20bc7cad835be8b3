#include "client/core/request_checks.h"

#include <chrono>
#include <string>
#include <variant>

#include "base/limits.h"
#include "base/limits/index_limits.h"
#include "base/limits/transaction_limits.h"
#include "base/wire/expiry.h"
#include "base/wire/merging.h"
#include "base/wire/precheck.h"

namespace coterie::client {
namespace {

/// `name` is the member of Query that holds the value.
Result<void> check_query_value(const std::string& name, const QueryValue& value) {
  if (value.type() == QueryValue::Type::number && value.text().empty()) {
    return fail(ErrorCode::invalid_argument,
                "the query's `" + name + "` is NaN or infinite; JSON has only finite numbers");
  }
  if (value.text().size() <= limits::query_value_bytes) return {};
  return fail(ErrorCode::too_large,
              "the query's `" + name + "` has " + std::to_string(value.text().size()) +
                  " bytes; the limit is " + std::to_string(limits::query_value_bytes));
}

Result<void> check_query_values(const Query& query) {
  if (query.equal.size() > limits::index_fields) {
    return fail(ErrorCode::invalid_argument, "the query has " + std::to_string(query.equal.size()) +
                                                 " equal values, but an index has at most " +
                                                 std::to_string(limits::index_fields) + " fields");
  }
  Result<void> fine;
  for (std::size_t i = 0; fine && i < query.equal.size(); ++i) {
    fine = check_query_value("equal[" + std::to_string(i) + "]", query.equal[i]);
  }
  if (fine && query.from) fine = check_query_value("from", *query.from);
  if (fine && query.to) fine = check_query_value("to", *query.to);
  if (fine && query.through) fine = check_query_value("through", *query.through);
  if (query.to && query.through) {
    return fail(ErrorCode::invalid_argument, "a query has one upper bound: `to` or `through`");
  }
  if (fine && query.prefix) fine = check_query_value("prefix", *query.prefix);
  return fine;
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
  for (const merging::Operation& operation : change->operations) {
    if (operation.verb != merging::Verb::expire_at) continue;
    if (auto fine = wire::check_expiry_unit(static_cast<std::uint64_t>(operation.number)); !fine)
      return fine;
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
  if (call.options.precheck != Precheck::none && call.options.replaces_in_doubt) {
    return fail(ErrorCode::invalid_argument,
                "a write with a precheck cannot be repeated, so it cannot have replaces_in_doubt; "
                "after unknown_outcome, read the record");
  }
  if (auto fine = validate(call.options.r); !fine) return fine;
  if (auto fine = wire::check_expiry_unit(write.expires_ms); !fine) return fine;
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

Result<void> validate(const FindCall& call) {
  if (auto fine = validate(call.options.r); !fine) return fine;
  const Query& query = call.query;
  if (query.index.empty() || query.index.size() > limits::index_name_bytes) {
    return fail(ErrorCode::invalid_argument,
                "the query needs the name of an index, which has 1 to " +
                    std::to_string(limits::index_name_bytes) + " characters");
  }
  if (query.partition_key.size() > limits::key_bytes) {
    return fail(ErrorCode::too_large, "the partition key of the query is longer than a key may be");
  }
  if (call.cursor.bytes.size() > limits::query_cursor_bytes) {
    return fail(ErrorCode::invalid_argument,
                "this is not the cursor of a query; pass the cursor of a page unchanged");
  }
  return check_query_values(query);
}

}  // namespace

Result<void> validate(const Call::Request& request) {
  if (is_goodbye(request)) return {};
  return std::visit(Visitor{[](const BackupCall&) { return Result<void>(); },
                            [](const FrameCall&) { return Result<void>(); },
                            [](const auto& call) { return validate(call); }},
                    request);
}

std::unexpected<Error> wrong_deadline() {
  const std::chrono::milliseconds most = limits::request_deadline_most;
  return fail(ErrorCode::invalid_argument,
              "a deadline must be between 1 and " + std::to_string(most.count()) + " ms");
}

Result<void> check_bucket(const Call::Request& request, const Bucket& bucket) {
  const auto* call = std::get_if<WriteCall>(&request);
  if (call == nullptr) return {};
  const wire::Put put{.id = {},
                      .key = {},
                      .context = call->write.context.bytes(),
                      .is_delete = call->write.is_delete,
                      .sloppy = call->options.sloppy,
                      .precheck = call->options.precheck};
  if (auto fine = wire::check_precheck(put, bucket.resolver); !fine) return fine;
  if (!call->write.is_change || bucket.is_merging()) return {};
  return fail(ErrorCode::invalid_argument,
              "the bucket \"" + bucket.name +
                  "\" does not merge; counters, sets and maps need one "
                  "from `cluster-admin bucket create NAME --resolver merge`");
}

}  // namespace coterie::client
