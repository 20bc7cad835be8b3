#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "base/policy.h"
#include "storage/records/record.h"

namespace coterie {

/// These functions update and merge records, and decide which values are overwritten and which
/// remain as siblings. They use dotted version vectors (docs/architecture.md, Versions), after
/// Almeida, Baquero, Gonçalves, Preguiça, Fonte, "Scalable and Accurate Causality Tracking for
/// Eventually Consistent Stores" (2014).
///
/// All functions are pure. They do not copy values: the values in a result point to the same bytes
/// as those in the arguments.

/// Returns the dot that stands for an attempt of a write, whatever dot its owner has minted. A
/// context that covers this dot overwrites the attempt's value, even if it has never seen it.
[[nodiscard]] Dot dot_of_attempt(RequestId attempt);
/// Returns true if the context covers the sibling's dot, or the dot of its attempt.
[[nodiscard]] bool overwrites(const VersionVector& context, const Sibling& sibling);

/// Returns the record after a put: `write` replaces the siblings that `seen` covers. Requirements:
/// - The write's dot is new.
/// - `record` reflects every earlier dot that the same actor created for this key.
/// - In an lww bucket, the write's timestamp exceeds both greatest_timestamp(record) and
///   ClientContext::greatest.
///
/// To delete in an lww bucket, put a write with is_delete. In a siblings bucket, use remove().
[[nodiscard]] Record put(const Record& record, const VersionVector& seen, const Sibling& write,
                         Resolver resolver);

/// Validates untrusted input before a call to put(). A put that makes the record smaller
/// is never refused for its size. Errors:
/// - too_many_siblings: the record would have more than limits::siblings_most siblings.
/// - too_large: the siblings would exceed limits::record_bytes, or the context would exceed
///   limits::context_actors_put.
/// - invalid_argument: `seen` covers the write's new dot, so the client made it up.
/// - internal: the timestamp of an lww write does not exceed the record's.
[[nodiscard]] Result<void> admits_put(const Record& record, const VersionVector& seen,
                                      const Sibling& write, Resolver resolver);

/// The error for a client's context that covers a dot which its actor has not minted yet.
[[nodiscard]] Error invented_context();

/// Returns the record that results from a delete in a bucket that keeps siblings. The siblings that
/// `seen` covers are removed, but their context is kept. If `seen` is empty, all siblings stay.
///
/// `dot` identifies the delete and must be new, as for put(). It is added to the context, so that
/// comparing two copies shows which of them has the delete.
[[nodiscard]] Record remove(const Record& record, const VersionVector& seen, const Dot& dot);

/// Validates untrusted input before a call to remove(). Errors: those of admits_put() that apply to
/// a delete.
[[nodiscard]] Result<void> admits_remove(const Record& record, const VersionVector& seen,
                                         const Dot& dot);

/// Checks whether two untrusted versions of a record may be merged by sync(). Errors: too_large if
/// the merged context would exceed limits::context_actors and so could not be stored.
[[nodiscard]] Result<void> admits_sync(const Record& a, const Record& b);

/// Merges two versions of a record. The merge is commutative, associative and idempotent. The
/// result has the optional fields of both. Asserts that every dropped sibling was overwritten or,
/// in an lww bucket, lost to a newer one.
[[nodiscard]] Record sync(const Record& a, const Record& b, Resolver resolver);

/// True if `a` includes all changes that `b` has, so that sync(a, b) == a. Compares dots, contexts
/// and optional fields.
[[nodiscard]] bool descends(const Record& a, const Record& b);

/// Returns the record with a smaller context: actors that wrote none of its current siblings are
/// dropped. Equal records give equal results.
///
/// Store the result only if the record is identical on all owners (docs/architecture.md, Deletes
/// and expiry). Every owner then knows that the dropped dots are overwritten, and refuses late
/// messages that still carry them.
[[nodiscard]] Record trimmed(const Record& record);

/// The greatest timestamp among the siblings.
[[nodiscard]] Timestamp greatest_timestamp(const Record& record);

/// The context that a client sends with a put, plus the greatest timestamp that the client has
/// seen. An encoded context is valid only for the key that it was issued for.
struct ClientContext {
  VersionVector seen;
  Timestamp greatest;

  bool operator==(const ClientContext&) const = default;
};

/// Returns the context to send to the client after its put or remove. `after` is the resulting
/// record. If no sibling of another write remains in it, the client gets the record's whole
/// context.
///
/// Otherwise the client gets back the context that it sent, so that its next put cannot silently
/// drop siblings that it never saw. The caller may add `dot` to that context only if its actor was
/// a free alias (aliases.h): a vector that covers an actor's third write also covers its second.
[[nodiscard]] ClientContext context_after(const Record& after, const ClientContext& before,
                                          const Dot& dot, Timestamp timestamp,
                                          Resolver resolver = Resolver::siblings);

/// Makes the context of a write's reply name that write, unless it covers its dot. A get can then
/// demand the write (wire::Get::at_least). The entry has its own actor, so it replaces no sibling.
void name_write(VersionVector& seen, const Dot& dot);
/// Returns the vector with the dots of the named writes in place of their entries.
[[nodiscard]] VersionVector with_named_writes(const VersionVector& seen);
/// Removes the entries of name_write(), which must not get into a record.
void forget_named_writes(VersionVector& seen);

[[nodiscard]] Bytes encode_context(BytesView key, const ClientContext& context);
/// Decodes the context that a client sent for `key`. Empty input yields an empty context, as used
/// by a put with no preceding read. Errors: wrong_context (the context belongs to another key),
/// invalid_argument (the bytes are not a context), unsupported_version.
[[nodiscard]] Result<ClientContext> decode_context(BytesView key, BytesView bytes);

/// Returns the checksum at the end of an encoded context; `body` is everything before it. For
/// tests.
[[nodiscard]] std::uint64_t context_checksum(BytesView body);

}  // namespace coterie
