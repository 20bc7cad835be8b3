#include "node/ports/admin/data_requests.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/utf8.h"
#include "node/accounts/visitor.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/reading_limits.h"
#include "node/ports/admin/api/records_admin.h"
#include "node/ports/admin/api/redis_keys.h"
#include "node/ports/admin/redis_views.h"
#include "node/ports/admin/routes.h"

namespace coterie::admin {
namespace data_requests {
namespace {

/// The body of a request. CONSOLE_ROUTES.md describes its fields.
struct Asked {
  std::string action, bucket, index, query, cursor, context, expires_ms, precheck;
  Bytes key, sort_key, body;
};

enum class Form : std::uint8_t {
  text,
  base64,
  word,  ///< visible ASCII, because the text goes into the head of a request as it is
};
struct FieldRow {
  std::string_view name;
  std::string Asked::*place;
  Form form;
};
constexpr FieldRow field_rows[] = {{"action", &Asked::action, Form::word},
                                   {"bucket", &Asked::bucket, Form::text},
                                   {"index", &Asked::index, Form::text},
                                   {"query", &Asked::query, Form::word},
                                   {"cursor", &Asked::cursor, Form::text},
                                   {"context", &Asked::context, Form::word},
                                   {"expires_ms", &Asked::expires_ms, Form::word},
                                   {"precheck", &Asked::precheck, Form::text},
                                   {"key_base64", &Asked::key, Form::base64},
                                   {"sort_key_base64", &Asked::sort_key, Form::base64},
                                   {"body_base64", &Asked::body, Form::base64}};

std::unexpected<Error> bad_field(const std::string& name, const std::string& why) {
  return fail(ErrorCode::invalid_argument, "the field \"" + name + "\" " + why);
}

Result<void> read_field(const std::string& name, const nlohmann::json& value, Asked& out) {
  const auto* row = std::ranges::find(field_rows, name, &FieldRow::name);
  if (row == std::end(field_rows)) return bad_field(name, "is unknown");
  if (!value.is_string()) return bad_field(name, "must be a string");
  std::optional<Bytes> text = value.get<std::string>();
  if (row->form == Form::base64) text = from_base64(*text);
  if (!text) return bad_field(name, "must be in base64 with padding");
  const auto is_visible = [](char each) { return each > ' ' && each <= '~'; };
  if (row->form == Form::word && !std::ranges::all_of(*text, is_visible)) {
    return bad_field(name, "may have only visible ASCII characters");
  }
  out.*row->place = *std::move(text);
  return {};
}

/// Returns the first mistake. `out` gets all valid fields even then, because the audit log shows
/// them.
Result<void> read_asked(const std::string& body, Asked& out) {
  // Each array, object or element takes memory, and the user's rights are not checked yet.
  const auto begins_part = [](char each) { return each == '[' || each == '{' || each == ','; };
  if (std::ranges::count_if(body, begins_part) > limits::admin_data_parts) {
    return fail(ErrorCode::invalid_argument,
                "the body must be a JSON object with a few strings, and with at most " +
                    std::to_string(limits::admin_data_parts) + " commas and opening brackets");
  }
  // The ordered kind of object would need quadratic time for a body with many fields.
  const auto json = nlohmann::json::parse(body, nullptr, false);
  if (!json.is_object()) return fail(ErrorCode::invalid_argument, "the body must be a JSON object");
  Result<void> first;
  for (auto field = json.begin(); field != json.end(); ++field) {
    const auto fine = read_field(field.key(), field.value(), out);
    if (first && !fine) first = fine;
  }
  return first;
}

bool only_reads(std::string_view action) {
  return action == "buckets" || action == "list" || action == "get" || action == "find" ||
         action == "redis";
}

/// Returns the HTTP method of an action that writes, or an empty text.
std::string_view write_method(std::string_view action) {
  if (action == "put") return "PUT";
  if (action == "delete") return "DELETE";
  return action == "change" ? "POST" : "";
}

Json bucket_entry(const Bucket& bucket, const RingView& view) {
  Json out = {{"name", bucket.name},
              {"kind", bucket.is_linearizable() ? "linearizable" : "eventual"},
              {"is_redis", !layouts_of(bucket, view).empty()},
              {"indexes", Json::array()}};
  if (bucket.database_number) out["redis_database"] = *bucket.database_number;
  if (!bucket.is_linearizable()) {
    out["resolver"] = name_of(bucket.resolver);
    out["r"] = quorum_text(bucket.r_sites, bucket.r);
    out["w"] = quorum_text(bucket.w_sites, bucket.w);
    out["sloppy"] = bucket.sloppy;
  }
  for (const Index& index : bucket.indexes) {
    out["indexes"].push_back({{"name", index.name}, {"fields", index.fields}});
    for (const FieldType type : index.types) {
      out["indexes"].back()["types"].push_back(field_type_names.at(std::to_underlying(type)));
    }
    if (!index.same_element.empty()) out["indexes"].back()["same_element"] = index.same_element;
  }
  return out;
}

/// Adds the port's warning to a page of records, as the member "warning".
Result<InnerAnswer> with_warning(Result<InnerAnswer> page) {
  if (page && page->status == 200 && !page->warning.empty()) {
    page->body.insert(1, "\"warning\":" + Json(page->warning).dump() + ',');
  }
  return page;
}

/// One request of a user who has logged in, or who needs no log-in.
struct Call {
  const InnerPort& port;
  const HttpRequest& request;
  const RingView& view;
  const Asked& asked;

