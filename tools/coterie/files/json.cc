#include "tools/coterie/files/json.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

// nlohmann/json is slow to compile, so few files of this tool include it.
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/utf8.h"
#include "base/wire/expiry.h"
#include "client/values.h"

namespace coterie::tool {
namespace {

using Json = nlohmann::ordered_json;
/// Holds JSON that is read. A Json object compares each new name with all earlier ones, which takes
/// too long for a large map.
using Parsed = nlohmann::json;
using client::ValueType;

/// The highest allowed expiry time: the greatest number of milliseconds that std::chrono can hold.
constexpr std::uint64_t expires_most = std::numeric_limits<std::int64_t>::max();

/// JavaScript and jq round larger numbers.
constexpr std::int64_t exact_in_double = (std::int64_t{1} << 53) - 1;

Json wrapped(const char* name, const std::string& text) {
  Json out;
  out[name] = text;
  return out;
}

/// Returns null unless `json` is a result of wrapped() with this name.
const std::string* unwrapped(const Parsed& json, const char* name) {
  if (!json.is_object() || json.size() != 1 || !json.contains(name)) return nullptr;
  return json.at(name).get_ptr<const std::string*>();
}

Json bytes_to_json(BytesView bytes) {
  return is_utf8(bytes) ? Json(std::string(bytes)) : wrapped("base64", to_base64(bytes));
}

std::optional<Bytes> bytes_from_json(const Parsed& json) {
  if (json.is_string()) return json.get<std::string>();
  const std::string* encoded = unwrapped(json, "base64");
  return encoded == nullptr ? std::nullopt : from_base64(*encoded);
}

Json field_to_json(const merging::Field& field) {
  if (!field.is_counter) return bytes_to_json(field.value);
  const std::int64_t count = merging::whole_number(field.value).value_or(0);
  const bool is_exact = -exact_in_double <= count && count <= exact_in_double;
  return is_exact ? Json(count) : wrapped("count", std::string(field.value));
}

std::optional<std::int64_t> count_from_json(const Parsed& json) {
  if (json.is_number_integer()) return merging::whole_number(json.dump());
  const std::string* digits = unwrapped(json, "count");
  return digits == nullptr ? std::nullopt : merging::whole_number(*digits);
}

/// The names of an object must be UTF-8. Other maps become arrays of pairs.
Json map_to_json(const std::vector<merging::Field>& fields) {
  const bool is_object =
      std::ranges::all_of(fields, [](const merging::Field& field) { return is_utf8(field.name); });
  Json out = is_object ? Json::object() : Json::array();
  // An insertion by name would search all earlier names, and a growing object copies its members.
  if (is_object) out.get_ref<Json::object_t&>().reserve(fields.size());
  for (const merging::Field& field : fields) {
    if (is_object) {
      out.get_ref<Json::object_t&>().emplace_back(std::string(field.name), field_to_json(field));
    } else {
      out.push_back(Json::array({bytes_to_json(field.name), field_to_json(field)}));
    }
  }
  return out;
}

bool take_members(const Parsed& json, client::SetMembers& out) {
  if (!json.is_array()) return false;
  for (const Parsed& each : json) {
    auto member = bytes_from_json(each);
    if (!member) return false;
    out.insert(*std::move(member));
  }
  return !out.empty();
}

bool take_map_field(Bytes name, const Parsed& json, client::MapFields& out) {
  if (const auto count = count_from_json(json)) return out.emplace(std::move(name), *count).second;
  auto text = bytes_from_json(json);
  return text && out.emplace(std::move(name), *std::move(text)).second;
}

bool take_map_fields(const Parsed& json, client::MapFields& out) {
  if (!json.is_structured()) return false;
  for (const auto& [key, each] : json.items()) {
    if (json.is_object()) {
      if (!take_map_field(key, each, out)) return false;
      continue;
    }
    auto name = each.is_array() && each.size() == 2 ? bytes_from_json(each[0]) : std::nullopt;
    if (!name || !take_map_field(*name, each[1], out)) return false;
  }
  return !out.empty();
}

std::unexpected<Error> not_of_type(ValueType type) {
  const char* form = "a whole number of 64 bits";
  if (type == ValueType::set) form = "a JSON array of strings that is not empty";
  if (type == ValueType::map) {
    form = "a JSON object of strings and whole numbers of 64 bits that is not empty";
  }
  return fail(ErrorCode::invalid_argument,
              "the value of a " + std::string(merging::name_of(type)) + " must be " + form);
}

/// Returns a counter as a string of digits, a set as an array, and a map as an object.
Json value_to_json(ValueType type, BytesView value) {
  if (type == ValueType::map) {
    if (const auto fields = merging::decode_map(value)) return map_to_json(*fields);
  } else if (type == ValueType::set) {
    if (const auto members = merging::decode_set(value)) {
      Json out = Json::array();
      for (const BytesView member : *members) out.push_back(bytes_to_json(member));
      return out;
    }
  }
  return bytes_to_json(value);
}

/// A counter may also be a number.
Result<Bytes> value_from_json(ValueType type, const Parsed& json) {
  client::TypedValue value{.type = type};
  if (type == ValueType::counter) {
    const auto count =
        json.is_string() ? merging::whole_number(json.get<std::string>()) : count_from_json(json);
    if (!count) return not_of_type(type);
    value.count = *count;
  } else if (type == ValueType::set ? !take_members(json, value.members)
                                    : !take_map_fields(json, value.fields)) {
    return not_of_type(type);
  }
  return client::encode_value(value).value;
}

void set_bytes(Json& object, const std::string& name, BytesView bytes) {
  if (is_utf8(bytes)) {
    object[name] = std::string(bytes);
  } else {
    object[name + "_base64"] = to_base64(bytes);
  }
}

void set_value(Json& object, ValueType type, BytesView value) {
  if (type == ValueType::text) return set_bytes(object, "value", value);
  object["type"] = merging::name_of(type);
  object["value"] = value_to_json(type, value);
}

Error wrong(const std::string& what) {
  return {.code = ErrorCode::invalid_argument, .message = what};
}

Result<void> take_field(FileRecord& record, const std::string& full_name, const Parsed& value) {
  if (full_name == "expires_ms") {
    if (!value.is_number_unsigned() || value.get<std::uint64_t>() > expires_most) {
      return std::unexpected(wrong("expires_ms is not a number of milliseconds since 1970"));
    }
    record.expires_ms = value.get<std::uint64_t>();
    const auto fine = wire::check_expiry_unit(record.expires_ms);
    return fine ? fine : std::unexpected(wrong(fine.error().message));
  }
  constexpr std::string_view suffix = "_base64";
  const bool is_base64 = full_name.ends_with(suffix);
  const std::string name =
      is_base64 ? full_name.substr(0, full_name.size() - suffix.size()) : full_name;
  Bytes* field = nullptr;
  if (name == "key") field = &record.key;
  if (name == "sort_key") field = &record.sort_key;
  if (name == "value") field = &record.value;
  if (full_name == "stored") field = &record.stored;
  if (field == nullptr) return std::unexpected(wrong("it has an unknown field " + full_name));
  if (!value.is_string()) return std::unexpected(wrong(full_name + " is not a string"));
  const auto& text = value.get_ref<const std::string&>();
  if (!is_base64) {
    *field = text;
    return {};
  }
  auto bytes = from_base64(text);
  if (!bytes) return std::unexpected(wrong(full_name + " is not base64"));
  *field = std::move(*bytes);
  return {};
}

Result<void> take_type(FileRecord& record, const Parsed& line) {
  if (!line.contains("type") || line.contains("stored")) return {};  // `stored` names a Redis type
  const Parsed& name = line.at("type");
  const auto type = name.is_string() ? type_named(name.get<std::string>()) : std::nullopt;
  if (!type) return std::unexpected(wrong("its type is not text, counter, set or map"));
  record.type = *type;
  if (*type == ValueType::text) return {};
  if (!line.contains("value") || line.contains("value_base64")) {
    return std::unexpected(wrong("a counter, a set or a map needs a \"value\""));
  }
  auto value = value_from_json(*type, line.at("value"));
  if (!value) return std::unexpected(value.error());
  record.value = *std::move(value);
  return {};
}

Json of_key(const client::Key& key) {
  Json out;
  out["bucket"] = key.bucket;
  set_bytes(out, "key", key.partition_key);
  if (!key.sort_key.empty()) set_bytes(out, "sort_key", key.sort_key);
  return out;
}

Json of_record(const client::Key& key, const client::Found& now) {
  Json out = of_key(key);
  out["found"] = now.is_present;
  out["revision"] = now.is_present ? now.revision : 0;
  if (now.is_present) set_bytes(out, "value", now.value);
  if (now.expires_ms != 0) out["expires_ms"] = now.expires_ms;
  return out;
}

}  // namespace

std::optional<ValueType> type_named(std::string_view name) {
  for (const auto type : {ValueType::text, ValueType::counter, ValueType::set, ValueType::map}) {
    if (merging::name_of(type) == name) return type;
  }
  return std::nullopt;
}

Bytes readable_value(ValueType type, BytesView value) {
  if (type == ValueType::text || type == ValueType::counter) return Bytes(value);
  return value_to_json(type, value).dump();
}

Result<Bytes> parse_value(ValueType type, std::string_view text) {
  if (type == ValueType::text) return Bytes(text);
  if (type == ValueType::counter) return value_from_json(type, std::string(text));
  // The library takes a null byte for the end of the text.
  if (text.contains('\0')) return not_of_type(type);
  return value_from_json(type, Parsed::parse(text, nullptr, /*allow_exceptions=*/false));
}

std::string to_json_line(const FileRecord& record, std::string_view redis_type) {
  Json out;
  set_bytes(out, "key", record.key);
  if (!record.sort_key.empty()) set_bytes(out, "sort_key", record.sort_key);
  if (record.type == ValueType::text && record.value.size() > limits::value_bytes_most) {
    // Escapes could make the line of a long Redis string too long for an import.
    out["value_base64"] = to_base64(record.value);
  } else {
    set_value(out, record.type, record.value);
  }
  if (record.expires_ms != 0) out["expires_ms"] = record.expires_ms;
  if (!redis_type.empty()) out["type"] = redis_type;
  if (!record.stored.empty()) out["stored"] = record.stored;
  return out.dump();
}

Result<FileRecord> from_json_line(std::string_view line, bool* names_type) {
  const Parsed parsed = Parsed::parse(line, nullptr, /*allow_exceptions=*/false);
  if (!parsed.is_object()) return std::unexpected(wrong("it is not a JSON object"));
  if (names_type != nullptr) *names_type = parsed.contains("type") && !parsed.contains("stored");
  FileRecord record;
  if (auto taken = take_type(record, parsed); !taken) return std::unexpected(taken.error());
  const auto take_fields = [&](const auto& names) -> Result<void> {
    for (const auto& each : names.items()) {
      const std::string& name = each.key();
      if (name == "type" || (name == "value" && record.type != ValueType::text)) continue;
      if (auto taken = take_field(record, name, parsed.at(name)); !taken) return taken;
    }
    return {};
  };
  if (auto taken = take_fields(parsed); !taken) {
    // `parsed` has sorted the names, but the user expects to hear of the line's first mistake.
    if (record.type != ValueType::map) taken = take_fields(Json::parse(line));
    return std::unexpected(taken.error());
  }
  const bool has_value = parsed.contains("value") || parsed.contains("value_base64");
  if ((record.key.empty() && record.stored.empty()) || !has_value) {
    return std::unexpected(wrong("it needs a \"key\" that is not empty and a \"value\""));
  }
  return record;
}

std::string to_json(const client::Key& key, const client::GetResult& result) {
  Json out = of_key(key);
  out["found"] = result.is_found();
  out["weak"] = result.is_weak;
  out["stand_ins"] = result.stand_ins;
  out["context"] = to_base64(result.context.bytes());
  out["siblings"] = Json::array();
  for (const auto& sibling : result.siblings) {
    Json entry;
    set_value(entry, sibling.type, sibling.value);
    entry["timestamp_ms"] = sibling.timestamp.wall_ms();
    if (sibling.expires_ms != 0) entry["expires_ms"] = sibling.expires_ms;
    out["siblings"].push_back(std::move(entry));
  }
  out["revision"] = result.revision;
  if (!result.other_site.empty()) out["other_site"] = result.other_site;
  return out.dump();
}

std::string to_json(const client::Key& key, const client::PutResult& result) {
  Json out = of_key(key);
  out["context"] = to_base64(result.context.bytes());
  out["siblings"] = result.siblings;
  out["weak"] = result.is_weak;
  out["stand_ins"] = result.stand_ins;
  out["revision"] = result.revision;
  if (!result.other_site.empty()) out["other_site"] = result.other_site;
  return out.dump();
}

std::string change_to_json(const client::Key& key, const client::PutResult& result,
                           std::int64_t number, bool is_count) {
  Json out = of_key(key);
  if (is_count) {
    out["value"] = std::to_string(number);
  } else {
    out["changed"] = number;
  }
  out["weak"] = result.is_weak;
  out["stand_ins"] = result.stand_ins;
  if (!result.other_site.empty()) out["other_site"] = result.other_site;
  return out.dump();
}

std::string keys_to_json(BytesView key, BytesView sort_key) {
  Json out;
  set_bytes(out, "key", key);
  if (!sort_key.empty()) set_bytes(out, "sort_key", sort_key);
  return out.dump();
}

std::string count_to_json(const client::Key& key, std::uint64_t count) {
  Json out = of_key(key);
  if (key.partition_key.empty()) out.erase("key");
  out["count"] = count;
  return out.dump();
}

std::string removal_to_json(const client::Key& key, const RemovalSum& sum,
                            const Result<void>& outcome) {
  Json out = of_key(key);
  out["deleted"] = sum.deleted;
  out["done"] = outcome.has_value();
  if (sum.is_weak) out["weak"] = true;
  if (!outcome) out.update(Json::parse(to_json(outcome.error())));
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::string to_json(const client::Key& key, const client::Found& now) {
  return of_record(key, now).dump();
}

std::string to_json(const Error& error, const client::Key& key, const client::Found& now) {
  Json out = Json::parse(to_json(error));
  out["now"] = of_record(key, now);
  return out.dump();
}

}  // namespace coterie::tool
