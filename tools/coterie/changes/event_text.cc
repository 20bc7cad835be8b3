#include "tools/coterie/changes/event_text.h"

#include "base/text/base64.h"
#include "base/utf8.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/tsv.h"

namespace coterie::tool {
namespace {

using client::FeedEvent;

void append_value_members(std::string& out, const FeedEvent& event, const client::Sibling& one) {
  if (one.is_collection()) {
    out.append("\"value\":").append(readable_value(one.type, one.value));
  } else if (event.fields.empty()) {
    append_json_member(out, "value", one.value);
  } else {
    append_json_member(out, "value", fields_as_json(event));
  }
  if (one.expires_ms != 0) out.append(",\"expires_ms\":").append(std::to_string(one.expires_ms));
}

void append_record_members(std::string& out, const FeedEvent& event) {
  out += ',';
  append_json_member(out, "sort_key", event.sort_key);
  if (event.values.size() == 1) {
    out += ',';
    append_value_members(out, event, event.values.front());
  }
  out += ",\"values\":[";
  for (const client::Sibling& one : event.values) {
    out += out.back() == '[' ? "{" : ",{";
    append_value_members(out, event, one);
    if (one.timestamp.value != 0) {
      out.append(",\"timestamp_ms\":").append(std::to_string(one.timestamp.wall_ms()));
    }
    out += '}';
  }
  out.append("],\"version\":\"").append(to_base64(event.context.bytes())).append("\"");
  if (event.revision != 0) out.append(",\"revision\":").append(std::to_string(event.revision));
  const std::string type = type_name_of(event);
  if (!type.empty()) out.append(",\"type\":\"").append(type).append("\"");
  out += event.values.empty() ? ",\"deleted\":true" : ",\"deleted\":false";
}

std::string first_and_last(OwnPartitions own, char between) {
  return std::to_string(own.first.value) + between + std::to_string(own.second.value - 1);
}

}  // namespace

std::string type_name_of(const FeedEvent& event) {
  const auto type = event.values.empty() ? client::ValueType::text : event.values.front().type;
  return type == client::ValueType::text ? event.redis_type : std::string(merging::name_of(type));
}

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  const char* plain = text.data();
  const char* const end = plain + text.size();
  for (const char* next = plain; next != end; ++next) {
    const auto byte = static_cast<unsigned char>(*next);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(plain, static_cast<std::size_t>(next - plain));
    plain = next + 1;
    if (const char* escape = byte == '"' ? "\\\"" : short_escape(*next)) {
      out += escape;
    } else {
      out += "\\u00";
      out += {"01"[byte >> 4], "0123456789abcdef"[byte & 15]};
    }
  }
  out.append(plain, static_cast<std::size_t>(end - plain));
  out += '"';
}

void append_json_member(std::string& out, std::string_view name, BytesView bytes) {
  if (is_utf8(bytes)) {
    append_json_string(out, name);
    out += ':';
    append_json_string(out, bytes);
  } else {
    append_json_string(out, std::string(name) + "_base64");
    out.append(":\"").append(to_base64(bytes)).append("\"");
  }
}

void append_readable(std::string& out, BytesView bytes) {
  std::string field;
  append_escaped(field, bytes);
  out += printable(field);
}

std::string fields_as_json(const FeedEvent& event) {
  std::string out = "{";
  for (const auto& [name, value] : event.fields) {
    if (out.size() > 1) out += ',';
    if (is_utf8(name)) {
      append_json_member(out, name, value);
    } else {
      append_json_member(out, to_base64(name) + "_base64_base64", to_base64(value));
    }
  }
  return out + '}';
}

void append_json_line(std::string& out, const FeedEvent& event, OwnPartitions own) {
  switch (event.kind) {
    case FeedEvent::Kind::record:
      out += '{';
      append_json_member(out, "key", event.key);
      append_record_members(out, event);
      break;
    case FeedEvent::Kind::key_deleted:
      out += '{';
      append_json_member(out, "key", event.key);
      out += ",\"deleted\":true,\"all\":true";
      break;
    case FeedEvent::Kind::gap:
      out += "{\"gap\":true,";
      append_json_member(out, "cause", event.cause);
      out += ",\"partitions\":[" + first_and_last(own, ',') + ']';
      break;
    case FeedEvent::Kind::complete:
      if (!event.ends_gap) return;
      out += "{\"gap_end\":true,\"partitions\":[" + first_and_last(own, ',') + ']';
      break;
  }
  out += "}\n";
}

void append_plain_lines(std::string& out, const FeedEvent& event, OwnPartitions own) {
  const auto field = [&out](BytesView bytes) {
    out += '\t';
    append_readable(out, bytes);
  };
  switch (event.kind) {
    case FeedEvent::Kind::record:
      for (std::size_t i = 0; i == 0 || i < event.values.size(); ++i) {
        out += event.values.empty() ? "delete" : i == 0 ? "put" : "sibling";
        field(event.key);
        field(event.sort_key);
        if (!event.values.empty()) {
          const client::Sibling& one = event.values[i];
          field(event.fields.empty() ? readable_value(one.type, one.value) : fields_as_json(event));
        }
        out += '\n';
      }
      return;
    case FeedEvent::Kind::key_deleted:
      out += "delete-all";
      field(event.key);
      break;
    case FeedEvent::Kind::gap:
      out += "gap\t" + first_and_last(own, '-');
      field(event.cause);
      break;
    case FeedEvent::Kind::complete:
      if (!event.ends_gap) return;
      out += "gap-end\t" + first_and_last(own, '-');
      break;
  }
  out += '\n';
}

}  // namespace coterie::tool
