#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::rest {

class Exchange;

/// One operation of docs/reference/openapi.yaml.
struct Route {
  enum class Body : std::uint8_t { none, value, json };

  std::string_view method;
  std::string_view path;
  void (*handle)(Exchange& exchange);
  std::string_view parameters = {};  ///< the names that the URL may have, between spaces
  Body body = Body::none;
  bool is_public = false;  ///< true if it needs no log-in, and takes any host name

  [[nodiscard]] bool has_bucket() const { return path.starts_with("/v1/buckets/"); }
  /// Returns true if the route gets the warning about Redis keys. Feeds and range deletes do not.
  [[nodiscard]] bool uses_records() const {
    if (method == "DELETE" && path.ends_with("/keys")) return false;
    return path.contains("/keys") || path.ends_with("/batch") || path.ends_with("/transaction");
  }
};

/// Returns null if there is no such route. HEAD finds the route of GET.
[[nodiscard]] const Route* route_of(std::string_view method, std::string_view path);
/// Returns the methods of a path, as in the header Allow.
[[nodiscard]] std::string methods_of(std::string_view path);

// The handlers. Each checks the user's rights for the keys that it uses.
void get_key(Exchange& exchange);
void put_key(Exchange& exchange);
void delete_key(Exchange& exchange);
void change_key(Exchange& exchange);
void read_range(Exchange& exchange);
void delete_range(Exchange& exchange);
void list_indexes(Exchange& exchange);
void run_query(Exchange& exchange);
void run_batch(Exchange& exchange);
void run_transaction(Exchange& exchange);
void stream_feed(Exchange& exchange);
void get_reader(Exchange& exchange);
void put_reader(Exchange& exchange);
void delete_reader(Exchange& exchange);
void show_bucket(Exchange& exchange);
void list_buckets(Exchange& exchange);
void list_nodes(Exchange& exchange);
void tell_readiness(Exchange& exchange);
void tell_liveness(Exchange& exchange);

}  // namespace coterie::rest