  [[nodiscard]] Result<InnerAnswer> run() const {
    const std::string& action = asked.action;
    if (action == "buckets") return buckets();
    if (action == "list") return list();
    if (action == "get") return get();
    if (action == "find") {
      return with_warning(
          send({.target = "/indexes/" + percent_encoded(asked.index) + '?' + asked.query}));
    }
    if (action == "redis") {
      const auto read = [this](const std::string& query) { return range(query); };
      return read_redis_key(read, layouts(), asked.key, asked.cursor);
    }
    if (!write_method(action).empty()) return write();
    return bad_field("action", "must be buckets, list, find, get, redis, put, delete or change");
  }

  /// The target of `inner` is relative to the bucket.
  [[nodiscard]] Result<InnerAnswer> send(InnerRequest inner) const {
    inner.target = "/v1/buckets/" + percent_encoded(asked.bucket) + inner.target;
    return port.ask(inner, {.theirs = request.from, .ours = {}, .certificate_user = request.user});
  }

  [[nodiscard]] Result<InnerAnswer> range(const std::string& query) const {
    return send({.target = "/keys?" + query});
  }

  [[nodiscard]] std::string key_target() const {
    return "/keys/" + percent_encoded(asked.key) + "?sort_key=" + percent_encoded(asked.sort_key);
  }

  [[nodiscard]] std::vector<KeyLayout> layouts() const {
    const Bucket* bucket = view.epoch->bucket(asked.bucket);
    return bucket == nullptr ? std::vector<KeyLayout>() : layouts_of(*bucket, view);
  }

  [[nodiscard]] InnerAnswer buckets() const {
    Json all = Json::array();
    for (const Bucket& bucket : view.epoch->buckets()) {
      if (may_browse(request, bucket)) all.push_back(bucket_entry(bucket, view));
    }
    return {.status = 200, .context = {}, .body = Json{{"buckets", std::move(all)}}.dump()};
  }

  [[nodiscard]] Result<InnerAnswer> list() const {
    auto page = range(asked.query);
    // In a Redis database, the warning says that the port serves no keys, but the console does.
    if (layouts().empty()) return with_warning(std::move(page));
    if (page && page->status == 200) page->body = with_redis_keys(page->body);
    return page;
  }

  [[nodiscard]] Result<InnerAnswer> get() const {
    auto answer = send({.target = key_target() + "&format=json"});
    // A key without a value has a context, too. The first write needs it.
    if (answer && answer->status == 404 && !answer->context.empty()) {
      answer->status = 200;
      answer->body = Json{{"context", answer->context}, {"values", Json::array()}}.dump();
    }
    return answer;
  }

