#include "tools/coterie/files/json_record.h"

#include <nlohmann/json.hpp>

#include "base/utf8.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/json_objects.h"

namespace coterie::tool {
namespace {

using Json = nlohmann::ordered_json;

std::unexpected<Error> no_record(const std::string& why) {
  return fail(ErrorCode::invalid_argument, why);
}

/// Removes the whitespace between JSON tokens. It edits the text directly, because a JSON library
/// could round long numbers.
std::string compact(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  JsonNesting nesting;
  for (const char next : json) {
    const bool is_blank = next == ' ' || next == '\t' || next == '\n' || next == '\r';
    if (nesting.is_in_string() || !is_blank) out.push_back(next);
    nesting.take(next);
  }
  return out;
}

struct Member {
  std::string name;
  std::string value;  // the member's value as JSON, with no whitespace between tokens
};

/// Returns the members of an object, or the elements of an array with their indexes as names.
/// `object` must be valid JSON with no whitespace between tokens.
std::vector<Member> members_of(const std::string& object) {
  std::vector<Member> members;
  JsonNesting nesting;
  std::size_t begin = 1;
  std::size_t colon = 0;
  for (std::size_t i = 0; i < object.size(); ++i) {
    const bool is_between = nesting.depth() == 1 && !nesting.is_in_string();
    nesting.take(object[i]);
    if (is_between && object[i] == ':') colon = i;
    if (!is_between || (object[i] != ',' && i + 1 != object.size()) || i == begin) continue;
    if (object.starts_with('[')) {
      members.push_back({std::to_string(members.size()), object.substr(begin, i - begin)});
    } else {
      members.push_back({Json::parse(object.substr(begin, colon - begin)).get<std::string>(),
                         object.substr(colon + 1, i - colon - 1)});
    }
    begin = i + 1;
  }
  return members;
}

/// Adds the members that `path` names. A name with dots, such as "user.id", leads into a nested
/// object or array, unless a member has this very name.
void gather_members(const std::vector<Member>& members, std::string_view path,
                    std::vector<Member>& out) {
  const std::size_t before = out.size();
  for (const auto& member : members) {
    if (member.name == path) out.push_back(member);
  }
  if (out.size() > before) return;
  for (const auto& member : members) {
    if (!path.starts_with(member.name + '.')) continue;
    gather_members(members_of(member.value), path.substr(member.name.size() + 1), out);
  }
}

Result<Member> find_member(const std::vector<Member>& members, const std::string& name) {
  std::vector<Member> found;
  gather_members(members, name, found);
  if (found.size() == 1) return std::move(found.front());
  if (!found.empty()) return no_record("it has the field " + excerpt(name) + " twice");
  const bool has_other_syntax = name.starts_with('.') || name.find_first_of("$/[") != Bytes::npos;
  return no_record("it has no field " + excerpt(name) +
                   (has_other_syntax ? "; write a nested field like user.id or tags.0" : ""));
}

Bytes text_of(const Member& member) {
  return member.value.starts_with('"') ? Json::parse(member.value).get<std::string>()
                                       : member.value;
}

Result<Bytes> key_part(const std::vector<Member>& members, const std::string& name) {
  const auto member = find_member(members, name);
  if (!member) return std::unexpected(member.error());
  if (std::string_view("{[tfn").contains(member->value.front())) {
    return no_record("its " + excerpt(name) + " is neither text nor a number");
  }
  return text_of(*member);
}

}  // namespace

Result<FileRecord> record_of_object(std::string_view object, const FileChoice& choice) {
  if (!choice.has_columns()) {
    auto record = from_json_line(object);
    if (!record) {
      return no_record(record.error().message + ". --key and --value read objects of any shape");
    }
    return record;
  }
  if (!choice.key) return no_record("--key is missing; it names the field that has the key");
  return record_of_fields(object, choice, {});
}

Result<FileRecord> record_of_fields(std::string_view object, const FileChoice& choice,
                                    Bytes usual_key) {
  // The library takes a null byte for the end of the text.
  if (object.contains('\0') || !Json::accept(object)) return no_record("it is not a JSON object");
  FileRecord record{.key = std::move(usual_key), .sort_key = {}, .value = compact(object)};
  if (!record.value.starts_with('{')) return no_record("it is not a JSON object");
  const auto members = members_of(record.value);
  if (choice.key) {
    auto key = key_part(members, *choice.key);
    if (!key) return std::unexpected(key.error());
    record.key = std::move(*key);
  }
  if (choice.sort_key) {
    auto sort_key = key_part(members, *choice.sort_key);
    if (!sort_key) return std::unexpected(sort_key.error());
    record.sort_key = std::move(*sort_key);
  }
  if (choice.value) {
    const auto value = find_member(members, *choice.value);
    if (!value) return std::unexpected(value.error());
    record.value = text_of(*value);
  }
  return record;
}

Result<std::string> to_json_object(const std::vector<std::pair<std::string, Bytes>>& members) {
  Json out = Json::object();
  for (const auto& [name, value] : members) {
    if (!is_utf8(name) || !is_utf8(value))
      return no_record("it is not UTF-8, so it cannot be JSON");
    out[name] = value;
  }
  return out.dump();
}

}  // namespace coterie::tool
