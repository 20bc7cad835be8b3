#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/batch.h"
#include "base/wire/messages.h"
#include "node/ports/http/message.h"
#include "node/ports/rest/formats/json.h"

/// Writes the documents that docs/reference/openapi.yaml describes.
namespace coterie::rest {

inline constexpr std::string_view weak_line = "Coterie-Weak: true\r\n";

/// What the cluster says about a record after a read or a write. It points into a reply.
struct RecordState {
  BytesView context = {};
  std::span<const wire::SiblingView> values = {};  ///< only after a read
  std::uint16_t siblings = 0;                      ///< only after a write
  BytesView outcomes = {};                         ///< only after a change
  std::optional<std::uint64_t> revision = {};      ///< only in a linearizable bucket
  bool is_weak = false;
  std::uint16_t stand_ins = 0;
  BytesView version = {};  ///< only after a change
};

/// Appends the headers that a read and a write have in common.
void append_state_headers(Bytes& lines, const RecordState& state);
/// Appends Retry-After if the client should wait before it repeats the request.
void append_retry_header(Bytes& lines, const Error& error, int status);

/// Writes an entry of a KeyPage.
void write_keys(JsonWriter& json, BytesView key, BytesView sort_key);
/// Writes the fields of a Record, without the braces around them.
void write_record_fields(JsonWriter& json, BytesView key, BytesView sort_key,
                         const RecordState& state);
void write_record(JsonWriter& json, BytesView key, BytesView sort_key, const RecordState& state);
void write_written(JsonWriter& json, const RecordState& state);
void write_changed(JsonWriter& json, const RecordState& state);
/// `revision` is that of the partition key.
void write_applied(JsonWriter& json, const wire::BatchReply& reply,
                   std::span<const wire::Action> actions, std::optional<std::uint64_t> revision);

/// With `is_final`, the error is not `retryable`, whatever its code is.
void write_error(JsonWriter& json, const Error& error, bool is_final = false);
/// Returns the line {"error": ...}.
[[nodiscard]] Bytes failure_document(const Error& error, bool is_final = false);
[[nodiscard]] int status_of(const Error& error);

/// An error whose status does not follow from its code.
struct Rejection {
  Error error;
  int status = 400;
};
[[nodiscard]] Rejection rejection_of(const http::BadInput& input);
/// Returns a whole answer with which a connection ends before it has a request.
[[nodiscard]] Bytes last_words(const Rejection& rejection);

}  // namespace coterie::rest
