#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/xml.h"
#include "node/ports/s3/index/records.h"

/// The documents and headers of the object lock.
namespace coterie::s3 {

/// Reads an ObjectLockConfiguration.
[[nodiscard]] Outcome<Locking> locking_of(const Element& document);
[[nodiscard]] XmlWriter locking_document(const Locking& locking);
/// Reads the document Retention. An empty one removes the retention.
[[nodiscard]] Outcome<Retention> retention_of(const Element& document, std::uint64_t now_ms);
/// Reads "ON" or "OFF".
[[nodiscard]] std::optional<bool> legal_hold_of(std::string_view text);
[[nodiscard]] std::string_view name_of(LockMode mode);

/// Reads the headers of an upload that begin with x-amz-object-lock.
[[nodiscard]] Outcome<void> read_lock_headers(const Request& request, std::uint64_t now_ms,
                                              Attributes& attributes);
void add_lock_headers(Pairs& headers, const Attributes& attributes);

}  // namespace coterie::s3
