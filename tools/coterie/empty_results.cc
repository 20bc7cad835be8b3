// Tells the user why `export` or `find` cannot find anything.

#include <limits>
#include <optional>
#include <string>

#include "base/wire/empty_ranges.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Asks for one text and one number in a field, behind the query's equal values. An index refuses
/// that if the field has a type, or if it finds only equal values.
wire::FieldSample sample_of(const Arguments& arguments, client::Client& client, std::size_t field) {
  client::Query query{.bucket = arguments.bucket,
                      .index = arguments.query.index,
                      .equal = arguments.query.equal,
                      .prefix = "",
                      .partition_key = arguments.key};
  query.equal.resize(field, "");
  const client::FindOptions one{
      .r = arguments.r, .page_records = 1, .shape = client::RangeShape::keys};
  const auto texts = client.find(query, {}, one);
  query.prefix.reset();
  query.from = std::numeric_limits<double>::lowest();
  const auto numbers = texts ? client.find(query, {}, one) : texts;
  if (!numbers) return {};
  return {.has_texts = !texts->records.empty(), .has_others = !numbers->records.empty()};
}

}  // namespace

void warn_of_empty_range(const Arguments& arguments) {
  const std::string why =
      wire::why_no_sort_keys(arguments.sort_key, arguments.sort_key_to, arguments.sort_key_prefix);
  if (!why.empty()) tell("warning: " + why);
}

void explain_no_match(const Arguments& arguments, client::Client& client) {
  const auto view_of = [](const std::optional<client::QueryValue>& value) {
    return value ? std::optional(wire::QueryValue{value->type(), value->text()}) : std::nullopt;
  };
  const client::Query& query = arguments.query;
  wire::Find find;
  for (const auto& value : query.equal) find.equal.push_back({value.type(), value.text()});
  find.from = view_of(query.from);
  find.includes_to = query.through.has_value();
  find.to = view_of(find.includes_to ? query.through : query.to);
  find.prefix = view_of(query.prefix);
  const std::string why = wire::why_no_match(
      find, [&](std::size_t field) { return sample_of(arguments, client, field); });
  if (!why.empty()) tell("warning: " + why);
}

}  // namespace coterie::tool
