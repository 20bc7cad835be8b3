#include "client/core/find_request.h"

#include <optional>
#include <string>

#include "base/index_limits.h"
#include "base/limits.h"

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
  if (fine && query.prefix) fine = check_query_value("prefix", *query.prefix);
  return fine;
}

wire::QueryValue wire_query_value(const QueryValue& value) {
  return {.type = value.type(), .text = value.text()};
}

}  // namespace

Result<void> check_find(const FindCall& call) {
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

std::size_t bytes_of_find(const FindCall& call) {
  const Query& query = call.query;
  std::size_t bytes = query.index.size() + query.partition_key.size() + call.cursor.bytes.size();
  for (const QueryValue& value : query.equal) bytes += value.text().size();
  for (const auto* bound : {&query.from, &query.to, &query.prefix}) {
    if (*bound) bytes += (*bound)->text().size();
  }
  return bytes;
}

Bytes encode_find(const FindCall& call, BucketId bucket, const wire::Envelope& envelope,
                  BytesView demand) {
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
  if (query.prefix) find.prefix = wire_query_value(*query.prefix);
  return wire::encode(find, envelope);
}

}  // namespace coterie::client
