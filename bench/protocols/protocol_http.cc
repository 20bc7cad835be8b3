#include <deque>

#include "base/text/text.h"
#include "bench/protocols/protocol.h"
#include "bench/protocols/receive_buffer.h"

namespace coterie::bench {
namespace {

/// A response with a Content-Length or without a body. It points into the received bytes.
struct HttpResponse {
  std::string_view head;
  std::string_view status;
  std::string_view body;

  /// Returns the value of the header whose line begins with `start`, such as "\r\nETag: ".
  [[nodiscard]] std::optional<std::string_view> header(std::string_view start) const {
    const std::size_t at = head.find(start);
    if (at == std::string_view::npos) return std::nullopt;
    return cut_at(head.substr(at + start.size()), '\r').first;
  }
  [[nodiscard]] bool is_missing() const {
    return status == "404" && body.contains("\"not_found\"");
  }
};

/// Takes the first response from `received`. Returns nullopt if it is incomplete.
Result<std::optional<HttpResponse>> take_http_response(ReceiveBuffer& received) {
  constexpr std::string_view version = "HTTP/1.1 ";
  const std::string_view rest = received.rest();
  const std::size_t head_end = rest.find("\r\n\r\n");
  if (head_end == std::string_view::npos) return std::nullopt;
  HttpResponse response{.head = rest.substr(0, head_end), .status = {}, .body = {}};
  const auto length =
      whole_number<std::uint32_t>(response.header("\r\nContent-Length: ").value_or("0"));
  if (!length || !response.head.starts_with(version)) {
    return fail(ErrorCode::corrupt,
                "no answer of HTTP: " + std::string(response.head.substr(0, 100)));
  }
  response.status = response.head.substr(version.size(), 3);
  response.body = rest.substr(head_end + 4, *length);
  if (response.body.size() < *length) return std::nullopt;
  received.use(head_end + 4 + *length);
  return response;
}

/// Writes the headers that curl sends. `start` is the request line up to the key.
void begin_http_request(std::string_view start, std::string_view key, std::string& out) {
  out.append(start).append(percent_encoded(key));
  out.append(" HTTP/1.1\r\nHost: localhost\r\nUser-Agent: coterie-bench\r\nAccept: */*\r\n");
}

void end_http_request(std::string_view body, std::string& out) {
  out.append("Content-Length: ").append(std::to_string(body.size()));
  out.append("\r\n\r\n").append(body);
}

class HttpProtocol final : public Protocol {
 public:
  explicit HttpProtocol(std::string_view bucket)
      : get_("GET /v1/buckets/" + percent_encoded(bucket) + "/keys/"),
        put_("PUT /v1/buckets/" + percent_encoded(bucket) + "/keys/") {}

  void read(std::string_view key, std::string& out) override {
    begin_http_request(get_, key, out);
    out.append("\r\n");
  }

  void write(std::string_view key, std::string_view value, std::string& out) override {
    begin_http_request(put_, key, out);
    end_http_request(value, out);
  }

  void feed(std::string_view bytes) override { received_.add(bytes); }

  [[nodiscard]] Result<std::optional<Answer>> next() override {
    const auto taken = take_http_response(received_);
    if (!taken) return std::unexpected(taken.error());
    if (!*taken) return std::nullopt;
    const HttpResponse& response = **taken;
    Answer answer{.is_missing = response.is_missing()};
    if (response.status >= "400" && !answer.is_missing) {
      answer.refusal = trimmed(response.body, "\n");
    }
    return answer;
  }

 private:
  std::string get_;
  std::string put_;
  ReceiveBuffer received_;
};

class CouchProtocol final : public Protocol {
 public:
  void read(std::string_view key, std::string& out) override {
    begin_http_request("GET /bench/", key, out);
    out.append("\r\n");
    are_writes_.push_back(false);
  }

  void write(std::string_view key, std::string_view value, std::string& out) override {
    replace(key, value, {}, out);
  }

  void replace(std::string_view key, std::string_view value, std::string_view revision,
               std::string& out) override {
    begin_http_request("PUT /bench/", key, out);
    if (!revision.empty()) out.append("If-Match: ").append(revision).append("\r\n");
    out.append("Content-Type: application/json\r\n");
    // JSON cannot hold every byte. One letter for each byte keeps the size of the value.
    std::string document = R"({"value":")";
    for (const char byte : value) {
      document.push_back(static_cast<char>('a' + static_cast<unsigned char>(byte) % 26));
    }
    end_http_request(document.append("\"}"), out);
    are_writes_.push_back(true);
  }

  void feed(std::string_view bytes) override { received_.add(bytes); }

  [[nodiscard]] Result<std::optional<Answer>> next() override {
    const auto taken = take_http_response(received_);
    if (!taken) return std::unexpected(taken.error());
    if (!*taken) return std::nullopt;
    if (are_writes_.empty()) return fail(ErrorCode::corrupt, "an answer without a request");
    const bool is_write = are_writes_.front();
    are_writes_.pop_front();
    const HttpResponse& response = **taken;
    Answer answer{.is_missing = !is_write && response.is_missing()};
    if (response.status == (is_write ? "201" : "200")) {
      answer.revision = trimmed(response.header("\r\nETag: ").value_or(""), "\"");
    } else if (!answer.is_missing) {
      answer.refusal = "status " + std::string(response.status) + ": " +
                       std::string(trimmed(response.body, "\n"));
      // 202 says that fewer copies than the quorum have accepted the write.
      answer.is_conflict = is_write && (response.status == "409" || response.status == "202");
    }
    return answer;
  }

 private:
  ReceiveBuffer received_;
  std::deque<bool> are_writes_;  // one entry for each request in progress
};

}  // namespace

std::unique_ptr<Protocol> http_protocol(std::string_view bucket) {
  return std::make_unique<HttpProtocol>(bucket);
}

std::unique_ptr<Protocol> couch_protocol() {
  return std::make_unique<CouchProtocol>();
}

}  // namespace coterie::bench
