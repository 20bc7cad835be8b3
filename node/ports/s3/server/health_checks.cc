#include "node/ports/s3/server/health_checks.h"

#include <algorithm>
#include <string_view>

namespace coterie::s3 {
namespace {

constexpr std::string_view liveness_path = "/minio/health/live";
constexpr std::string_view health_paths[] = {liveness_path, "/minio/health/ready",
                                             "/minio/health/cluster", "/minio/health/cluster/read",
                                             "/health"};

}  // namespace

bool is_health_check(const Request& request) {
  return std::ranges::count(health_paths, request.raw_path) > 0 &&
         (request.method == "GET" || request.method == "HEAD") && request.query.empty() &&
         !request.has_header("authorization");
}

Response health_response(const Request& request, service::Standing standing) {
  const bool is_good = standing == service::Standing::serving || request.raw_path == liveness_path;
  return {.status = is_good ? 200 : 503,
          .headers = {{"Content-Type", "text/plain"}, {"Cache-Control", "no-store"}},
          .body = Bytes(text_of(standing)) + "\n"};
}

}  // namespace coterie::s3
