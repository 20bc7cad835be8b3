#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/check.h"
#include "bench/protocols/protocol.h"

namespace coterie::bench {
namespace {

/// A gRPC message begins with one byte of flags and four bytes of length.
constexpr std::size_t grpc_prefix_bytes = 5;
/// A quarter of HTTP/2's initial window. The server stops sending when the window is used up, so
/// the client acknowledges this many received bytes without waiting for the next request.
constexpr std::size_t unacknowledged_bytes_most = 16U << 10;

/// Encodes a protobuf field of type `bytes`.
std::string bytes_field(int number, std::string_view bytes) {
  std::string out(1, static_cast<char>(number << 3 | 2));
  std::size_t size = bytes.size();
  for (; size >= 128; size >>= 7) out += static_cast<char>(size | 128);
  out += static_cast<char>(size);
  return out.append(bytes);
}

std::string grpc_message(std::string_view fields) {
  std::string out(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(fields.size() >> shift);
  return out.append(fields);
}

/// Returns true if an etcd response contains nothing but its header field. Assumes that the header
/// is shorter than 128 bytes.
bool has_only_header(std::string_view message) {
  constexpr std::size_t header_at = grpc_prefix_bytes + 2;
  return message.size() < header_at ||
         message.size() == header_at + static_cast<unsigned char>(message[header_at - 1]);
}

std::string_view as_chars(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv http2_header(std::string_view name, std::string_view value) {
  // The const_cast is safe, because nghttp2 only copies the bytes.
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// Speaks gRPC to etcd. HTTP/2 acknowledgements, such as answers to pings, are not sent at once but
/// with the next request, unless flow control would stall a large request or answer.
class EtcdGrpcProtocol final : public Protocol {
 public:
  EtcdGrpcProtocol() {
    nghttp2_session_callbacks* callbacks = nullptr;
    check(nghttp2_session_callbacks_new(&callbacks) == 0, "there is memory for callbacks");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    check(nghttp2_session_client_new(&session_, callbacks, &streams_) == 0,
          "there is memory for a session");
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~EtcdGrpcProtocol() override { nghttp2_session_del(session_); }

  void read(std::string_view key, std::string& out) override {
    call("/etcdserverpb.KV/Range", {.request = grpc_message(bytes_field(1, key)), .is_read = true},
         out);
  }

  void write(std::string_view key, std::string_view value, std::string& out) override {
    call("/etcdserverpb.KV/Put",
         {.request = grpc_message(bytes_field(1, key) + bytes_field(2, value))}, out);
  }

  void feed(std::string_view bytes) override {
    const auto* first = reinterpret_cast<const std::uint8_t*>(bytes.data());
    if (nghttp2_session_mem_recv(session_, first, bytes.size()) < 0) is_broken_ = true;
    unacknowledged_bytes_ += bytes.size();
  }

  void resume(std::string& out) override {
    const bool has_unsent = std::ranges::any_of(
        streams_, [](const auto& each) { return !each.second.request.empty(); });
    if (has_unsent || unacknowledged_bytes_ >= unacknowledged_bytes_most) send(out);
  }

  [[nodiscard]] Result<std::optional<Answer>> next() override {
    if (is_broken_) return fail(ErrorCode::corrupt, "the server does not speak HTTP/2");
    if (streams_.empty() || !streams_.begin()->second.is_closed) return std::nullopt;
    const Stream stream = std::move(streams_.extract(streams_.begin()).mapped());
    if (!stream.is_ok) return Answer{.is_missing = false, .refusal = stream.error};
    return Answer{.is_missing = stream.is_read && has_only_header(stream.answer), .refusal = {}};
  }

 private:
  struct Stream {
    std::string request;  // the request bytes that have not been sent yet
    bool is_read = false;
    bool is_ok = false;
    bool is_closed = false;
    std::string answer{};
    std::string error = "the call failed";
  };
  /// The requests in progress, by HTTP/2 stream id. Later requests have greater ids.
  using Streams = std::map<std::int32_t, Stream>;

  static Stream& stream_of(void* streams, std::int32_t id) {
    return (*static_cast<Streams*>(streams))[id];
  }

  static ssize_t on_send(nghttp2_session*, std::int32_t id, std::uint8_t* out, std::size_t room,
                         std::uint32_t* flags, nghttp2_data_source*, void* streams) {
    std::string& request = stream_of(streams, id).request;
    const std::size_t size = request.copy(reinterpret_cast<char*>(out), room);
    request.erase(0, size);
    if (request.empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_bytes, const std::uint8_t* value, std::size_t value_bytes,
                       std::uint8_t, void* streams) {
    Stream& stream = stream_of(streams, frame->hd.stream_id);
    const std::string_view text = as_chars(value, value_bytes);
    if (as_chars(name, name_bytes) == "grpc-status") stream.is_ok = text == "0";
    if (as_chars(name, name_bytes) == "grpc-message") stream.error = text;
    return 0;
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                     std::size_t size, void* streams) {
    stream_of(streams, id).answer += as_chars(bytes, size);
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t id, std::uint32_t, void* streams) {
    stream_of(streams, id).is_closed = true;
    return 0;
  }

  void call(std::string_view method, Stream stream, std::string& out) {
    const std::array headers{
        http2_header(":method", "POST"), http2_header(":scheme", "http"),
        http2_header(":path", method),   http2_header(":authority", "etcd"),
        http2_header("te", "trailers"),  http2_header("content-type", "application/grpc")};
    const nghttp2_data_provider body{.source = {}, .read_callback = on_send};
    const std::int32_t id =
        nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(), &body, nullptr);
    if (id < 0) is_broken_ = true;
    streams_[id] = std::move(stream);
    send(out);
  }

  void send(std::string& out) {
    unacknowledged_bytes_ = 0;
    for (;;) {
      const std::uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      if (size <= 0) return;
      out += as_chars(bytes, static_cast<std::size_t>(size));
    }
  }

  Streams streams_;
  nghttp2_session* session_ = nullptr;
  std::size_t unacknowledged_bytes_ = 0;
  bool is_broken_ = false;
};

}  // namespace

std::unique_ptr<Protocol> etcd_grpc_protocol() {
  return std::make_unique<EtcdGrpcProtocol>();
}

}  // namespace coterie::bench
