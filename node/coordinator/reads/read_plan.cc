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
  return count_in_words(owners,
                        [hoped_for](std::size_t place) { return (hoped_for >> place & 1) != 0; }) +
         " answered, but " + needed_in_words("R", asked.r, asked.r_sites) + ": " + last_error;
}

}  // namespace coterie::coordinator
