#include "client/tool/files/json.h"

#include <cstdint>
#include <limits>

// nlohmann/json is slow to compile, so few files of this tool include it.
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/utf8.h"

namespace coterie::tool {
namespace {

using Json = nlohmann::ordered_json;

/// The highest allowed expiry time: the greatest number of milliseconds that std::chrono can hold.
constexpr std::uint64_t expires_most = std::numeric_limits<std::int64_t>::max();

void set_bytes(Json& object, const std::string& name, BytesView bytes) {
  if (is_utf8(bytes)) {
    object[name] = std::string(bytes);
  } else {
    object[name + "_base64"] = to_base64(bytes);
  }
}

Error wrong(const std::string& what) {
  return {.code = ErrorCode::invalid_argument, .message = what};
}

Result<void> take_field(FileRecord& record, const std::string& full_name, const Json& value) {
  if (full_name == "expires_ms") {
    if (!value.is_number_unsigned() || value.get<std::uint64_t>() > expires_most) {
      return std::unexpected(wrong("expires_ms is not a number of milliseconds since 1970"));
    }
    record.expires_ms = value.get<std::uint64_t>();
    return {};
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

std::string to_json_line(const FileRecord& record, std::string_view redis_type) {
  Json out;
  set_bytes(out, "key", record.key);
  if (!record.sort_key.empty()) set_bytes(out, "sort_key", record.sort_key);
  set_bytes(out, "value", record.value);
  if (record.expires_ms != 0) out["expires_ms"] = record.expires_ms;
  if (!redis_type.empty()) out["type"] = redis_type;
  if (!record.stored.empty()) out["stored"] = record.stored;
  return out.dump();
}

Result<FileRecord> from_json_line(std::string_view line) {
  const Json parsed = Json::parse(line, nullptr, /*allow_exceptions=*/false);
  if (!parsed.is_object()) return std::unexpected(wrong("it is not a JSON object"));
  FileRecord record;
  for (const auto& [name, value] : parsed.items()) {
    if (name == "type" && parsed.contains("stored")) continue;  // `stored` names the type, too
    if (auto taken = take_field(record, name, value); !taken) {
      return std::unexpected(taken.error());
    }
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
    set_bytes(entry, "value", sibling.value);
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

std::string to_json(const client::Key& key, const client::Found& now) {
  return of_record(key, now).dump();
}

std::string to_json(const Error& error, const client::Key& key, const client::Found& now) {
  Json out = Json::parse(to_json(error));
  out["now"] = of_record(key, now);
  return out.dump();
}

}  // namespace coterie::tool
