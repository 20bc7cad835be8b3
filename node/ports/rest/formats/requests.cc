#include "node/ports/rest/formats/requests.h"

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/limits.h"
#include "base/limits/transaction_limits.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/wire/expiry.h"
#include "base/wire/merging.h"
#include "base/wire/merging_limits.h"
#include "base/wire/precheck.h"
#include "node/ports/rest/formats/json.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

constexpr std::int64_t ttl_ms_most = limits::time_to_live_most.count();

/// Returns the row that the field `op` names, or the first one after a complaint.
template <class Row, std::size_t size>
const Row& row_of_op(Fields& fields, const Row (&rows)[size]) {
  const std::string op = fields.word("op");
  const auto* row = std::ranges::find(rows, op, &Row::op);
  if (row != std::end(rows)) return *row;
  std::string all;
  for (const Row& each : rows) all.append(all.empty() ? "" : ", ").append(each.op);
  fields.complain("op", "must be one of: " + all);
  return rows[0];
}

/// Reads each object of a list with `read`.
template <class Read>
auto read_each(Fields& parent, std::string_view name, std::pair<std::size_t, std::size_t> sizes,
               Read read) {
  std::vector<std::invoke_result_t<Read, Fields&>> out;
  for (const Json& item : parent.list(name, sizes.first, sizes.second)) {
    Fields fields(item, parent.place_of(name) + '[' + std::to_string(out.size()) + ']');
    out.push_back(parent.adopt(fields.finish(read(fields))));
  }
  return out;
}

template <class Read>
Result<std::invoke_result_t<Read, Fields&>> read_body(BytesView body, Read read,
                                                      TooDeep too_deep = TooDeep::refuse) {
  const auto json = parse_json(body, too_deep);
  if (!json) return std::unexpected(json.error());
  Fields fields(*json, "");
  return fields.finish(read(fields));
}

void read_keys(Fields& fields, Bytes& key, Bytes& sort_key) {
  key = fields.bytes("key");
  if (fields.find("sort_key") != nullptr) sort_key = fields.bytes("sort_key");
  const auto fine = check_key(key, sort_key);
  if (!fine) fields.complain("key", "is not valid: " + fine.error().message, fine.error().code);
}

/// An operation, and the names of the fields that it needs.
struct VerbRow {
  std::string_view op;
  merging::Verb verb;
  std::string_view name = {};
  std::string_view text = {};
  std::string_view number = {};
  std::int64_t least = INT64_MIN;
  std::int64_t most = INT64_MAX;
};
constexpr VerbRow verb_rows[] = {
    {"read", merging::Verb::read},
    {"remove_key", merging::Verb::remove_key},
    {"set_text", merging::Verb::set_text, {}, "value"},
    {"add", merging::Verb::add, {}, {}, "amount"},
    {"add_member", merging::Verb::add_member, "member"},
    {"remove_member", merging::Verb::remove_member, "member"},
    {"set_field", merging::Verb::set_field, "field", "value"},
    {"add_to_field", merging::Verb::add_to_field, "field", {}, "amount"},
    {"remove_field", merging::Verb::remove_field, "field"},
    {"expire_in", merging::Verb::expire_in, {}, {}, "ms", 0, ttl_ms_most},
    {"expire_at", merging::Verb::expire_at, {}, {}, "ms", 0, std::int64_t{1} << 48},
    {"persist", merging::Verb::persist},
};

Bytes read_change(Fields& parent, bool has_context) {
  std::deque<Bytes> kept;
  const auto read = [&kept](Fields& fields) {
    const VerbRow& row = row_of_op(fields, verb_rows);
    merging::Operation out{.verb = row.verb};
    if (!row.name.empty()) out.name = kept.emplace_back(fields.bytes(row.name));
    if (!row.text.empty()) out.text = kept.emplace_back(fields.bytes(row.text));
    if (!row.number.empty()) out.number = fields.number(row.number, row.least, row.most);
    if (out.verb != merging::Verb::expire_at) return out;
    if (const auto fine = wire::check_expiry_unit(static_cast<std::uint64_t>(out.number)); !fine) {
      fields.complain(row.number, "is wrong: " + fine.error().message);
    }
    return out;
  };
  return merging::encode(
      {.operations = read_each(parent, "operations", {1, limits::merging_operations}, read),
       .only_seen = has_context});
}

