#pragma once

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_indexes.h"
#include "node/ports/http/text.h"
#include "node/ports/rest/formats/url.h"

/// Reads the queries of indexes, and writes their pages.
namespace coterie::rest {

/// The values that a query asks for.
struct QueryValues {
  /// Like wire::QueryValue, but it owns its bytes.
  struct Value {
    wire::TermType type = wire::TermType::text;
    Bytes text = {};

    bool operator==(const Value&) const = default;
  };

  std::vector<Value> equal = {};
  std::optional<Value> from = {};
  std::optional<Value> to = {};
  std::optional<Value> prefix = {};
  bool includes_to = false;
};

/// Returns the values of a URL as words. `asked` must come from `query`. An empty parameter is the
/// empty text. Errors: invalid_argument.
[[nodiscard]] Result<QueryValues> values_in_url(const http::Pairs& query, const Parameters& asked);
/// Returns the values of a JSON body, each with its type. Errors: invalid_argument, too_large.
[[nodiscard]] Result<QueryValues> values_in_body(BytesView body);

/// The result points into `values` and `asked`.
[[nodiscard]] wire::Find find_of(BucketId bucket, const QueryValues& values,
                                 const Parameters& asked);

/// Returns a Page, KeyPage or CountPage of docs/reference/openapi.yaml.
[[nodiscard]] Bytes page_document(const wire::FindReply& page, wire::RangeShape shape,
                                  bool has_revisions = false);

}  // namespace coterie::rest
