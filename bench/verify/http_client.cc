#include "bench/verify/http_client.h"

#include <cstdint>
#include <exception>
#include <map>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "base/wire/merging.h"
#include "bench/verify/history_file.h"
#include "tools/cli/quorum_option.h"

namespace coterie::bench::verify {
namespace {

using Body = nlohmann::json;
using Headers = std::map<std::string, std::string>;
/// The parameters of a URL. Those with an empty value are left out.
using Parameters = std::map<std::string, std::string>;

constexpr const char* context_header = "coterie-context";
constexpr const char* session_header = "coterie-session";

std::string url_of(const std::string& bucket, const std::string& route,
                   const Parameters& parameters) {
  std::string url = "/v1/buckets/" + bucket + route;
  for (const auto& [parameter, value] : parameters) {
    if (!value.empty())
      url += (url.contains('?') ? "&" : "?") + parameter + "=" + percent_encoded(value);
  }
  return url;
}

std::string number_parameter(std::uint32_t number) {
  return number == 0 ? "" : std::to_string(number);
}

std::string quorum_parameter(client::Quorum quorum) {
  for (const auto& [word, count] : tool::quorum_names) {
    if (count == quorum.count) return std::string(word);
  }
  return number_parameter(quorum.count);
}

std::string url_of(const client::Key& key, Parameters parameters) {
  parameters["sort_key"] = key.sort_key;
  return url_of(key.bucket, "/keys/" + percent_encoded(key.partition_key), parameters);
}

std::string url_of(const client::Key& key, const client::PutOptions& options) {
  return url_of(key,
                Parameters{{"r", quorum_parameter(options.r)}, {"w", quorum_parameter(options.w)}});
}

template <class Options>
Parameters page_parameters(const Bytes& partition_key, const client::Cursor& cursor,
                           const Options& options) {
  return {{"key", partition_key},
          {"cursor", cursor.bytes},
          {"r", quorum_parameter(options.r)},
          {"limit", number_parameter(options.page_records)}};
}

std::string context_text(const client::Context& context) {
  return context.is_empty() ? "none" : context.bytes();
}

/// The workloads write only UTF-8. So they take the object for other bytes as a foreign value.
Bytes bytes_in(const Body& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

// These functions throw if an answer has another form, as the JSON library does.

std::vector<client::Sibling> siblings_in(const Body& record) {
  std::vector<client::Sibling> siblings;
  for (const Body& value : record.at("values")) {
    if (value.at("type") != "set") {
      const bool is_counter = value.at("type") == "counter";
      siblings.push_back(
          {.value = bytes_in(value.at("value")),
           .type = is_counter ? client::ValueType::counter : client::ValueType::text});
      continue;
    }
    client::TypedValue set{.type = client::ValueType::set};
    for (const Body& member : value.at("members")) set.members.insert(bytes_in(member));
    siblings.push_back(client::encode_value(set));
  }
  return siblings;
}

client::ScanPage page_in(const Headers& /*headers*/, const Body& body) {
  client::ScanPage page{.is_last = body.at("cursor").is_null()};
  if (!page.is_last) page.next.bytes = body.at("cursor").get<std::string>();
  for (const Body& record : body.at("records")) {
    page.records.push_back(
        {.sort_key = bytes_in(record.at("sort_key")), .siblings = siblings_in(record)});
  }
  return page;
}

client::PutResult written_in(const Headers& headers, const Body& body) {
  client::PutResult result{.is_weak = headers.contains("coterie-weak") || body.contains("weak")};
  if (const auto context = headers.find(context_header); context != headers.end()) {
    result.context = client::Context::from_bytes(context->second);
  }
  if (!body.contains("results")) return result;
  for (const Body& each : body.at("results")) {
    result.outcomes.push_back({.number = std::stoll(each.at("outcome").get<std::string>())});
  }
  return result;
}

/// The field `executed` says whether a write is in doubt, because HTTP clients rely on it.
Error error_in(const Body& body) {
  const Body& error = body.at("error");
  ErrorCode code = error_named(error.at("code").get<std::string>());
  if (executed(code) == Executed::unknown) code = ErrorCode::refused;
  return {.code = error.at("executed") == "no" ? code : ErrorCode::unknown_outcome,
          .message = error.at("message").get<std::string>()};
}

Body operation_json(const merging::Operation& operation) {
  if (operation.verb == merging::Verb::add) {
    return {{"op", "add"}, {"amount", std::to_string(operation.number)}};
  }
  return {{"op", operation.verb == merging::Verb::add_member ? "add_member" : "remove_member"},
          {"member", std::string(operation.name)}};
}

Body step_json(const client::Transaction::Step& step) {
  const client::Change& change = step.change;
  Body out = {{"op", "read"}, {"key", step.partition_key}};
  if (!change.sort_key.empty()) out["sort_key"] = change.sort_key;
  if (change.action == wire::Action::remove) out["op"] = "delete";
  if (change.action == wire::Action::put) out.update({{"op", "put"}, {"value", change.value}});
  if (change.action == wire::Action::add) {
    out.update({{"op", "add"}, {"amount", std::to_string(change.amount)}});
  }
  if (change.condition.kind == wire::Condition::absent) out["if"]["present"] = false;
  if (change.condition.kind == wire::Condition::value)
    out["if"]["value"] = change.condition.expected;
  return out;
}

admin_tool::HttpRequest json_post(std::string url, const char* field, const Body& list) {
  return {.method = "POST",
          .path = std::move(url),
          .headers = {{"Content-Type", "application/json"}},
          .body = Body{{field, list}}.dump()};
}

}  // namespace

template <class Read>
auto HttpClient::exchange(const client::Key& key, admin_tool::HttpRequest request,
                          const client::Session& session, const Read& read) {
  using Answer = Result<decltype(read(Headers(), Body()))>;
  if (session) request.headers[session_header] = session.token();
  const auto answer =
      ports_->send(address_.empty() ? ports_->draw(random_) : address_, key, request, route_);
  if (!answer) return Answer(std::unexpected(answer.error()));
  if (const auto token = answer->headers.find(session_header); token != answer->headers.end()) {
    token_ = token->second;
  }
  try {
    const Body body = answer->body.empty() ? Body::object() : Body::parse(answer->body);
    // The get of a key without a value has the status 404, and a context.
    const bool is_absent = answer->status == 404 && answer->headers.contains(context_header);
    if (answer->status <= 300 || is_absent) return Answer(read(answer->headers, body));
    return Answer(std::unexpected(error_in(body)));
  } catch (const std::exception& error) {
    return Answer(fail(ErrorCode::unknown_outcome, "an answer with the status " +
                                                       std::to_string(answer->status) +
                                                       " is unexpected: " + error.what()));
  }
}

Result<client::GetResult> HttpClient::get(const client::Key& key,
                                          const client::GetOptions& options) {
  const auto read = [](const Headers& headers, const Body& body) {
    if (body.contains("error")) {
      return client::GetResult{.context = client::Context::from_bytes(headers.at(context_header))};
    }
    return client::GetResult{
        .context = client::Context::from_bytes(body.at("context").get<std::string>()),
        .siblings = siblings_in(body)};
  };
  const Parameters parameters{{"format", "json"}, {"r", quorum_parameter(options.r)}};
  return exchange(key, {.path = url_of(key, parameters)}, options.session, read);
}

Result<client::PutResult> HttpClient::send_write(const client::Write& write,
                                                 const client::PutOptions& options,
                                                 bool has_context) {
  admin_tool::HttpRequest request{.method = write.is_delete ? "DELETE" : "PUT",
                                  .path = url_of(write.key, options),
                                  .body = write.value};
  if (has_context) request.headers[context_header] = context_text(write.context);
  return exchange(write.key, std::move(request), options.session, written_in);
}

Result<client::PutResult> HttpClient::write(const client::Write& write,
                                            const client::PutOptions& options) {
  return send_write(write, options, true);
}

Result<client::PutResult> HttpClient::write_without_context(const client::Write& write,
                                                            const client::PutOptions& options) {
  return send_write(write, options, false);
}

Result<client::PutResult> HttpClient::change(const client::Key& key,
                                             const client::ValueChange& change,
                                             const client::PutOptions& options) {
  const client::Write encoded = change.of(key);
  const auto decoded = merging::decode_change(encoded.value);
  if (!decoded) return std::unexpected(decoded.error());
  Body operations = Body::array();
  for (const merging::Operation& each : decoded->operations)
    operations.push_back(operation_json(each));
  auto request = json_post(url_of(key, options), "operations", operations);
  if (decoded->only_seen) request.headers[context_header] = context_text(encoded.context);
  return exchange(key, std::move(request), options.session, written_in);
}

Result<client::ScanPage> HttpClient::scan(const client::Range& range, const client::Cursor& cursor,
                                          const client::ScanOptions& options) {
  const Parameters parameters = page_parameters(range.partition_key, cursor, options);
  return exchange({range.bucket, range.partition_key},
                  {.path = url_of(range.bucket, "/keys", parameters)}, options.session, page_in);
}

Result<client::RemovedRange> HttpClient::remove_range(const client::Range& range,
                                                      const client::RemoveRangeOptions& options) {
  const auto read = [](const Headers& /*headers*/, const Body& body) {
    return client::RemovedRange{.is_done = body.at("done").get<bool>()};
  };
  const Parameters parameters{{"key", range.partition_key}, {"w", quorum_parameter(options.w)}};
  return exchange({range.bucket, range.partition_key},
                  {.method = "DELETE", .path = url_of(range.bucket, "/keys", parameters)},
                  options.session, read);
}

Result<client::ScanPage> HttpClient::find(const client::Query& query, const client::Cursor& cursor,
                                          const client::FindOptions& options) {
  Parameters parameters = page_parameters(query.partition_key, cursor, options);
  parameters["value"] = query.equal.at(0).text();
  return exchange({query.bucket, query.partition_key},
                  {.path = url_of(query.bucket, "/indexes/" + query.index, parameters)},
                  options.session, page_in);
}

Result<client::Applied> HttpClient::apply(const client::Batch& batch) {
  client::Transaction transaction{.bucket = batch.bucket};
  for (const client::Change& step : batch.steps)
    transaction.steps.push_back({batch.partition_key, step});
  return transact(transaction);
}

Result<client::Applied> HttpClient::transact(const client::Transaction& transaction) {
  const auto read = [](const Headers& /*headers*/, const Body& body) {
    client::Applied applied{.is_applied = body.at("applied").get<bool>()};
    for (const Body& record : body.at("records")) {
      applied.records.push_back({.is_present = record.at("present").get<bool>(),
                                 .value = bytes_in(record.value("value", Body("")))});
    }
    return applied;
  };
  Body steps = Body::array();
  for (const client::Transaction::Step& step : transaction.steps) steps.push_back(step_json(step));
  const Bytes only_key =
      transaction.steps.size() == 1 ? transaction.steps[0].partition_key : Bytes();
  return exchange({transaction.bucket, only_key},
                  json_post(url_of(transaction.bucket, "/transaction", {}), "steps", steps), {},
                  read);
}

}  // namespace coterie::bench::verify
