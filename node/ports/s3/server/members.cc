#include "node/ports/s3/server/members.h"

#include "base/wire/feature_bits.h"
#include "node/common/at_rest.h"
#include "node/common/features.h"
#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/formats/checksums.h"

namespace coterie::s3 {
namespace {

Outcome<void> check_algorithm(const RingView& view, Algorithm algorithm) {
  if (algorithm < Algorithm::md5) return {};
  return check_is_upgraded(view, "the checksum " + std::string(name_of(algorithm)));
}

}  // namespace

bool all_members_encrypt(const RingView& view) {
  return worst_at_rest(view) == AtRest::encrypted;
}

Outcome<void> check_members_encrypt(const RingView& view) {
  const AtRest worst = worst_at_rest(view);
  if (worst == AtRest::encrypted) return {};
  const std::string need = "server-side encryption needs all nodes to encrypt at rest, but ";
  if (worst == AtRest::unknown) {
    return refusal(Fault::service_unavailable,
                   need +
                       "a member has not said yet whether it does; if `cluster-admin status` shows "
                       "that it is down, start or remove it");
  }
  return refusal(
      Fault::not_implemented,
      need +
          (worst == AtRest::too_old
               ? "a member is too old to say whether it does, or holds the upgrade back; upgrade "
                 "all nodes, remove cluster.hold_upgrade, and give each node a storage.key_file"
               : "not all do; set storage.key_file on each node and restart it, or do not ask "
                 "for encryption. `cluster-admin status` shows which nodes encrypt"));
}

Outcome<void> check_members_can_store(const RingView& view, const Pairs& headers) {
  const auto named = algorithm_named(value_in(headers, "x-amz-checksum-algorithm"));
  if (auto fine = check_algorithm(view, named.value_or(Algorithm::none)); !fine) return fine;
  if (find_value(headers, encryption_header) == nullptr) return {};
  return check_members_encrypt(view);
}

Outcome<void> check_is_upgraded(const RingView& view, const std::string& what) {
  if (all_members_know(view.epoch->members(), view, wire::file_checksums_feature)) return {};
  return refusal(Fault::not_implemented,
                 "not all members are known to have " + what +
                     "; start and upgrade all nodes, and remove cluster.hold_upgrade");
}

Known known_by_members(const RingView& view) {
  const auto all_know = [&view](std::uint64_t feature) {
    return all_members_know(view.epoch->members(), view, feature);
  };
  if (all_know(wire::hidden_checksums_feature)) return Known::hidden_checksums;
  return all_know(wire::file_versions_feature) ? Known::format_2 : Known::format_1;
}

Outcome<void> fit_checksum(const RingView& view, BodyTerms& terms) {
  auto fine = check_algorithm(view, terms.algorithm);
  if (fine || terms.checksum || !terms.trailer.empty()) return fine;
  terms.algorithm = Algorithm::none;
  return {};
}

}  // namespace coterie::s3
