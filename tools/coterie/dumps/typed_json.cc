#include "tools/coterie/dumps/typed_json.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <ctime>
#include <optional>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "tools/coterie/dumps/json_text.h"

namespace coterie::tool {
namespace {

/// Protects the stack. DynamoDB allows 32 levels, and MongoDB 100.
constexpr int typed_depth_most = 256;

using Conversion = Result<std::string> (*)(std::string_view json, int depth);

/// Converts each value of an object or an array.
Result<std::string> convert_each(std::string_view json, int depth, Conversion convert) {
  if (depth > typed_depth_most) {
    return fail(ErrorCode::invalid_argument,
                "it has more than " + std::to_string(typed_depth_most) + " levels");
  }
  std::string out(1, json.front());
  for (const JsonMember& member : members_of(json)) {
    auto value = convert(member.value, depth + 1);
    if (!value) return value;
    if (out.size() > 1) out += ',';
    if (json.front() == '{') out += json_string(member.name) + ':';
    out += *value;
  }
  return out + json.back();
}

Result<std::string> typed_number(std::string_view json, int) {
  auto number = json_of_float(text_of_json(json));
  if (!number) return fail(ErrorCode::invalid_argument, "a value of a numeric type is no number");
  return *std::move(number);
}

Result<std::string> dynamodb_value(std::string_view json, int depth) {
  const JsonMembers members = members_of(json);
  if (members.size() == 1) {
    const auto& [type, value] = members.front();
    const bool is_list = value.starts_with('[');
    if ((type == "S" || type == "B") && value.starts_with('"')) return std::string(value);
    if ((type == "SS" || type == "BS") && is_list) return std::string(value);
    if (type == "BOOL" && (value == "true" || value == "false")) return std::string(value);
    if (type == "NULL") return "null";
    if (type == "N") return typed_number(value, depth);
    if (type == "NS" && is_list) return convert_each(value, depth, typed_number);
    if ((type == "L" && is_list) || (type == "M" && value.starts_with('{'))) {
      return convert_each(value, depth, dynamodb_value);
    }
  }
  return fail(ErrorCode::invalid_argument,
              R"(it has a value without a type of DynamoDB, such as {"S":"text"})");
}

/// Returns a time in RFC 3339, always with milliseconds, so that times sort as texts. A time
/// outside the years 0 to 9999 stays a number.
std::string time_as_json(std::int64_t ms) {
  if (ms < -62'167'219'200'000 || ms >= 253'402'300'800'000) return std::to_string(ms);
  const std::int64_t fraction = (ms % 1000 + 1000) % 1000;
  const std::time_t seconds = (ms - fraction) / 1000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> rest{};
  std::strftime(rest.data(), rest.size(), "-%m-%dT%H:%M:%S.", &parts);
  return '"' + std::to_string(11'900 + parts.tm_year).substr(1) + rest.data() +
         std::to_string(1000 + fraction).substr(1) + "Z\"";
}

std::optional<std::string> mongodb_date(std::string_view json) {
  if (json.starts_with('"')) {
    // The relaxed form leaves out zeros at the end of the fraction.
    std::string text = text_of_json(json);
    if (text.size() < 20 || text.size() > 23 || !text.ends_with('Z')) return std::string(json);
    text.pop_back();
    return json_string(text + std::string(".000Z").substr(text.size() - 19));
  }
  if (json.starts_with('{')) json = value_named(members_of(json), "$numberLong");
  return whole_number<std::int64_t>(text_of_json(json)).transform(time_as_json);
}

/// Returns a UUID in its usual form, and other bytes in Base64.
std::optional<std::string> mongodb_binary(std::string_view base64, std::string_view subtype) {
  if (!base64.starts_with('"')) return std::nullopt;
  const auto bytes = subtype == "\"04\"" ? from_base64(text_of_json(base64)) : std::nullopt;
  if (!bytes || bytes->size() != 16) return std::string(base64);
  std::string text = hex_of(*bytes);
  for (const std::size_t at : {20U, 16U, 12U, 8U}) text.insert(at, 1, '-');
  return json_string(text);
}

/// Returns nullopt if the object is no type with a plain form.
std::optional<std::string> mongodb_scalar(const JsonMembers& members) {
  if (members.size() == 2 && !value_named(members, "$type").empty()) {
    return mongodb_binary(value_named(members, "$binary"), value_named(members, "$type"));
  }
  if (members.size() != 1) return std::nullopt;
  const auto& [type, value] = members.front();
  if (type == "$oid" || type == "$symbol" || type == "$uuid") return std::string(value);
  if (type == "$undefined") return "null";
  if (type == "$date") return mongodb_date(value);
  if (type == "$numberInt" || type == "$numberLong" || type == "$numberDouble" ||
      type == "$numberDecimal") {
    return json_of_float(text_of_json(value));
  }
  if (type != "$binary") return std::nullopt;
  const JsonMembers parts = members_of(value);
  return mongodb_binary(value_named(parts, "base64"), value_named(parts, "subType"));
}

Result<std::string> mongodb_value(std::string_view json, int depth) {
  if (json.starts_with('"') || !json.contains("{\"$")) return std::string(json);
  if (json.starts_with("{\"$")) {
    if (auto scalar = mongodb_scalar(members_of(json))) return *std::move(scalar);
  }
  return convert_each(json, depth, mongodb_value);
}

}  // namespace

bool is_dynamodb_item(std::string_view json) {
  const auto is_typed = [](const JsonMember& attribute) {
    const JsonMembers inner = members_of(attribute.value);
    return inner.size() == 1 &&
           std::string_view(" S N B BOOL NULL M L SS NS BS ").contains(' ' + inner[0].name + ' ');
  };
  JsonMembers attributes = members_of(json);
  // The last one may be cut off.
  if (attributes.size() > 1 && !attributes.back().value.ends_with('}')) attributes.pop_back();
  return json.starts_with('{') && !attributes.empty() && std::ranges::all_of(attributes, is_typed);
}

Result<std::string> plain_dynamodb_item(std::string_view json) {
  return convert_each(json, 0, dynamodb_value);
}

Result<std::string> plain_dynamodb_value(std::string_view json) {
  return dynamodb_value(json, 0);
}

bool has_mongodb_types(std::string_view json) {
  return json.contains(R"({"$oid":)") || json.contains(R"({"$date":)") ||
         json.contains(R"({"$number)") || json.contains(R"({"$binary":)");
}

Result<std::string> plain_mongodb_value(std::string_view json) {
  return mongodb_value(json, 0);
}

}  // namespace coterie::tool
