// The requests for one key.

#include <memory>
#include <string>
#include <utility>

#include "base/wire/expiry.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/records.h"

namespace coterie::rest {
namespace {

Records records_of(Exchange& exchange) {
  return {exchange.context().requests, exchange.bucket(), exchange.lifeline(),
          exchange.parameters().quorums, exchange.session()};
}

void answer_unmet_condition(Exchange& exchange, const RecordState& state, int status) {
  Bytes lines = status == 304 ? Exchange::head("") : Bytes();
  append_state_headers(lines, state);
  if (status == 304) return exchange.respond(status, lines, {});
  exchange.refuse(
      {ErrorCode::condition_failed,
       state.revision ? "the record's ETag differs from the one in If-Match"
                      : "only a record of a linearizable bucket has an ETag for If-Match"},
      lines);
}

void answer_read(Exchange& exchange, const RecordState& state) {
  const Parameters& asked = exchange.parameters();
  if (state.values.empty()) {
    Bytes lines;
    append_state_headers(lines, state);
    const std::string warning = exchange.warning();
    return exchange.refuse(
        {ErrorCode::not_found,
         warning.empty() ? "the key has no value" : "there is no such record: " + warning},
        lines);
  }
  // HTTP ignores conditions if the answer without them is no success, as with 404 and 300.
  if (const int status = status_of_read(exchange.request(), state.revision);
      status != 200 && state.values.size() == 1) {
    return answer_unmet_condition(exchange, state, status);
  }
  const wire::SiblingView& first = state.values.front();
  const bool is_raw =
      state.values.size() == 1 && first.type == wire::ValueType::text && !asked.wants_json;
  Bytes lines = is_raw ? Exchange::head("application/octet-stream") : Exchange::head();
  append_state_headers(lines, state);
  if (!is_raw) {
    Bytes body;
    JsonWriter json(body);
    write_record(json, asked.key, asked.sort_key, state);
    return exchange.respond(state.values.size() == 1 ? 200 : 300, lines, body += '\n');
  }
  if (first.timestamp.value != 0) {
    lines.append("Coterie-Timestamp: ")
        .append(std::to_string(first.timestamp.value))
        .append("\r\n");
  }
  if (first.expires_ms != 0) {
    lines.append("Coterie-Expires-Ms: ").append(std::to_string(first.expires_ms)).append("\r\n");
  }
  exchange.respond(200, lines, first.value);
}

void answer_write(Exchange& exchange, const RecordState& state) {
  Bytes lines = Exchange::head("");
  append_state_headers(lines, state);
  lines.append("Coterie-Siblings: ").append(std::to_string(state.siblings)).append("\r\n");
  exchange.respond(204, lines, {});
}

void answer_change(Exchange& exchange, const RecordState& state) {
  Bytes body;
  JsonWriter json(body);
  write_changed(json, state);
  exchange.respond(std::move(body));
}

/// The owner can compare only one revision. So this reads the record's revision, judges it by the
/// lists of ETags, and writes on the condition that the record still has it.
void write_if_tags_allow(Exchange& exchange, const std::shared_ptr<RecordRequest>& write,
                         int tries) {
  const auto on_written = [&exchange, write, tries](const Result<RecordState>& state) {
    if (state || state.error().code != ErrorCode::condition_failed) {
      if (exchange.accepts(state)) answer_write(exchange, *state);
    } else if (tries > 1) {
      write_if_tags_allow(exchange, write, tries - 1);
    } else {
      exchange.refuse({ErrorCode::overloaded, "the record changes too often; try again"});
    }
  };
  const auto on_read = [&exchange, write, on_written](const Result<RecordState>& state) {
    if (!exchange.accepts(state)) return;
    write->revision = state->revision.value_or(0);
    if (write_may_replace(exchange.request(), write->revision))
      return records_of(exchange).write(*write, on_written);
    exchange.refuse(
        {ErrorCode::condition_failed, "the record is not as the request expects; read it again"});
  };
  records_of(exchange).read(write->key, write->sort_key, on_read);
}

void write_key(Exchange& exchange, RecordRequest::Kind kind) {
  Parameters& asked = exchange.parameters();
  const Records records = records_of(exchange);
  RecordRequest write{.kind = kind,
                      .key = std::move(asked.key),
                      .sort_key = std::move(asked.sort_key),
                      .value = std::move(exchange.body()),
                      .ttl_ms = asked.ttl_ms,
                      .precheck = asked.precheck};
  if (!exchange.accepts(check_key(write.key, write.sort_key)) ||
      !exchange.may(accounts::Role::write, write.key) ||
      !exchange.accepts(read_write_headers(exchange.request(), write)) ||
      !exchange.accepts(records.check(write))) {
    return;
  }
  exchange.warn(write.expires_ms != 0
                    ? wire::expiry_warning(write.expires_ms)
                    : wire::time_to_live_warning(std::chrono::milliseconds(write.ttl_ms),
                                                 exchange.arrival()));
  if (write.expires_ms != 0) write.set_time_to_live(exchange.context().loop.clock.wall_now());
  if (write.has_tag_lists) {
    return write_if_tags_allow(exchange, std::make_shared<RecordRequest>(std::move(write)),
                               limits::rest_condition_tries);
  }
  const bool is_change = kind == RecordRequest::Kind::change;
  if (is_change) {
    auto change = parse_change(write.value, write.context.has_value());
    if (!exchange.accepts(change)) return;
    write.value = *std::move(change);
  }
  records.write(write, [&exchange, is_change](const Result<RecordState>& state) {
    if (exchange.accepts(state)) (is_change ? answer_change : answer_write)(exchange, *state);
  });
}

}  // namespace

void get_key(Exchange& exchange) {
  const Parameters& asked = exchange.parameters();
  if (!exchange.accepts(check_key(asked.key, asked.sort_key)) ||
      !exchange.may(accounts::Role::read, asked.key))
    return;
  const std::string* text = http::find_value(exchange.request().headers, "coterie-at-least");
  const Result<Bytes> at_least = text == nullptr ? Bytes() : parse_context(*text);
  if (!exchange.accepts(at_least)) return;
  records_of(exchange).read(
      asked.key, asked.sort_key,
      [&exchange](const Result<RecordState>& state) {
        if (exchange.accepts(state)) answer_read(exchange, *state);
      },
      *at_least);
}

void put_key(Exchange& exchange) {
  write_key(exchange, RecordRequest::Kind::put);
}

void delete_key(Exchange& exchange) {
  write_key(exchange, RecordRequest::Kind::remove);
}

void change_key(Exchange& exchange) {
  write_key(exchange, RecordRequest::Kind::change);
}

}  // namespace coterie::rest
