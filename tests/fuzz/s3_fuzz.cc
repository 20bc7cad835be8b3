// Reads the input as the requests of one connection to the S3 port. The requests and their data
// must be the same, however the input is cut into pieces. It is also read as a bucket's policy.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/check.h"
#include "node/ports/http/limits.h"
#include "node/ports/s3/formats/body.h"
#include "node/ports/s3/formats/form.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/signature.h"
#include "node/ports/s3/index/fields.h"
#include "node/ports/s3/rights/decision.h"
#include "node/ports/s3/rights/policy.h"

namespace coterie::s3 {
namespace {

// The signed requests in the corpus have this time and this secret.
constexpr std::uint64_t corpus_time_ms = 1'369'353'600'000;
constexpr BytesView corpus_secret = "secret";

void check_date(std::string_view text) {
  const auto time_ms = parse_date(text);
  if (!time_ms) return;
  const std::uint64_t whole_ms = *time_ms / 1000 * 1000;
  check(parse_date(http_date(*time_ms)) == whole_ms && parse_date(iso_date(*time_ms)) == whole_ms &&
            parse_date(exact_iso_date(*time_ms)) == time_ms,
        "a date that was read can be written and read again");
}

/// Also removes the head of a form from `body`.
Outcome<BodyTerms> terms_for(Request request, BytesView& body) {
  const auto claim = claim_of(request, request.header("host").substr(0, 1), corpus_time_ms);
  adopt_headers_of_url(request);
  const auto form = parse_form_head(request.header("content-type"), body);
  if (!form)
    return terms_of(request, claim && *claim ? (*claim)->verify(corpus_secret) : std::nullopt);
  check(form->bytes <= body.size(), "the file of a form begins within the body");
  body.remove_prefix(form->bytes);
  (void)claim_of_form(form->fields);
  BodyTerms terms{.terminator = form->terminator};
  (void)check_policy(form->fields, "bucket", corpus_time_ms, terms);
  return terms;
}

/// Returns the data and its digests, or nullopt if the body is refused. The reason may depend on
/// the pieces if a body has two faults.
std::optional<Bytes> checked_body(const Request& request, BytesView body, std::size_t piece_bytes) {
  const auto terms = terms_for(request, body);
  if (!terms) return std::nullopt;
  BodyChecker checker(*terms);
  Bytes data;
  for (std::size_t at = 0; at < body.size(); at += piece_bytes) {
    const auto piece = checker.feed(Bytes(body.substr(at, piece_bytes)));
    if (!piece) return std::nullopt;
    data += *piece;
  }
  const auto received = checker.finish();
  if (!received) return std::nullopt;
  check(received->bytes == data.size() && received->md5 == digest_of(Algorithm::md5, data),
        "the size and the ETag are those of the data");
  check(data.size() == terms->bytes.value_or(data.size()) && data.size() <= terms->most_bytes,
        "the data has the announced size");
  return encoded(received->checksum, data);
}

void check_bucket_policy(BytesView text) {
  const auto policy = read_policy(text, "bucket");
  if (!policy) return;
  const auto stored = decoded<std::vector<Statement>>(encoded(*policy));
  check(stored && encoded(*stored) == encoded(*policy), "a policy can be stored");
  const bool may_be_public = std::ranges::any_of(*policy, is_public);
  for (std::size_t number = 0; number < all_actions().size(); ++number) {
    const Wish wish{static_cast<Action>(number), "open/a"};
    check(may_be_public || !decide({}, wish, {.policy = *stored}),
          "a policy that is not public allows nothing to a stranger");
  }
}

/// Returns all that the port would learn from the input.
Bytes transcript_of(BytesView input, std::size_t piece_bytes) {
  Bytes out;
  ByteWriter writer(out);
  const auto note = [&writer](const auto&... each) { (write_field(writer, each), ...); };
  http::Reader reader;
  Request request;
  Bytes body;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes) {
    BytesView piece = input.substr(at, piece_bytes);
    while (true) {
      const auto event = reader.read(piece, body);
      if (!event) return out;
      if (*event == http::Reader::Event::nothing) break;
      if (*event == http::Reader::Event::head) {
        request = reader.take_request();
        note(request.method, request.raw_path, request.query, request.headers, request.body_bytes,
             request.is_chunked, request.keeps_alive);
        for (const auto& header : request.headers) check_date(header.second);
        continue;
      }
      check(body.size() == request.body_bytes.value_or(body.size()), "a body has its length");
      note(body, checked_body(request, body, piece_bytes));
      body.clear();
    }
    check(piece.empty(), "the reader consumes all input");
  }
  return out;
}

}  // namespace
}  // namespace coterie::s3

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  // A head that is just too large may be noticed or not, depending on the pieces.
  const BytesView input =
      BytesView(reinterpret_cast<const char*>(data), size).substr(0, limits::http_head_bytes);
  s3::check_date(input);
  s3::check_bucket_policy(input);
  check(s3::transcript_of(input, input.size()) == s3::transcript_of(input, size % 13 + 1),
        "the result does not depend on how the input is cut");
  return 0;
}