struct KindRow {
  std::string_view op;
  RecordRequest::Kind kind;
};
constexpr KindRow kind_rows[] = {{"get", RecordRequest::Kind::get},
                                 {"put", RecordRequest::Kind::put},
                                 {"delete", RecordRequest::Kind::remove},
                                 {"change", RecordRequest::Kind::change}};

RecordRequest read_record_request(Fields& fields) {
  using Kind = RecordRequest::Kind;
  RecordRequest out{.kind = row_of_op(fields, kind_rows).kind};
  read_keys(fields, out.key, out.sort_key);
  if (out.kind == Kind::get) return out;
  if (fields.find("context") != nullptr)
    out.context = fields.adopt(parse_context(fields.word("context")));
  if (out.kind == Kind::change) out.value = read_change(fields, out.context.has_value());
  if (out.kind != Kind::change && fields.find("precheck") != nullptr) {
    const auto precheck = wire::precheck_named(fields.word("precheck"));
    if (!precheck) fields.complain("precheck", "must be unchanged or absent");
    out.precheck = precheck.value_or(wire::Precheck::none);
  }
  if (out.kind != Kind::put) return out;
  out.value = fields.bytes("value");
  if (fields.find("ttl_ms") != nullptr) {
    out.ttl_ms = static_cast<std::uint64_t>(fields.number("ttl_ms", 1, ttl_ms_most));
  }
  if (fields.find("expires_ms") == nullptr) return out;
  out.expires_ms = static_cast<std::uint64_t>(fields.number("expires_ms", 1));
  if (out.ttl_ms != 0) fields.complain("expires_ms", "cannot be given together with ttl_ms");
  if (const auto fine = wire::check_expiry_unit(out.expires_ms); !fine) {
    fields.complain("expires_ms", "is wrong: " + fine.error().message);
  }
  return out;
}

BatchRequests read_batch(Fields& body) {
  BatchRequests out;
  for (const Json& item : body.list("requests", 0, limits::rest_batch_requests)) {
    Fields fields(item, "requests[" + std::to_string(out.size()) + ']');
    out.push_back(fields.finish(read_record_request(fields)));
  }
  return out;
}

std::uint64_t read_revision(Fields& fields, std::string_view name) {
  return static_cast<std::uint64_t>(fields.number(name, 0));
}

Result<Transaction::Step> with_condition(const Json& condition, std::string place,
                                         Transaction::Step step) {
  using wire::Condition;
  Fields fields(condition, std::move(place));
  if (fields.find("present") != nullptr) {
    step.numbers.condition = fields.truth("present") ? Condition::present : Condition::absent;
  } else if (fields.find("revision") != nullptr) {
    step.numbers.condition = Condition::revision;
    step.numbers.revision = read_revision(fields, "revision");
  } else if (fields.find("value") != nullptr) {
    step.numbers.condition = Condition::value;
    step.expected = fields.bytes("value");
  } else if (fields.find("at_least") != nullptr || fields.find("at_most") != nullptr) {
    wire::Bounds bounds;
    if (fields.find("at_least") != nullptr) bounds.at_least = fields.number("at_least");
    if (fields.find("at_most") != nullptr) bounds.at_most = fields.number("at_most");
    if (bounds.at_least > bounds.at_most) fields.complain("at_most", "is below at_least");
    step.numbers.condition = Condition::bounds;
    step.expected = wire::encode(bounds);
  } else if (condition.items.empty()) {
    fields.complain("present", "is missing");
  } else {
    fields.complain(condition.items.front().name, "is unknown or null");
  }
  auto out = fields.finish(std::move(step));
  if (!out) {
    out.error().message +=
        "; a condition has either present, revision, value, or bounds (at_least, at_most or both)";
  }
  return out;
}

struct ActionRow {
  std::string_view op;
  wire::Action action;
};
constexpr ActionRow action_rows[] = {
    {"read", wire::Action::read},     {"put", wire::Action::put},
    {"delete", wire::Action::remove}, {"add", wire::Action::add},
    {"append", wire::Action::append}, {"expire", wire::Action::expire},
    {"clear", wire::Action::clear}};

