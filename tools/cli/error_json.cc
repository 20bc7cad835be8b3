#include "tools/cli/error_json.h"

#include <nlohmann/json.hpp>

#include "client/results.h"

namespace coterie::tool {

std::string to_json(const Error& error) {
  using Json = nlohmann::ordered_json;
  Json out;
  out["error"] = {{"code", std::string(name(error.code))},
                  {"message", error.message},
                  {"in_doubt", executed(error.code) == Executed::unknown},
                  {"retryable", retryable(error.code) && client::may_retry(error)}};
  if (client::is_over_rate_limit(error)) out["error"]["retry_after_ms"] = error.retry_after_ms;
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace coterie::tool
