#include "tools/coterie/files/json_record.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "base/utf8.h"
#include "tools/coterie/dumps/json_text.h"
#include "tools/coterie/dumps/typed_json.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/key_text.h"

namespace coterie::tool {
namespace {

using Json = nlohmann::ordered_json;

std::unexpected<Error> no_record(const std::string& why) {
  return fail(ErrorCode::invalid_argument, why);
}

/// Adds the values that `path` names. A name with dots, such as "user.id", leads into a nested
/// object or array, unless a member has this very name.
void gather_values(const JsonMembers& members, std::string_view path,
                   std::vector<std::string_view>& out) {
  const std::size_t before = out.size();
  for (const auto& member : members) {
    if (member.name == path) out.push_back(member.value);
  }
  if (out.size() > before) return;
  for (const auto& member : members) {
    if (!path.starts_with(member.name + '.')) continue;
    gather_values(members_of(member.value), path.substr(member.name.size() + 1), out);
  }
}

/// Makes a record from the fields of a document.
class DocumentFields {
 public:
  /// `exported` is the object of the file, if `choice` has a source. Both texts must be compact.
  DocumentFields(const Document& document, std::string_view exported, const FileChoice& choice)
      : document_(document),
        members_(members_of(document.json)),
        exported_(exported),
        choice_(choice) {}

  [[nodiscard]] Result<FileRecord> record() const {
    auto key = choice_.key ? key_of(*choice_.key, choice_.more_keys) : document_.key;
    if (!key) return std::unexpected(key.error());
    auto sort_key = choice_.sort_key ? key_of(*choice_.sort_key, choice_.more_sort_keys) : Bytes();
    if (!sort_key) return std::unexpected(sort_key.error());
    const auto value = choice_.value ? find(*choice_.value) : document_.json;
    if (!value) return std::unexpected(value.error());
    return FileRecord{
        .key = *std::move(key), .sort_key = *std::move(sort_key), .value = text_of_json(*value)};
  }

  [[nodiscard]] std::string names() const {
    constexpr std::size_t names_shown = 12;
    std::string all;
    for (std::size_t i = 0; i < std::min(members_.size(), names_shown); ++i) {
      all += (i == 0 ? ". Its fields are " : ", ") + excerpt(members_[i].name);
    }
    return all + (members_.size() > names_shown ? ", ..." : "");
  }

 private:
  [[nodiscard]] Result<std::string> find(const std::string& name) const {
    std::vector<std::string_view> found;
    gather_values(members_, name, found);
    if (found.size() > 1) return no_record("it has the field " + excerpt(name) + " twice");
    if (found.empty()) return find_exported(name);
    const bool is_row = choice_.source == DumpSource::couchdb && exported_ != document_.json;
    if (is_row && name == "id" && text_of_json(found.front()) != document_.key) {
      return no_record(R"(both the row and its document have an "id"; write _id or doc.id)");
    }
    return std::string(found.front());
  }

  [[nodiscard]] Result<std::string> find_exported(const std::string& name) const {
    std::vector<std::string_view> found;
    gather_values(members_of(exported_), name, found);
    if (found.size() == 1 && choice_.source == DumpSource::dynamodb) {
      if (name == "Item") return document_.json;
      return plain_dynamodb_value(found.front()).value_or(std::string(found.front()));
    }
    // The row of a CouchDB document has a "key" and a "value", which must not stand in for its own.
    if (found.size() == 1 && name != "key" && name != "value") return std::string(found.front());
    const bool has_other_syntax = name.starts_with('.') || name.find_first_of("$/[") != Bytes::npos;
    return no_record("it has no field " + excerpt(name) +
                     (has_other_syntax ? "; write a nested field like user.id or tags.0" : "") +
                     (exported_.empty() ? "" : names()));
  }

  [[nodiscard]] Result<Bytes> key_of(const std::string& first,
                                     std::vector<std::string> names) const {
    names.insert(names.begin(), first);
    std::vector<Bytes> parts;
    for (const std::string& name : names) {
      const bool is_list = name.contains(',') && !find(name);
      const auto pieces = is_list ? pieces_of(name, ',') : std::vector<std::string_view>{name};
      const bool takes_truth = is_list || names.size() > 1 || !exported_.empty();
      for (const std::string_view piece : pieces) {
        auto part = key_part(std::string(piece), takes_truth);
        if (!part) return part;
        parts.push_back(*std::move(part));
      }
    }
    if (parts.empty()) return no_record("it has no field " + excerpt(first));
    return joined_key(parts);
  }

  [[nodiscard]] Result<Bytes> key_part(const std::string& name, bool takes_truth) const {
    auto value = find(name);
    if (!value) return value;
    const bool is_id = choice_.source == DumpSource::mongodb && name == "_id";
    if (is_id || !std::string_view(takes_truth ? "{[n" : "{[tfn").contains(value->front())) {
      return text_of_json(*value);
    }
    const JsonMembers inner = members_of(*value);
    return no_record(
        "its " + excerpt(name) + " is neither text nor a number" +
        (inner.empty() ? "" : "; name a field in it, like " + excerpt(name + '.' + inner[0].name)));
  }

  const Document& document_;
  JsonMembers members_;
  std::string_view exported_;
  const FileChoice& choice_;
};

/// Checks JSON, and keeps the reason if the library refuses a text that has the right syntax.
struct JsonCheck : nlohmann::detail::json_sax_acceptor<Json> {
  bool parse_error(std::size_t, const std::string& token, const Json::exception& error) {
    constexpr int number_overflow = 406;
    if (error.id == number_overflow) {
      problem = "its number " + excerpt(token) + " is beyond 1.8e308; export it as a text";
    } else if (std::string_view(error.what()).contains("invalid string: surrogate")) {
      problem = R"(it has half of a surrogate pair (\ud800 to \udfff), which is no character)";
    }
    return false;
  }

  std::string problem = "it is not a JSON object";
};

Result<std::string> compact_object(std::string_view object) {
  JsonCheck syntax;
  // The library takes a null byte for the end of the text.
  if (object.contains('\0') || !Json::sax_parse(object, &syntax)) return no_record(syntax.problem);
  std::string compact = compact_json(object);
  if (!compact.starts_with('{')) return no_record("it is not a JSON object");
  return compact;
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
  auto compact = compact_object(object);
  if (!compact) return std::unexpected(compact.error());
  const Document document{.json = *std::move(compact), .key = std::move(usual_key)};
  return DocumentFields(document, {}, choice).record();
}

Result<DumpRecord> record_of_dump(std::string_view object, const FileChoice& choice) {
  const auto compact = compact_object(object);
  if (!compact) return std::unexpected(compact.error());
  const auto document = document_of(choice.source, *compact);
  if (!document) return std::unexpected(document.error());
  if (document->json.empty()) return DumpRecord{.left_out = document->left_out};
  const DocumentFields fields(*document, *compact, choice);
  if (!choice.key && document->key.empty()) {
    const bool has_id =
        choice.source == DumpSource::mongodb || choice.source == DumpSource::couchdb;
    if (has_id && value_named(members_of(document->json), "_id") == R"("")") {
      return no_record("its key is empty");
    }
    return no_record(
        "--key must name its partition key, and --sort-key its sort key if it has one" +
        fields.names());
  }
  auto record = fields.record();
  if (!record) return std::unexpected(record.error());
  return DumpRecord{.record = *std::move(record), .left_out = document->left_out};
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
