#include "node/ports/rest/formats/queries.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/codec.h"
#include "base/limits/index_limits.h"
#include "base/text/base64.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/formats/json.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

std::string too_many_values(std::size_t count) {
  return "has " + std::to_string(count) + " values, but an index has at most " +
         std::to_string(limits::index_fields) + " fields";
}

/// Unlike Fields::find(), this also returns a null. A null that counted as a missing field would
/// widen the query.
const Json* field_or_null(const Json& body, Fields& fields, std::string_view name) {
  (void)fields.find(name);  // marks the field as known
  const auto found = std::ranges::find(body.items, name, &Json::name);
  return found == body.items.end() ? nullptr : &*found;
}

QueryValues::Value typed_value(const Json& json, Fields& fields, std::string_view name) {
  if (json.kind == Json::Kind::boolean) return {wire::TermType::truth, json.text};
  if (json.kind == Json::Kind::integer || json.kind == Json::Kind::fraction) {
    return {wire::TermType::number, json.text};
  }
  if (auto text = bytes_in(json)) return {wire::TermType::text, *std::move(text)};
  const char* given = json.kind == Json::Kind::array ? "a list" : "another object";
  if (json.kind == Json::Kind::null) given = "null";
  fields.complain(name, std::string("must be a string, a number, true, false, or ") +
                            R"({"base64": "..."} with valid Base64, but it is )" + given);
  return {};
}

std::vector<QueryValues::Value> equal_values(const Json& list, Fields& fields) {
  std::vector<QueryValues::Value> out;
  if (list.kind != Json::Kind::array) {
    fields.complain("equal", "must be a list of values");
  } else if (list.items.size() > limits::index_fields) {
    fields.complain("equal", too_many_values(list.items.size()));
  } else {
    for (const Json& item : list.items) {
      const std::string name = "equal[" + std::to_string(out.size()) + ']';
      out.push_back(item.kind == Json::Kind::null ? QueryValues::Value{wire::TermType::null}
                                                  : typed_value(item, fields, name));
    }
  }
  return out;
}

/// Sets the upper bound. `bound` returns the value with a name, if the query has it.
template <class Bound>
Result<void> set_upper_bound(QueryValues& out, const Bound& bound) {
  out.to = bound("to");
  auto through = bound("through");
  if (!through) return {};
  if (out.to) return invalid("a query has one upper bound: to or through");
  out.to = std::move(through);
  out.includes_to = true;
  return {};
}

}  // namespace

Result<QueryValues> values_in_url(const http::Pairs& query, const Parameters& asked) {
  if (asked.values.size() > limits::index_fields) {
    return invalid("the parameter value " + too_many_values(asked.values.size()));
  }
  const auto bound = [&query](std::string_view name,
                              const Bytes& text) -> std::optional<QueryValues::Value> {
    if (http::find_value(query, name) == nullptr) return std::nullopt;
    return QueryValues::Value{wire::TermType::word, text};
  };
  QueryValues out;
  for (const Bytes& text : asked.values) {
    out.equal.push_back(asked.means_null && text == "null"
                            ? QueryValues::Value{wire::TermType::null}
                            : QueryValues::Value{wire::TermType::word, text});
  }
  if (asked.means_null && std::ranges::count(asked.values, "null") == 0) {
    return invalid("the parameter null needs value=null beside it");
  }
  out.from = bound("from", asked.from);
  const auto upper = [&](std::string_view name) {
    return bound(name, name == "to" ? asked.to : asked.through);
  };
  if (auto fine = set_upper_bound(out, upper); !fine) return std::unexpected(fine.error());
  out.prefix = bound("prefix", asked.prefix);
  return out;
}

Result<QueryValues> values_in_body(BytesView body) {
  const auto json = parse_json(body, TooDeep::drop);
  if (!json) return std::unexpected(json.error());
  Fields fields(*json, "");
  const auto bound = [&](std::string_view name) -> std::optional<QueryValues::Value> {
    const Json* value = field_or_null(*json, fields, name);
    if (value == nullptr) return std::nullopt;
    return typed_value(*value, fields, name);
  };
  QueryValues out;
  if (const Json* list = field_or_null(*json, fields, "equal")) {
    out.equal = equal_values(*list, fields);
  }
  out.from = bound("from");
  if (auto fine = set_upper_bound(out, bound); !fine) return std::unexpected(fine.error());
  out.prefix = bound("prefix");
  return fields.finish(std::move(out));
}

wire::Find find_of(BucketId bucket, const QueryValues& values, const Parameters& asked) {
  wire::Find out{.bucket = bucket,
                 .index = asked.index,
                 .partition_key = asked.key,
                 .cursor = asked.cursor,
                 .limit_records = asked.limit,
                 .r = asked.quorums.r,
                 .descends = asked.descends,
                 .shape = asked.shape,
                 .includes_to = values.includes_to};
  for (const QueryValues::Value& value : values.equal)
    out.equal.push_back({value.type, value.text});
  if (values.from) out.from = wire::QueryValue{values.from->type, values.from->text};
  if (values.to) out.to = wire::QueryValue{values.to->type, values.to->text};
  if (values.prefix) out.prefix = wire::QueryValue{values.prefix->type, values.prefix->text};
  return out;
}

Bytes page_document(const wire::FindReply& page, wire::RangeShape shape, bool has_revisions) {
  Bytes out;
  JsonWriter json(out);
  json.open('{');
  if (shape == wire::RangeShape::count) {
    json.key("count").number(page.count);
  } else {
    json.key("records").open('[');
    for (const wire::ScanEntry& entry : page.entries) {
      if (shape == wire::RangeShape::keys) {
        write_keys(json, entry.partition_key, entry.sort_key);
      } else {
        write_record(json, entry.partition_key, entry.sort_key,
                     {.context = entry.context,
                      .values = {entry.siblings.data(), entry.siblings.size()},
                      .revision = has_revisions ? std::optional(ByteReader(entry.context).u64())
                                                : std::nullopt,
                      .is_weak = page.weak});
      }
    }
    json.close(']');
  }
  if (page.weak) json.key("weak").truth(true);
  json.key("cursor");
  page.cursor.empty() ? json.raw("null") : json.text(to_url_base64(page.cursor));
  json.close('}');
  return out;
}

}  // namespace coterie::rest
