#include "node/ports/rest/routes.h"

namespace coterie::rest {
namespace {

using Body = Route::Body;

constexpr std::string_view key_path = "/v1/buckets/{bucket}/keys/{key}";
constexpr std::string_view index_path = "/v1/buckets/{bucket}/indexes/{index}";
constexpr std::string_view feed_path = "/v1/buckets/{bucket}/feed";
constexpr std::string_view reader_path = "/v1/buckets/{bucket}/readers/{reader}";

constexpr Route all_routes[] = {
    {"GET", key_path, get_key, "sort_key key_encoding r sloppy format"},
    {"PUT", key_path, put_key, "sort_key key_encoding r sloppy w durability ttl_ms precheck",
     Body::value},
    {"DELETE", key_path, delete_key, "sort_key key_encoding r sloppy w durability precheck"},
    {"POST", key_path, change_key, "sort_key key_encoding r sloppy w durability", Body::json},
    {"GET", "/v1/buckets/{bucket}/keys", read_range,
     "key from to prefix key_encoding descending only partition limit cursor r sloppy"},
    {"DELETE", "/v1/buckets/{bucket}/keys", delete_range,
     "key from to prefix key_encoding r w sloppy durability"},
    {"GET", "/v1/buckets/{bucket}/indexes", list_indexes},
    {"GET", index_path, run_query,
     "value null from to through prefix key key_encoding descending only limit cursor r"},
    {"POST", index_path, run_query, "key key_encoding descending only limit cursor r", Body::json},
    {"POST", "/v1/buckets/{bucket}/batch", run_batch, "r w sloppy durability", Body::json},
    {"POST", "/v1/buckets/{bucket}/transaction", run_transaction, "", Body::json},
    {"GET", feed_path, stream_feed, "from_now follow part parts cursor"},
    {"POST", feed_path, stream_feed, "from_now follow part parts", Body::json},
    {"GET", reader_path, get_reader, "part parts"},
    {"PUT", reader_path, put_reader, "part parts", Body::json},
    {"DELETE", reader_path, delete_reader, "part parts"},
    {"GET", "/v1/buckets/{bucket}", show_bucket},
    {"GET", "/v1/buckets", list_buckets},
    {"GET", "/v1/nodes", list_nodes},
    {"GET", "/readyz", tell_readiness, "", Body::none, true},
    {"GET", "/livez", tell_liveness, "", Body::none, true},
};

}  // namespace

const Route* route_of(std::string_view method, std::string_view path) {
  if (method == "HEAD" && path != feed_path) method = "GET";
  for (const Route& route : all_routes) {
    if (route.method == method && route.path == path) return &route;
  }
  return nullptr;
}

std::string methods_of(std::string_view path) {
  std::string out;
  for (const Route& route : all_routes) {
    if (route.path == path) out.append(out.empty() ? "" : ", ").append(route.method);
  }
  return out;
}

}  // namespace coterie::rest
