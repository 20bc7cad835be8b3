#pragma once

#include "node/ports/s3/formats/http.h"
#include "node/service/standing.h"

namespace coterie::s3 {

/// Returns true for an unsigned request for one of the health paths of MinIO and Garage.
[[nodiscard]] bool is_health_check(const Request& request);
[[nodiscard]] Response health_response(const Request& request, service::Standing standing);

}  // namespace coterie::s3