Transaction::Step read_step(Fields& fields) {
  using wire::Action;
  Transaction::Step out;
  const Action action = out.numbers.action = row_of_op(fields, action_rows).action;
  // A client that names a sort key here expects to lose only that record.
  if (action == Action::clear && fields.find("sort_key") != nullptr &&
      !fields.bytes("sort_key").empty()) {
    fields.complain("sort_key", "does not apply to clear, which deletes all records of the key");
  }
  read_keys(fields, out.key, out.sort_key);
  if (action == Action::put || action == Action::append) out.value = fields.bytes("value");
  if (action == Action::add) out.numbers.amount = fields.number("amount");
  if (action == Action::expire || (action == Action::put && fields.find("ttl_ms") != nullptr)) {
    out.numbers.time_to_live_ms =
        static_cast<std::uint64_t>(fields.number("ttl_ms", 0, ttl_ms_most));
  }
  const Json* condition = fields.find("if");
  if (condition == nullptr) return out;
  return fields.adopt(with_condition(*condition, fields.place_of("if"), std::move(out)));
}

/// Returns true if the value of If-Match or If-None-Match names the revision.
bool names_revision(std::string_view tags, std::optional<std::uint64_t> revision, bool takes_weak) {
  if (tags == "*") return true;
  if (!revision) return false;
  // Writes also take a revision without its quotes, because shells remove them.
  if (whole_number(tags) == revision) return true;
  const std::string own = '"' + std::to_string(*revision) + '"';
  while (!tags.empty()) {
    const auto [first, rest] = cut_at(tags, ',');
    if (trimmed(first) == own || (takes_weak && trimmed(first) == "W/" + own)) return true;
    tags = rest;
  }
  return false;
}

/// Returns true for `*`, for a revision without its quotes, and for a list of ETags.
bool is_tag_list(std::string_view text) {
  if (text == "*" || whole_number(text)) return true;
  text = trimmed(text, ", \t");
  if (text.empty()) return false;
  while (!text.empty()) {
    if (text.starts_with("W/")) text.remove_prefix(2);
    const std::size_t end = text.find('"', 1);
    if (!text.starts_with('"') || end == std::string_view::npos) return false;
    text = trimmed(text.substr(end + 1));
    if (!text.empty() && !text.starts_with(',')) return false;
    text = trimmed(text, ", \t");
  }
  return true;
}

Result<void> read_condition(const http::Request& request, RecordRequest& write) {
  const std::string* match = http::find_value(request.headers, "if-match");
  const std::string* none_match = http::find_value(request.headers, "if-none-match");
  if (match == nullptr && none_match == nullptr) return {};
  if (match != nullptr && !is_tag_list(*match))
    return invalid("If-Match must be * or the ETag of a read, or a list of ETags");
  if (none_match != nullptr && !is_tag_list(*none_match))
    return invalid("If-None-Match must be * or a list of ETags");
  write.condition = wire::Condition::revision;
  if (match == nullptr && *none_match == "*") {
    write.condition = wire::Condition::absent;
  } else if (none_match == nullptr && *match == "*") {
    write.condition = wire::Condition::present;
  } else {
    const auto only = none_match == nullptr ? whole_number(http::unquoted(*match)) : std::nullopt;
    write.revision = only.value_or(0);
    write.has_tag_lists = !only;
  }
  return {};
}

}  // namespace

void RecordRequest::set_time_to_live(WallTime now) {
  ttl_ms = static_cast<std::uint64_t>(wire::time_to_live_until(expires_ms, now).count());
}

int status_of_read(const http::Request& request, std::optional<std::uint64_t> revision) {
  const std::string* match = http::find_value(request.headers, "if-match");
  if (match != nullptr && !names_revision(*match, revision, false)) return 412;
  const std::string* none_match = http::find_value(request.headers, "if-none-match");
  return none_match != nullptr && names_revision(*none_match, revision, true) ? 304 : 200;
}

Result<void> read_write_headers(const http::Request& request, RecordRequest& write) {
  // An upload that resumes, as with curl -C, would replace the value with its last part.
  if (request.has_header("content-range"))
    return invalid(
        "a write cannot change a part of a value; send all of it, without Content-Range");
  if (const std::string* text = http::find_value(request.headers, "coterie-expires-ms")) {
    write.expires_ms = whole_number(*text).value_or(0);
    if (write.expires_ms == 0 || write.kind != RecordRequest::Kind::put) {
      return invalid(
          "Coterie-Expires-Ms is for a PUT, and must be a time in milliseconds since 1970");
    }
    if (auto fine = wire::check_expiry_unit(write.expires_ms); !fine) return fine;
  }
  const std::string* context_text = http::find_value(request.headers, "coterie-context");
  if (auto fine = read_condition(request, write); !fine || context_text == nullptr) return fine;
  auto context = parse_context(*context_text);
  if (!context) return std::unexpected(context.error());
  write.context = *std::move(context);
  if (write.condition == wire::Condition::none) return {};
  return invalid("give only one of Coterie-Context, If-Match and If-None-Match");
}

