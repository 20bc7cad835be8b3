#pragma once

#include <cstdint>
#include <string_view>

#include "node/s3/formats/http.h"

namespace coterie::s3 {

class Exchange;

/// What the path of a request names.
enum class Level : std::uint8_t { service, bucket, object };

/// The right that an operation needs.
enum class Right : std::uint8_t {
  own,     ///< the handler checks the rights
  sees,    ///< any role for any part of the bucket
  anyone,  ///< like `read`, unless the bucket is public
  read,
  write,
  admin,
};

/// What must be ready before the handler runs.
enum class Needs : std::uint8_t {
  nothing,
  slot,      ///< the answer may be large
  document,  ///< a slot, and the body as XML
};

/// What sets a few operations apart from the others.
enum class Trait : std::uint8_t {
  plain,
  copy,      ///< the header x-amz-copy-source selects the operation, too
  listing,   ///< shows only names with the request's prefix, so a right for that prefix is enough
  download,  ///< takes its slot from those for downloads
  assembly,  ///< the request's checksum is that of the whole object, not of the body
  audited,   ///< is always in the audit log, like the operations with Right::admin
};

/// A row of the table of operations.
struct Operation {
  std::string_view name;
  std::string_view method;
  Level level;
  /// The parameter that selects the operation, such as "tagging" in `PUT /bucket?tagging`.
  std::string_view selector;
  Right right;
  Needs needs;
  /// Answers the request, now or later.
  void (*handle)(Exchange&);
  Trait trait = Trait::plain;
};

/// Refuses the headers, or the fields of a form, that ask for a missing feature.
[[nodiscard]] Outcome<void> check_features(const Pairs& headers);
/// Finds the operation of a request. It refuses parameters and headers of missing features.
[[nodiscard]] Outcome<const Operation*> operation_of(const Request& request, Level level);

}  // namespace coterie::s3
