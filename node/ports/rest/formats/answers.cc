#include "node/ports/rest/formats/answers.h"

#include <string>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

void write_value(JsonWriter& json, const wire::SiblingView& value) {
  using wire::ValueType;
  json.open('{').key("type").text(merging::name_of(value.type));
  if (value.type == ValueType::set) {
    json.key("members").open('[');
    for (const BytesView member :
         merging::decode_set(value.value).value_or(std::vector<BytesView>())) {
      json.bytes(member);
    }
    json.close(']');
  } else if (value.type == ValueType::map) {
    json.key("fields").open('[');
    for (const auto& field :
         merging::decode_map(value.value).value_or(std::vector<merging::Field>())) {
      json.open('{').key("field").bytes(field.name);
      json.key("type").text(field.is_counter ? "counter" : "text");
      json.key("value").bytes(field.value).close('}');
    }
    json.close(']');
  } else {
    json.key("value").bytes(value.value);
  }
  if (value.type == ValueType::text && value.timestamp.value != 0)
    json.key("timestamp").digits(value.timestamp.value);
  if (value.expires_ms != 0) json.key("expires_ms").number(value.expires_ms);
  json.close('}');
}

void write_evidence(JsonWriter& json, const RecordState& state) {
  if (state.revision) json.key("revision").digits(*state.revision);
  if (state.is_weak) json.key("weak").truth(true);
  if (state.stand_ins != 0) json.key("stand_ins").number(state.stand_ins);
}

bool is_above_rate(const Error& error) {
  return error.code == ErrorCode::overloaded && error.reason == ErrorReason::rate_limited;
}

}  // namespace

void append_state_headers(Bytes& lines, const RecordState& state) {
  lines.append("Coterie-Context: ").append(context_text(state.context)).append("\r\n");
  if (state.revision)
    lines.append("ETag: \"").append(std::to_string(*state.revision)).append("\"\r\n");
  if (state.is_weak) lines.append(weak_line);
  if (state.stand_ins != 0) {
    lines.append("Coterie-Stand-Ins: ").append(std::to_string(state.stand_ins)).append("\r\n");
  }
}

void append_retry_header(Bytes& lines, const Error& error, int status) {
  if (status != 429 && (status != 503 || error.retry_after_ms == 0)) return;
  const std::uint64_t seconds = (std::uint64_t{error.retry_after_ms} + 999) / 1000;
  lines.append("Retry-After: ").append(std::to_string(seconds)).append("\r\n");
}

void write_keys(JsonWriter& json, BytesView key, BytesView sort_key) {
  json.open('{').key("key").bytes(key).key("sort_key").bytes(sort_key).close('}');
}

void write_record_fields(JsonWriter& json, BytesView key, BytesView sort_key,
                         const RecordState& state) {
  json.key("key").bytes(key).key("sort_key").bytes(sort_key);
  json.key("context").text(context_text(state.context)).key("values").open('[');
  for (const wire::SiblingView& value : state.values) write_value(json, value);
  write_evidence(json.close(']'), state);
}

void write_record(JsonWriter& json, BytesView key, BytesView sort_key, const RecordState& state) {
  write_record_fields(json.open('{'), key, sort_key, state);
  json.close('}');
}

void write_written(JsonWriter& json, const RecordState& state) {
  json.open('{').key("context").text(context_text(state.context));
  write_evidence(json.key("siblings").number(state.siblings), state);
  json.close('}');
}

void write_changed(JsonWriter& json, const RecordState& state) {
  json.open('{').key("results").open('[');
  for (const auto& outcome :
       merging::decode_outcomes(state.outcomes).value_or(std::vector<merging::Outcome>())) {
    json.open('{').key("outcome").digits(outcome.number);
    if (outcome.value) write_value(json.key("value"), *outcome.value);
    json.close('}');
  }
  write_evidence(json.close(']'), state);
  if (!state.version.empty()) json.key("version").text(context_text(state.version));
  json.close('}');
}

