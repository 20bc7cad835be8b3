#include "node/coordinator/reads/read_plan.h"

#include <algorithm>
#include <bit>

#include "node/coordinator/common/asked_quorum.h"

namespace coterie::coordinator {
namespace {

std::uint8_t at_least_w(std::uint32_t r, transition::Quorums bucket, const Owners& among) {
  return static_cast<std::uint8_t>(std::max(r, among_readers(bucket, among).w));
}

}  // namespace

void AskedRead::set_r(wire::Quorum asked, const Bucket& of, const Owners& among) {
  const std::uint32_t of_bucket = among_readers({of.r, of.w}, among).r;
  asked_r = asked;
  r = static_cast<std::uint8_t>(resolve(asked, of_bucket, among.readers()));
  is_weak = r < of_bucket;
  if (is_for_feed) r = at_least_w(r, {of.r, of.w}, among);
}

void AskedRead::renew_r(const Outbox& outbox, const Owners& among) {
  const std::uint32_t of_bucket = among_readers(outbox.quorums(bucket), among).r;
  const std::uint32_t asked = resolve(asked_r, of_bucket, among.readers());
  r = static_cast<std::uint8_t>(is_weak ? asked : std::max(asked, of_bucket));
  if (is_for_feed) r = at_least_w(r, outbox.quorums(bucket), among);
}

void ReadPlan::plan(const Placement& placement, const Owners& among, std::uint32_t r,
                    const PeerLoad& load) {
  configuration = placement.configuration;
  owners = among;
  order = read_order(placement, among, load);
  quorum = among.of_read(r);
}

std::uint16_t ReadPlan::stand_ins(transition::Places answered) const {
  const auto of_owners = (transition::Places{1} << owners.count) - 1;
  if (quorum.is_reached(answered & of_owners)) return 0;
  return static_cast<std::uint16_t>(std::popcount(answered & ~of_owners));
}

std::string ReadPlan::too_few(transition::Places hoped_for, std::uint32_t r,
                              const std::string& last_error) const {
  return count_in_words(owners,
                        [hoped_for](std::size_t place) { return (hoped_for >> place & 1) != 0; }) +
         " answered, but R=" + std::to_string(r) + ": " + last_error;
}

}  // namespace coterie::coordinator