  [[nodiscard]] Result<InnerAnswer> write() const {
    // Without a context, the HTTP port would replace values that the user has not seen.
    if (asked.context.empty()) return bad_field("context", "is missing; take it from a get");
    std::string lines = "Coterie-Context: " + asked.context + "\r\n";
    if (!asked.expires_ms.empty()) lines += "Coterie-Expires-Ms: " + asked.expires_ms + "\r\n";
    std::string target = key_target();
    if (!asked.precheck.empty()) target += "&precheck=" + percent_encoded(asked.precheck);
    return send({.method = write_method(asked.action),
                 .target = std::move(target),
                 .lines = std::move(lines),
                 .body = asked.body});
  }
};

HttpAnswer passed_on(Result<InnerAnswer> inner) {
  if (!inner) return refusal(inner.error());
  // Siblings have the status 300, and a write has no body.
  return {.status = inner->status < 400 ? 200 : inner->status,
          .body = inner->body.empty() ? std::string("{}\n") : std::move(inner->body)};
}

accounts::Audit::Entry audit_entry(const HttpRequest& request, const Asked& asked,
                                   const HttpAnswer& answer) {
  accounts::Audit::Entry entry{.event = "order",
                               .user = request.user,
                               .origin = request.visitor->origin(),
                               .details = {{"path", request.path}}};
  const auto add = [&entry](const std::string& name, const Bytes& bytes) {
    if (bytes.empty()) return;
    const bool is_text = is_utf8(bytes);
    entry.details[is_text ? name : name + "_base64"] = is_text ? bytes : to_base64(bytes);
  };
  add("action", asked.action);
  add("bucket", asked.bucket);
  add("key", asked.key);
  add("sort_key", asked.sort_key);
  if (answer.status != 200) {
    entry.result = Json::parse(answer.body).at("error").at("code").get<std::string>();
  }
  return entry;
}

/// Fills `asked`. Returns the ring if the request may go to the inner port.
Result<std::shared_ptr<const RingView>> admit(const HttpRequest& request, const Source& source,
                                              Asked& asked) {
  const auto fine = read_asked(request.body, asked);
  if (const auto wrong = bad_post(request)) return std::unexpected(*wrong);
  // The local user of `cluster-admin` has no account that the inner port could check.
  if (request.visitor == nullptr || request.visitor->user() != request.account) {
    return fail(ErrorCode::forbidden, "log in with a user's account");
  }
  if (!fine) return std::unexpected(fine.error());
  const auto status = source.status();
  if (!status) return std::unexpected(status.error());
  if (status->view == nullptr) return fail(ErrorCode::unavailable, "the cluster is forming");
  // The other ports wait for the same conditions; see Lifecycle::serves_ports().
  if (!status->obstacle.empty()) return fail(ErrorCode::unavailable, status->obstacle);
  if (status->shards.empty()) {
    return fail(ErrorCode::unavailable, "the node's shards do not serve now; try again later");
  }
  return status->view;
}

HttpAnswer answer_data(const HttpRequest& request, const Source& source, const InnerPort& port) {
  Asked asked;
  const auto view = admit(request, source, asked);
  HttpAnswer out =
      view ? passed_on(Call{port, request, **view, asked}.run()) : refusal(view.error());
  if (!request.is_post || request.visitor == nullptr || only_reads(asked.action)) return out;
  const auto entry = audit_entry(request, asked, out);
  accounts::Audit& audit = request.visitor->accounts().audit();
  // A refused request has changed nothing, and any user can send it.
  const bool is_refused = !view || out.status / 100 == 4;
  is_refused ? audit.record_limited(entry) : audit.record(entry);
  return out;
}

}  // namespace
}  // namespace data_requests

HttpServer::Handler with_data(HttpServer::Handler others, Source source, InnerPort port) {
  return [rest = std::move(others), node = std::move(source),
          port](const HttpRequest& request) -> HttpAnswer {
    if (request.path != data_path) return rest(request);
    try {
      return data_requests::answer_data(request, node, port);
    } catch (const std::exception& error) {
      return refusal({.code = ErrorCode::internal, .message = error.what()});
    }
  };
}

}  // namespace coterie::admin
