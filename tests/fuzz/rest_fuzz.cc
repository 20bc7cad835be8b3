// Reads the input as each thing that a client of the HTTP port can send, and writes it as JSON.

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/limits/index_limits.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/wire/merging.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/formats/json.h"
#include "node/ports/rest/formats/queries.h"
#include "node/ports/rest/formats/requests.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/formats/url.h"

namespace coterie::rest {
namespace {

template <class T>
void check_outcome(const Result<T>& result) {
  if (result) return;
  const int status = status_of(result.error());
  check(status == 400 || status == 413, "bad input is the client's mistake");
  check(parse_json(failure_document(result.error())).has_value(),
        "an error is JSON, whatever it quotes");
}

void check_query(const Result<QueryValues>& values) {
  check_outcome(values);
  check(!values || values->equal.size() <= limits::index_fields, "a query has few values");
}

void read_as_url(BytesView input) {
  const auto [raw_path, raw_query] = cut_at(input, '?');
  const auto path = parse_path(raw_path);
  check_outcome(path);
  const auto query = http::parse_query(raw_query);
  if (!path || !query) return;
  const auto parameters = parse_parameters(
      *query,
      "r w sloppy durability key sort_key from to cursor ttl_ms partition limit "
      "part parts key_encoding format from_now follow prefix descending only value",
      path->name);
  check_outcome(parameters);
  if (!parameters) return;
  check_outcome(decode_range_place(parameters->cursor));
  check_outcome(sort_keys_of(*parameters));
  check_query(values_in_url(*query, *parameters));
  const auto doomed = range_to_delete({.query = *query}, *parameters);
  check_outcome(doomed);
  check(!doomed ||
            (check_key(parameters->key, doomed->from) && check_key(parameters->key, doomed->to)),
        "a delete has a partition key, and good bounds");
}

void read_as_body(BytesView input) {
  const auto change = parse_change(input, false);
  check_outcome(change);
  if (change) check_outcome(merging::decode_change(*change));
  const auto batch = parse_batch(input);
  check_outcome(batch);
  for (std::size_t i = 0; batch && i < batch->size(); ++i) {
    const Result<RecordRequest>& request = (*batch)[i];
    check_outcome(request);
    check(!request || check_key(request->key, request->sort_key), "a batch runs only good keys");
  }
  const auto transaction = parse_transaction(input);
  check_outcome(transaction);
  check(!transaction || !transaction->steps.empty(), "a transaction has steps");
  check_outcome(parse_cursor_body(input, true));
  check_query(values_in_body(input));
}

void write_and_read(BytesView input) {
  Bytes text;
  JsonWriter(text).open('{').key("value").bytes(input).close('}');
  const auto json = parse_json(text);
  check(json && Fields(*json, "").bytes("value") == input, "any bytes survive JSON");
  check(from_any_base64(to_url_base64(input)) == input, "any cursor survives a URL");
  if (const auto place = decode_range_place(input)) {
    check(decode_range_place(encode(*place)) == *place, "the place of a range survives its cursor");
  }
}

}  // namespace
}  // namespace coterie::rest

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  rest::read_as_url(input);
  rest::read_as_body(input);
  rest::write_and_read(input);
  for (const char* name : {"coterie-context", "if-match", "if-none-match"}) {
    rest::RecordRequest write;
    const http::Request request{.headers = {{name, Bytes(input)}}};
    rest::check_outcome(rest::read_write_headers(request, write));
    check(rest::status_of_read(request, 7) != 304 || input == "*" || input.contains('7'),
          "only the record's own tag saves a read");
  }
  return 0;
}
