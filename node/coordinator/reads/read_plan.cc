#include "node/coordinator/reads/read_plan.h"

#include <bit>

#include "base/planted.h"
#include "node/coordinator/common/asked_quorum.h"

namespace coterie::coordinator {

void AskedRead::set_r(wire::Quorum asked, const Bucket& of, const Owners& among) {
  if (is_planted("read of one owner")) asked = {1};
  const auto quorums = transition::quorums_of(of);
  const Needed of_bucket = r_of(quorums, among);
  const Needed needed = resolve(asked, of_bucket, among);
  const Stage stage = among.groups.stage;
  asked_r = asked;
  is_weak =
      needed.of_readers(stage) < of_bucket.of_readers(stage) || needed.sites < of_bucket.sites;
  need(needed, quorums, among);
}

void AskedRead::renew_r(const Outbox& outbox, const Owners& among) {
  const auto quorums = outbox.quorums(bucket);
  const Needed of_bucket = r_of(quorums, among);
  const Needed needed = resolve(asked_r, of_bucket, among);
  need(is_weak ? needed : needed.and_also(of_bucket), quorums, among);
}

void AskedRead::widen(Needed needed, const Owners& among) {
  r = std::max(r, static_cast<std::uint8_t>(needed.of_readers(among.groups.stage)));
  r_sites = std::max(r_sites, needed.sites);
}

void AskedRead::fail(Parts& parts, ErrorCode code, std::string_view why) const {
  const Answering answering(parts, waits);
  parts.refuse(client,
               {.code = code,
                .message = std::string(why),
                .retry_after_ms = code == ErrorCode::unavailable ? unavailable_retry_ms : 0});
}

void AskedRead::need(Needed needed, transition::Quorums of, const Owners& among) {
  if (is_for_feed) needed = needed.and_also(holders_for_feed(of, among));
  r = static_cast<std::uint8_t>(needed.of_readers(among.groups.stage));
  r_sites = needed.sites;
}

void ReadPlan::plan(const Placement& placement, const Owners& among, const AskedRead& asked,
                    const PeerLoad& load) {
  configuration = placement.configuration;
  owners = among;
  order = read_order(placement, among, load);
  quorum = among.of_read(asked.r, asked.r_sites);
}

std::uint16_t ReadPlan::stand_ins(transition::Places answered) const {
  const transition::Places fallbacks = answered & ~owners.without_fallbacks();
  if (fallbacks == 0 || quorum.is_reached(answered & ~fallbacks)) return 0;
  return static_cast<std::uint16_t>(std::popcount(fallbacks));
}

std::string ReadPlan::too_few(transition::Places hoped_for, const AskedRead& asked,
                              const std::string& last_error) const {
  return count_in_words(owners, hoped_for) + " answered, but " +
         needed_in_words("R", asked.r, asked.r_sites) + ": " + last_error;
}

Repair ReadPlan::mend(Parts& parts, const AskedRead& asked, const Mending& mending,
                      const TagParts& tag) const {
  const wire::ReplicaScope scope{.partition = asked.partition,
                                 .configuration = configuration,
                                 .generation = mending.generation};
  if (tag.owner == owners.self) {
    const Result<LocalMerged> merged =
        parts.local.merge(scope, mending.key, mending.record, asked.resolver, make_tag(tag));
    if (!merged) return Repair::failed;
    return merged->is_durable ? Repair::done : Repair::sent;
  }
  const wire::ReplicaWrite write{.scope = scope,
                                 .key = mending.key,
                                 .record = mending.record,
                                 .durability = on_wire(asked.durability),
                                 .is_repair = mending.may_replace_damaged};
  const Target target{.node = owners.nodes[tag.owner], .tag = make_tag(tag)};
  return parts.outbox.send_to(target, write, asked.deadline) ? Repair::sent : Repair::failed;
}

}  // namespace coterie::coordinator
