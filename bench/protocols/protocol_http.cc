#include "base/text/text.h"
#include "bench/protocols/protocol.h"
#include "bench/protocols/receive_buffer.h"

namespace coterie::bench {
namespace {

class HttpProtocol final : public Protocol {
 public:
  explicit HttpProtocol(std::string_view bucket)
      : path_("/v1/buckets/" + percent_encoded(bucket) + "/keys/") {}

  void read(std::string_view key, std::string& out) override {
    begin("GET ", key, out);
    out.append("\r\n");
  }

  void write(std::string_view key, std::string_view value, std::string& out) override {
    begin("PUT ", key, out);
    out.append("Content-Length: ")
        .append(std::to_string(value.size()))
        .append("\r\n\r\n")
        .append(value);
  }

  void feed(std::string_view bytes) override { received_.add(bytes); }

  [[nodiscard]] Result<std::optional<Answer>> next() override {
    constexpr std::string_view version = "HTTP/1.1 ";
    constexpr std::string_view length_name = "\r\nContent-Length: ";
    const std::string_view rest = received_.rest();
    const std::size_t head_end = rest.find("\r\n\r\n");
    if (head_end == std::string_view::npos) return std::nullopt;
    const std::string_view head = rest.substr(0, head_end);
    const std::size_t at = head.find(length_name);
    const auto length = whole_number<std::uint32_t>(
        at == std::string_view::npos ? "0"
                                     : cut_at(head.substr(at + length_name.size()), '\r').first);
    if (!length || !head.starts_with(version)) {
      return fail(ErrorCode::corrupt, "no answer of HTTP: " + std::string(head.substr(0, 100)));
    }
    const std::string_view body = rest.substr(head_end + 4, *length);
    if (body.size() < *length) return std::nullopt;
    const std::string_view status = head.substr(version.size(), 3);
    Answer answer{.is_missing = status == "404" && body.contains("\"not_found\""), .refusal = {}};
    if (status >= "400" && !answer.is_missing) answer.refusal = trimmed(body, "\n");
    received_.use(head_end + 4 + body.size());
    return answer;
  }

 private:
  /// Writes the headers that curl sends.
  void begin(std::string_view method, std::string_view key, std::string& out) const {
    out.append(method).append(path_).append(percent_encoded(key));
    out.append(" HTTP/1.1\r\nHost: localhost\r\nUser-Agent: coterie-bench\r\nAccept: */*\r\n");
  }

  std::string path_;
  ReceiveBuffer received_;
};

}  // namespace

std::unique_ptr<Protocol> http_protocol(std::string_view bucket) {
  return std::make_unique<HttpProtocol>(bucket);
}

}  // namespace coterie::bench
