#include "tools/coterie/dumps/stores.h"

#include <algorithm>
#include <utility>

#include "base/text/text.h"
#include "tools/coterie/dumps/json_text.h"
#include "tools/coterie/dumps/typed_json.h"

namespace coterie::tool {
namespace {

bool has_member(const JsonMembers& members, std::string_view name) {
  return !value_named(members, name).empty();
}

bool is_dynamodb_change(const JsonMembers& members) {
  return has_member(members, "Metadata") && is_dynamodb_item(value_named(members, "Keys"));
}

bool is_member_of_wrapper(const JsonMember& member) {
  constexpr std::string_view names =
      " Items Count ScannedCount ConsumedCapacity LastEvaluatedKey NextToken ResponseMetadata rows "
      "total_rows offset update_seq docs new_edits bookmark warning results last_seq pending "
      "execution_stats ";
  return names.contains(' ' + member.name + ' ');
}

/// Returns the source that wraps its records in such a member.
DumpSource source_of_list(const JsonMember& list, DumpSource known) {
  if (!list.value.starts_with('[')) return DumpSource::none;
  const std::string_view first = list.value.substr(1);
  const bool is_sure = known != DumpSource::none || first == "]";
  if (list.name == "Items" && (is_sure || is_dynamodb_item(first))) return DumpSource::dynamodb;
  const JsonMembers row = members_of(first);
  const bool is_row = has_member(row, "doc") || (has_member(row, "key") && has_member(row, "id"));
  const bool is_couchdb = (list.name == "docs" && (is_sure || has_member(row, "_id"))) ||
                          ((list.name == "rows" || list.name == "results") && (is_sure || is_row));
  return is_couchdb ? DumpSource::couchdb : DumpSource::none;
}

/// Returns the path of the first list of objects, or an empty string.
std::string first_list(const JsonMembers& members, int levels) {
  for (const auto& [name, value] : members) {
    if (value.starts_with("[{")) return name;
    if (levels == 1 || !value.starts_with('{')) continue;
    const std::string inner = first_list(members_of(value), levels - 1);
    if (!inner.empty()) return std::string(name).append(".").append(inner);
  }
  return {};
}

DumpForm form_of_json(std::string_view json, DumpSource known) {
  const bool is_array = json.starts_with('[');
  if (is_array) json.remove_prefix(1);
  const JsonMembers top = members_of(json);
  const bool has_id = has_member(top, "_id");
  const bool may_wrap =
      known == DumpSource::none ? std::ranges::all_of(top, is_member_of_wrapper) : !has_id;
  for (const JsonMember& member : top) {
    const DumpSource source = may_wrap ? source_of_list(member, known) : DumpSource::none;
    if (source == DumpSource::none || (known != DumpSource::none && known != source)) continue;
    return {.source = source,
            .list = member.name,
            .is_encoded = member.value != "[]",
            .is_long_list = member.value.data() + member.value.size() == json.data() + json.size()};
  }
  if (has_member(top, "manifestFilesS3Key") || has_member(top, "dataFileS3Key")) {
    return {.advice = "This is a manifest of DynamoDB. The records are in data/*.json.gz"};
  }
  const bool wraps_item = top.size() == 1 && is_dynamodb_item(value_named(top, "Item"));
  if (wraps_item || is_dynamodb_item(json) || is_dynamodb_change(top)) {
    return {.source = DumpSource::dynamodb, .is_encoded = true};
  }
  if (has_mongodb_types(json)) return {.source = DumpSource::mongodb, .is_encoded = true};
  if (has_id)
    return {.source = has_member(top, "_rev") ? DumpSource::couchdb : DumpSource::mongodb};
  const std::string list = first_list(top, 3);
  if (list.empty()) return {};
  const DumpSource source = source_of_list({list, value_named(top, list)}, DumpSource::none);
  const std::string option = source == DumpSource::none
                                 ? "--list " + json_string(list)
                                 : std::string("--source ") + name_of_source(source).word;
  return {.advice = "If the records are the objects in the list " + json_string(list) + ", add " +
                    option};
}

Result<Document> dynamodb_document(std::string_view object) {
  const JsonMembers members = members_of(object);
  if (is_dynamodb_change(members)) {
    return fail(ErrorCode::invalid_argument,
                "it is a change in an incremental export; make a full export");
  }
  const std::string_view item = members.size() == 1 ? value_named(members, "Item") : "";
  // An item without a wrapper may have one attribute that is called Item.
  auto plain = plain_dynamodb_item(item.starts_with('{') ? item : object);
  if (!plain && is_dynamodb_item(object)) plain = plain_dynamodb_item(object);
  if (!plain) return std::unexpected(plain.error());
  return Document{.json = *std::move(plain)};
}

Result<Document> couchdb_document(std::string_view object) {
  const JsonMembers row = members_of(object);
  const bool is_row = !has_member(row, "_id");
  if (is_row && value_named(row, "error") == "\"not_found\"") {
    return Document{.left_out = "rows of keys that were not found"};
  }
  if (is_row && has_member(row, "error")) {
    return fail(ErrorCode::invalid_argument,
                "it is an error message of CouchDB: " + std::string(value_named(row, "error")));
  }
  const std::string_view json = is_row ? value_named(row, "doc") : object;
  const JsonMembers fields = members_of(json);
  const bool is_deleted_row =
      is_row && (value_named(row, "deleted") == "true" ||
                 value_named(members_of(value_named(row, "value")), "deleted") == "true");
  if (is_deleted_row || value_named(fields, "_deleted") == "true") {
    return Document{.left_out = "deleted documents"};
  }
  if (!json.starts_with('{')) {
    return fail(ErrorCode::invalid_argument,
                "it has no document. Export with ?include_docs=true, or read the rows as they are "
                "with --list rows --key id, and without --source");
  }
  const std::string_view id =
      has_member(fields, "_id") ? value_named(fields, "_id") : value_named(row, "id");
  if (!id.starts_with('"')) return fail(ErrorCode::invalid_argument, "its _id is not a text");
  Document out{.key = text_of_json(id)};
  if (out.key.starts_with("_design/")) return Document{.left_out = "design documents"};
  out.json = json;
  if (value_named(fields, "_attachments").contains(R"("stub":true)")) {
    out.left_out = "attachments of documents, which only an export with attachments=true has";
  }
  return out;
}

}  // namespace

DumpForm dump_form_of(std::string_view head, DumpSource known) {
  if (head.size() > 9 && head.substr(5, 4) == std::string_view("_id\0", 4)) {
    return {.advice = "This is BSON. Use mongoexport, or convert the file with bsondump"};
  }
  head = trimmed(head, " \t\r\n");
  if (head.starts_with("[json]")) return {.source = DumpSource::cassandra, .is_cqlsh_table = true};
  if (head.starts_with('{') || head.starts_with('['))
    return form_of_json(compact_json(head), known);
  if (head.starts_with("$ion_1_0")) {
    return {.advice = "This is Amazon Ion. Export the table with --export-format DYNAMODB_JSON"};
  }
  const DumpSource encoder = encoder_of_csv(head);
  if (encoder != DumpSource::mongodb && head.starts_with("_id,")) {
    return {.source = DumpSource::mongodb};
  }
  return {.source = encoder, .is_encoded = encoder != DumpSource::none};
}

DumpSource encoder_of_csv(std::string_view text) {
  if (text.contains("\nObjectId(") || text.contains(",ObjectId(")) return DumpSource::mongodb;
  const bool has_escapes = text.contains(R"(\\\\)") || text.contains(R"(\\n)");
  return has_escapes ? DumpSource::cassandra : DumpSource::none;
}

Result<Document> document_of(DumpSource source, std::string_view object) {
  if (source == DumpSource::dynamodb) return dynamodb_document(object);
  if (source == DumpSource::couchdb) return couchdb_document(object);
  if (source != DumpSource::mongodb) return Document{.json = std::string(object)};
  auto plain = plain_mongodb_value(object);
  if (!plain) return std::unexpected(plain.error());
  std::string key = text_of_json(value_named(members_of(*plain), "_id"));
  return Document{.json = *std::move(plain), .key = std::move(key)};
}

std::string missing_pages(std::string_view wrapper, std::uint64_t records) {
  const JsonMembers members = members_of(wrapper);
  if (value_named(members, "LastEvaluatedKey").starts_with('{') ||
      value_named(members, "NextToken").starts_with('"')) {
    return "the scan goes on after this page, so the table may have more items";
  }
  if (const auto pending = whole_number(value_named(members, "pending")).value_or(0); pending > 0) {
    return std::to_string(pending) + " more changes are pending after this page";
  }
  if (const auto bookmark = value_named(members, "bookmark");
      bookmark.starts_with('"') && bookmark != R"("nil")") {
    return "it has a bookmark, so more documents may follow. Without a limit, _find returns only "
           "25";
  }
  const std::uint64_t total = whole_number(value_named(members, "total_rows")).value_or(0);
  if (total <= records) return {};
  return "it has " + std::to_string(records) + " of the database's " + std::to_string(total) +
         " rows";
}

}  // namespace coterie::tool
