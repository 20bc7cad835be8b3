#pragma once

#include <cstdint>
#include <string_view>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/rights/actions.h"

namespace coterie::s3 {

class Exchange;

/// What the path of a request names.
enum class Level : std::uint8_t { service, bucket, object };

/// What must be ready before the handler runs.
enum class Needs : std::uint8_t {
  nothing,
  slot,      ///< the answer may be large
  document,  ///< a slot, and the body as XML
  text,      ///< a slot, and the body as the text of the document
};

/// What sets a few operations apart from the others.
enum class Trait : std::uint8_t {
  plain,
  copy,      ///< the header x-amz-copy-source selects the operation, too
  batch,     ///< has an action for each object in its body
  download,  ///< takes its slot from those for downloads
  assembly,  ///< the request's checksum is that of the whole object, not of the body
  audited,   ///< is always in the audit log, like the actions that need Role::admin
};

/// A row of the table of operations.
struct Operation {
  std::string_view name;
  std::string_view method;
  Level level;
  /// The parameter that selects the operation, such as "tagging" in `PUT /bucket?tagging`.
  std::string_view selector;
  Action action;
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
