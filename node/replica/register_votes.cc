#include "node/replica/register_votes.h"

#include <algorithm>
#include <limits>
#include <string>

#include "base/limits.h"
#include "base/planted.h"
#include "node/replica/purge.h"
#include "storage/records/record.h"

namespace coterie::replica {
namespace {

/// Returns the highest possible ballot of a configuration. When an owner replaces a damaged
/// register, it no longer knows what it promised. It stores this ballot as its promise, and so
/// refuses all ballots of that configuration.
Ballot no_votes_in(ConfigurationNumber configuration) {
  return {.configuration = configuration, .counter = std::numeric_limits<std::uint64_t>::max()};
}

std::unexpected<Error> local_is_damaged(const Error& why) {
  return fail(ErrorCode::unsure, "the local record is damaged: " + why.message);
}

Result<RegisterBallots> read_local(BytesView key, std::optional<BytesView> local) {
  auto ours = local ? check_register(key, *local) : RegisterBallots{};
  if (!ours) ours = local_is_damaged(ours.error());
  return ours;
}

/// Returns true if this owner must not vote on the register, because it replaced a damaged version
/// and so may have forgotten a promise made in the current configuration, or a vote of an earlier
/// one.
bool is_mute(const PartitionCopy& copy, const RegisterBallots& ours) {
  const ConfigurationNumber damaged_in = ours.promised.configuration;
  return ours.promised == no_votes_in(damaged_in) &&
         (damaged_in == copy.configuration() || copy.must_catch_up());
}

std::unexpected<Error> mute() {
  return fail(
      ErrorCode::outbid,
      "this copy of the key was damaged, and votes again after the next change of the ring");
}

std::unexpected<Error> outbid(const Ballot& promised) {
  return fail(ErrorCode::outbid,
              "this owner has promised attempt " + std::to_string(promised.counter));
}

/// Returns the lowest ballot that the owner may still accept.
Ballot promised_by(const RegisterBallots& ours) {
  if (is_planted("forgotten promise")) return {};
  return std::max(ours.promised, ours.accepted.successor());
}

/// Returns true if this owner may have promised a ballot above `ballot`, and then lost that promise
/// when a purge erased the register.
bool is_forgotten(const PartitionCopy& copy, std::optional<BytesView> local, const Ballot& ballot) {
  if (is_planted("no floor")) return false;
  return !local && ballot.counter <= register_floor(copy.purged());
}

/// Returns `local` with the promise of an owner that lags behind, as if this owner had been asked
/// for it, too. That owner refuses all lower ballots, and its refusals may come too late to be
/// heard. Without its promise, the next ballot of this node would be refused again.
std::optional<Merged> with_promise_of(const RegisterBallots& theirs, const PartitionCopy& copy,
                                      BytesView key, BytesView local) {
  if (theirs.promised.is_none() || theirs.promised.configuration != copy.configuration() ||
      theirs.promised == no_votes_in(copy.configuration())) {
    return std::nullopt;
  }
  const auto ours = read_local(key, local);
  if (!ours || ours->accepted <= theirs.accepted) return std::nullopt;
  auto promised = promise(copy, key, local, theirs.promised);
  if (!promised || !promised->is_granted) return std::nullopt;
  Merged merged{.outcome = MergeOutcome::take_merged, .digest = digest_of_encoded(local)};
  merged.record = std::move(promised->record);
  merged.old_leaf_hash = merged.new_leaf_hash = leaf_hash(key, merged.digest);
  return merged;
}

}  // namespace

Result<Promise> promise(const PartitionCopy& copy, BytesView key, std::optional<BytesView> local,
                        const Ballot& ballot) {
  const auto ours = read_local(key, local);
  if (!ours) return std::unexpected(ours.error());
  if (is_mute(copy, *ours)) return mute();
  const Ballot promised = promised_by(*ours);
  if (ballot <= promised) return Promise{.promised = promised};
  if (is_forgotten(copy, local, ballot)) {
    return Promise{.promised = {.configuration = ballot.configuration,
                                .counter = register_floor(copy.purged())}};
  }
  return Promise{.is_granted = true,
                 .promised = ballot,
                 .record = local ? replace_promise(key, *local, ballot)
                                 : encode_register(key, {.promised = ballot})};
}

Result<std::uint64_t> vote_on_read(const PartitionCopy& copy, BytesView key, BytesView local) {
  const auto ours = read_local(key, local);
  if (!ours) return std::unexpected(ours.error());
  if (is_mute(copy, *ours)) return mute();
  return digest_of_encoded(local);
}

Result<void> check_flush_step(std::uint64_t own, std::uint64_t of_round) {
  if (of_round >= own || is_planted("unfenced flush")) return {};
  return fail(ErrorCode::stale_configuration, "the database is being flushed, or has been");
}

bool may_erase(const Register& value, Generation generation, WallTime now,
               std::uint64_t revision_base) {
  const std::uint64_t floor = register_floor(generation);
  const auto is_old = [now](const RegisterClient& client) {
    return WallTime(std::chrono::milliseconds(client.time_ms)) +
               2 * std::chrono::milliseconds(limits::register_outcome_kept) <
           now;
  };
  const bool has_pages = !value.links.empty() || !value.held.empty() || !value.dropped.empty();
  bool is_marked = value.marks.are_pending();
  if (is_planted("purged locks")) is_marked = false;
  if (!is_planted("purged bar")) is_marked = is_marked || value.marks.bar >= floor;
  return value.entries.empty() && !has_pages && !is_marked && value.page_counter < floor &&
         std::ranges::all_of(value.clients, is_old) && value.revision < revision_base + floor &&
         value.accepted.counter < floor && value.promised.counter < floor;
}

Result<Merged> take_register(const PartitionCopy& copy, BytesView key,
                             std::optional<BytesView> local, BytesView incoming, Source source,
                             const RecordRoles* roles) {
  const auto checked = summarize_register(key, incoming, roles);
  if (!checked) return std::unexpected(checked.error());
  const RegisterBallots& theirs = checked->ballots;
  if (source == Source::owner && local) {
    if (auto merged = with_promise_of(theirs, copy, key, *local)) return *std::move(merged);
  }
  // The other owner has only promised a ballot and has accepted no contents, so there is nothing to
  // merge.
  if (theirs.accepted.is_none()) return Merged{};
  Merged merged{.outcome = MergeOutcome::take_incoming, .digest = checked->digest};
  merged.new_leaf_hash = checked->leaf_hash;
  merged.new_weight = checked->weight;
  merged.purge_due = checked->purge_due;

  const auto held = local ? summarize_register(key, *local, roles) : RegisterSummary{};
  if (!held) {
    if (source != Source::owner_for_damaged) return local_is_damaged(held.error());
    const Ballot promised =
        is_page_ballot(theirs.accepted) ? theirs.promised : no_votes_in(copy.configuration());
    merged.outcome = MergeOutcome::take_merged;
    merged.record = replace_promise(key, incoming, promised);
    merged.replaced_damaged = true;
    return merged;
  }
  const RegisterBallots& ours = held->ballots;
  // An unsure copy casts no further vote in this configuration, so no promise holds up its refill.
  const bool votes = !is_mute(copy, ours) && copy.state() != CopyState::unsure;
  if (!votes && source == Source::proposal) return mute();
  merged.old_leaf_hash = held->leaf_hash;
  merged.old_weight = held->weight;
  if (theirs.accepted <= ours.accepted) {
    if (source == Source::proposal && theirs.accepted < ours.accepted &&
        !is_page_ballot(theirs.accepted)) {
      return outbid(promised_by(ours));
    }
    return Merged{.digest = held->digest,
                  .old_leaf_hash = merged.old_leaf_hash,
                  .new_leaf_hash = merged.old_leaf_hash};
  }
  // A promise applies only to votes in the current configuration. Contents accepted in an earlier
  // configuration may already have been chosen by a majority, so this owner stores them even if it
  // has since promised a higher ballot.
  bool is_vote = votes && theirs.accepted.configuration == copy.configuration();
  if (is_planted("streams keep promises")) is_vote = true;
  if (is_vote &&
      (theirs.accepted < promised_by(ours) || is_forgotten(copy, local, theirs.accepted))) {
    return outbid(promised_by(ours));
  }
  const Ballot kept = ours.promised > theirs.accepted.successor() ? ours.promised : Ballot{};
  if (theirs.promised != kept) {
    merged.outcome = MergeOutcome::take_merged;
    merged.record = replace_promise(key, incoming, kept);
  }
  return merged;
}

}  // namespace coterie::replica
