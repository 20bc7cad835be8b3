#pragma once

#include <string>
#include <string_view>

#include "base/error.h"

// The arguments of the conversions must be valid, compact JSON. Their error is `invalid_argument`.

namespace coterie::tool {

/// Returns true if `json` begins like an item of DynamoDB, such as {"age":{"N":"30"}}.
[[nodiscard]] bool is_dynamodb_item(std::string_view json);
/// Turns {"age":{"N":"30"}} into {"age":30}.
[[nodiscard]] Result<std::string> plain_dynamodb_item(std::string_view json);
/// Turns {"N":"30"} into 30.
[[nodiscard]] Result<std::string> plain_dynamodb_value(std::string_view json);

/// Returns true if compact `json` has one of the usual types of MongoDB's Extended JSON.
[[nodiscard]] bool has_mongodb_types(std::string_view json);
/// Turns {"age":{"$numberInt":"30"}} into {"age":30}. Types without a plain form stay as they are.
[[nodiscard]] Result<std::string> plain_mongodb_value(std::string_view json);

}  // namespace coterie::tool
