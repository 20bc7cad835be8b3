#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "node/ports/http/text.h"

namespace coterie::http {

/// An HTTP request without its body.
struct Request {
  std::string method = {};
  std::string raw_path = {};  ///< percent-encoded, as the client sent it
  Pairs query = {};
  /// Sorted by name, which is in lower case. The values of a repeated header are joined by commas.
  Pairs headers = {};
  std::optional<std::uint64_t> body_bytes = {};  ///< the value of Content-Length
  bool is_chunked = false;
  bool is_http_1_1 = false;
  bool keeps_alive = false;

  [[nodiscard]] std::string_view header(std::string_view name) const {
    return value_in(headers, name);
  }
  [[nodiscard]] bool has_header(std::string_view name) const {
    return find_value(headers, name) != nullptr;
  }
  [[nodiscard]] std::string_view parameter(std::string_view name) const {
    return value_in(query, name);
  }
  [[nodiscard]] bool has_parameter(std::string_view name) const {
    return find_value(query, name) != nullptr;
  }
};

/// Says why the server cannot take a request. Each protocol words its own answer.
struct BadInput {
  enum class Kind : std::uint8_t {
    malformed,
    unknown_encoding,
    bad_url,
    head_too_large,
    incomplete_body,
    too_slow,
  };

  Kind kind = Kind::malformed;
  std::string message = {};  ///< only for the first two kinds
};

/// Reads the requests of one connection, with llhttp.
class Reader {
 public:
  enum class Event : std::uint8_t {
    nothing,  ///< all input is consumed
    head,     ///< take_request() has a new request
    end,      ///< the body of the request has ended
  };

  Reader();
  ~Reader();

  /// Consumes `input` up to the next event, and appends the bytes of a body to `body`. After a
  /// failure, the reader must not be used.
  [[nodiscard]] std::expected<Event, BadInput> read(BytesView& input, Bytes& body);
  [[nodiscard]] Request take_request();
  /// Returns true while only a part of a request's headers has arrived.
  [[nodiscard]] bool is_in_head() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

struct Response {
  int status = 200;
  Pairs headers = {};
  Bytes body = {};
};

/// Appends a line for each header. Control characters become spaces, so that no value can end its
/// line. The names must be tokens.
void append_headers(Bytes& out, const Pairs& headers);
[[nodiscard]] bool is_token(std::string_view name);
/// Returns, for example, "HTTP/1.1 200 OK\r\n".
[[nodiscard]] Bytes status_line(int status);
/// Returns a whole answer with which a connection ends before it has a request.
[[nodiscard]] Bytes last_words(Response response);

}  // namespace coterie::http
