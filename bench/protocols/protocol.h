#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::bench {

/// A server's answer to one request.
struct Answer {
  bool is_missing = false;
  /// The server's own error message, if it refused the request.
  std::optional<std::string> refusal = {};
  /// True if the server refused a write because a copy has another revision of the record.
  bool is_conflict = false;
  /// The revision of the record, if the server has revisions.
  std::string revision = {};
};

/// Writes the requests for one kind of server, and parses its answers. Each connection has its own
/// object. Answers arrive in the order of the requests.
class Protocol {
 public:
  Protocol() = default;
  Protocol(const Protocol&) = delete;
  Protocol& operator=(const Protocol&) = delete;
  virtual ~Protocol() = default;

  /// Appends a read request for `key` to `out`.
  virtual void read(std::string_view key, std::string& out) = 0;
  virtual void write(std::string_view key, std::string_view value, std::string& out) = 0;
  /// Like write(), but names the revision that the value replaces. It is empty for a new record.
  virtual void replace(std::string_view key, std::string_view value, std::string_view /*revision*/,
                       std::string& out) {
    write(key, value, out);
  }
  /// Adds bytes that have arrived from the server.
  virtual void feed(std::string_view bytes) = 0;
  /// Appends bytes to `out` that must not wait for the next request. Call it after feed().
  virtual void resume(std::string& /*out*/) {}
  /// Returns the next answer, or nullopt if it is still incomplete. Returns an error if the bytes
  /// are not a valid answer.
  [[nodiscard]] virtual Result<std::optional<Answer>> next() = 0;
};

using MakeProtocol = std::function<std::unique_ptr<Protocol>()>;

/// Returns the protocol for Redis, which uses GET and SET. The hiredis library does the encoding
/// and parsing.
[[nodiscard]] std::unique_ptr<Protocol> resp_protocol();
/// Like resp_protocol(), but sends WAIT after each SET, so a write completes only once one Redis
/// replica has it.
[[nodiscard]] std::unique_ptr<Protocol> waiting_resp_protocol();
/// The same with WAITAOF, so the primary and one replica have synced the write.
[[nodiscard]] std::unique_ptr<Protocol> durable_resp_protocol();
/// Returns the protocol for Coterie's HTTP port, which uses GET, and PUT without a context.
[[nodiscard]] std::unique_ptr<Protocol> http_protocol(std::string_view bucket);
/// Returns the protocol for memcached, which uses the meta commands `mg` and `ms`.
[[nodiscard]] std::unique_ptr<Protocol> memcache_protocol();
/// Returns the gRPC protocol that etcd's own clients use. The nghttp2 library handles the HTTP/2
/// frames.
[[nodiscard]] std::unique_ptr<Protocol> etcd_grpc_protocol();
/// Returns the protocol for MongoDB. A write is an upsert with w=majority and j=true, and a read
/// has the concern "majority".
[[nodiscard]] std::unique_ptr<Protocol> mongo_protocol();
/// Returns the protocol for CouchDB's database "bench". Only status 201 is a successful write.
[[nodiscard]] std::unique_ptr<Protocol> couch_protocol();

/// Returns the slot of a key in a Redis cluster: its CRC16 modulo 16384.
[[nodiscard]] std::uint16_t redis_slot(std::string_view key);

}  // namespace coterie::bench