bool write_may_replace(const http::Request& request, std::uint64_t revision) {
  const auto names = [revision](std::string_view tags, bool takes_weak) {
    return tags == "*" ? revision != 0 : names_revision(tags, revision, takes_weak);
  };
  const std::string* match = http::find_value(request.headers, "if-match");
  const std::string* none_match = http::find_value(request.headers, "if-none-match");
  return (match == nullptr || names(*match, false)) &&
         (none_match == nullptr || !names(*none_match, true));
}

Result<void> check_no_conditions(const http::Request& request, bool is_blind) {
  const auto refusal = [](const std::string& header) {
    return invalid("the header " + header + " applies only to a request for one key");
  };
  if (request.has_header("if-match")) return refusal("If-Match");
  // These resources have no ETags, so If-None-Match with a list of them is true.
  if (request.header("if-none-match") == "*") return refusal("If-None-Match: *");
  if (is_blind && request.has_header("coterie-context")) return refusal("Coterie-Context");
  return {};
}

Result<wire::SortKeyRange> range_to_delete(const http::Request& request, const Parameters& asked) {
  if (asked.key.empty())
    return invalid(
        "the delete of a range needs the parameter key; it never deletes a whole bucket");
  const std::pair<std::string, BytesView> bounds[] = {
      {"from", asked.from}, {"to", asked.to}, {"prefix", asked.prefix}};
  for (const auto& [name, bound] : bounds) {
    // An empty bound usually comes from a shell variable that is not set.
    if (bound.empty() && request.has_parameter(name))
      return invalid("the parameter " + name +
                     " is empty; to delete without this bound, leave it out");
  }
  for (const auto& [name, value] : request.headers) {
    if (name.starts_with("if-") || name == "coterie-context" || name == "coterie-expires-ms" ||
        name == "range" || name == "content-range") {
      return invalid("the header " + shown(name) + " does not apply to the delete of a range");
    }
  }
  return sort_keys_of(asked);
}

Result<Bytes> parse_change(BytesView body, bool has_context) {
  return read_body(body,
                   [has_context](Fields& fields) { return read_change(fields, has_context); });
}

Result<BatchRequests> parse_batch(BytesView body) {
  return read_body(body, read_batch, TooDeep::drop);
}

bool Transaction::is_batch() const {
  return steps.size() <= limits::batch_steps &&
         std::ranges::all_of(steps,
                             [this](const Step& step) { return step.key == steps.front().key; });
}

Result<Transaction> parse_transaction(BytesView body) {
  return read_body(body, [](Fields& fields) {
    Transaction out{.steps = read_each(fields, "steps", {1, limits::transaction_keys}, read_step)};
    if (fields.find("after_revision") == nullptr) return out;
    out.after_revision = read_revision(fields, "after_revision");
    out.wait = limits::rest_wait_default;
    if (fields.find("wait_ms") != nullptr) {
      out.wait =
          std::chrono::milliseconds(fields.number("wait_ms", 0, limits::rest_wait_most.count()));
    }
    if (!out.is_batch() || std::ranges::any_of(out.steps, &Transaction::Step::writes)) {
      fields.complain("after_revision", "needs at most 1000 steps that all read the same key");
    }
    return out;
  });
}

Result<CursorBody> parse_cursor_body(BytesView body, bool may_have_revision) {
  return read_body(body, [may_have_revision](Fields& fields) {
    CursorBody out;
    if (may_have_revision && fields.find("revision") != nullptr)
      out.revision = read_revision(fields, "revision");
    if (fields.find("cursor") == nullptr) return out;
    out.cursor = from_any_base64(fields.word("cursor"));
    if (!out.cursor) fields.complain("cursor", "must be the cursor of a page, unchanged");
    return out;
  });
}

}  // namespace coterie::rest