void write_applied(JsonWriter& json, const wire::BatchReply& reply,
                   std::span<const wire::Action> actions, std::optional<std::uint64_t> revision) {
  json.open('{').key("applied").truth(reply.is_applied);
  if (!reply.is_applied) json.key("failed").number(reply.failed);
  if (revision) json.key("revision").digits(*revision);
  json.key("records").open('[');
  for (std::size_t i = 0; i < reply.results.size() && i < actions.size(); ++i) {
    const wire::StepResult& record = reply.results[i];
    json.open('{').key("present").truth(record.is_present).key("revision").digits(record.revision);
    const bool is_just_put = reply.is_applied && actions[i] == wire::Action::put;
    if (record.is_present && !is_just_put) json.key("value").bytes(record.value);
    if (record.expires_ms != 0) json.key("expires_ms").number(record.expires_ms);
    json.close('}');
  }
  json.close(']').close('}');
}

void write_error(JsonWriter& json, const Error& error, bool is_final) {
  const bool is_in_doubt = executed(error.code) == Executed::unknown;
  const bool may_pass = retryable(error.code) || error.code == ErrorCode::expired;
  json.open('{').key("code").text(name(error.code)).key("message").text(error.message);
  json.key("executed").text(is_in_doubt ? "unknown" : "no");
  json.key("retryable").truth(may_pass && !is_in_doubt && !is_final);
  if (is_above_rate(error)) json.key("reason").text("rate_limited");
  if (error.reason == ErrorReason::bad_session) json.key("reason").text("bad_session");
  if (error.retry_after_ms != 0 && !is_in_doubt)
    json.key("retry_after_ms").number(error.retry_after_ms);
  json.close('}');
}

Bytes failure_document(const Error& error, bool is_final) {
  Bytes out;
  JsonWriter json(out);
  write_error(json.open('{').key("error"), error, is_final);
  return out += "}\n";
}

int status_of(const Error& error) {
  if (is_bucket_full(error)) return 507;
  if (is_above_rate(error)) return 429;
  const ErrorCode code = error.code;
  switch (code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::wrong_context:
    case ErrorCode::corrupt:
      return 400;
    case ErrorCode::unauthenticated:
      return 401;
    case ErrorCode::forbidden:
      return 403;
    case ErrorCode::not_found:
    case ErrorCode::unknown_bucket:
      return 404;
    case ErrorCode::too_many_siblings:
    case ErrorCode::wrong_type:
    case ErrorCode::overflow:
    case ErrorCode::refused:
      return 409;
    case ErrorCode::condition_failed:
      return 412;
    case ErrorCode::too_large:
      return 413;
    case ErrorCode::unknown_outcome:
      return 504;
    case ErrorCode::read_only:
    case ErrorCode::hints_full:
      return 507;
    default:
      return code == ErrorCode::expired || (retryable(code) && executed(code) == Executed::no)
                 ? 503
                 : 500;
  }
}

Rejection rejection_of(const http::BadInput& input) {
  using Kind = http::BadInput::Kind;
  switch (input.kind) {
    case Kind::unknown_encoding:
      return {invalid(input.message).error(), 501};
    case Kind::bad_url:
      return {invalid("the URL must be a path, with two hexadecimal digits after each %").error()};
    case Kind::head_too_large:
      return {{ErrorCode::too_large,
               "the URL and the headers may have 32 KiB; a batch takes longer contexts, a POST to "
               "a feed longer cursors, and a POST to an index longer values"},
              431};
    case Kind::incomplete_body:
      return {invalid("the body is shorter than the request announced").error()};
    case Kind::too_slow:
      return {{ErrorCode::expired, "the client sent too little for too long"}, 408};
    case Kind::malformed:
      break;
  }
  return {invalid(input.message).error()};
}

Bytes last_words(const Rejection& rejection) {
  return http::last_words({.status = rejection.status,
                           .headers = {{"Content-Type", "application/json"}},
                           .body = failure_document(rejection.error)});
}

}  // namespace coterie::rest
