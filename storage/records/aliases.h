#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/records/versions.h"

/// A context that covers a dot also covers all earlier dots of its actor. So a put that leaves
/// siblings is minted under an *alias* of the copy's actor, whose earlier dots its client has all
/// seen. The client's next context can then cover this put, and no write of somebody else.
///
/// All aliases of an actor share its sequence. The first alias is the actor itself. For other
/// copies, an alias is an actor like any other.
namespace coterie {

/// The number of an actor's aliases. A context with this many actors counts as full.
inline constexpr std::size_t aliases_most = 128;

[[nodiscard]] bool is_alias_of(ActorId actor, ActorId alias);

/// Returns the highest sequence number that the context has for any alias of `actor`.
[[nodiscard]] std::uint64_t highest_of_aliases(const VersionVector& context, ActorId actor);

/// Returns the first alias of `actor` that has no dot in the record's context beyond `seen`. If the
/// context is too full for that, unseen dots may be there, as long as they are overwritten. Returns
/// nullopt if every alias has an unseen sibling.
[[nodiscard]] std::optional<ActorId> free_alias(const Record& record, const VersionVector& seen,
                                                ActorId actor);

/// Like context_after(), for the retry of a write that already has its dot. `record` may reflect
/// later writes. In a bucket with siblings, the result covers the put if that had a free alias.
[[nodiscard]] ClientContext context_after_retry(const Record& record, const ClientContext& before,
                                                const Dot& dot, Timestamp timestamp,
                                                Resolver resolver);

}  // namespace coterie
