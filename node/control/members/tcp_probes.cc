#include "node/control/members/tcp_probes.h"

#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/wire/codec.h"
#include "gossip/refusals.h"
#include "node/control/members/silent_nodes.h"

namespace coterie {

/// Returns a gossip header with an empty sender. This node may happen to send the message to
/// itself. If it then saw its own id as the sender, it would think that another process uses that
/// id.
gossip::Header TcpProbes::header() const {
  const auto& epoch = seams_.epochs.newest();
  const bool is_born = epoch != nullptr && !epoch->cluster().is_zero();
  return {.cluster = {.name_hash = hash64(cluster_name_),
                      .id_hash = is_born ? hash64(to_hex(epoch->cluster())) : 0},
          .sender = {},
          .instance = 0,
          .epoch = {}};
}

Bytes TcpProbes::seal_question(std::uint64_t request_id) const {
  const Bytes state = gossip::exchange_to_check_seal(header(), seams_.seal);
  return wire::encode(wire::PushPull{.state = state}, wire::Kind::push_pull,
                      {.request_id = request_id});
}

Bytes TcpProbes::name_question(std::uint64_t request_id) const {
  auto without_id = header();
  without_id.cluster.id_hash = 0;
  const Bytes state = gossip::exchange_to_check_seal(without_id, seams_.seal);
  return wire::encode(wire::PushPull{.state = state}, wire::Kind::push_pull,
                      {.request_id = request_id});
}

Bytes TcpProbes::introduction(std::uint64_t request_id) const {
  const auto& self = seams_.gossip.self();
  auto named = header();
  named.sender = self.id;
  named.instance = run_.value;
  gossip::EnvelopeWriter exchange(gossip::EnvelopeKind::exchange_request, named, seams_.seal,
                                  limits::gossip_state_bytes);
  exchange.add(gossip::encode_table({{.member = {.id = self.id,
                                                 .incarnation = self.incarnation,
                                                 .address = self.address,
                                                 .meta = self.meta},
                                      .state = self.state}}));
  const Bytes state = exchange.finish();
  return wire::encode(wire::PushPull{.state = state}, wire::Kind::push_pull,
                      {.request_id = request_id});
}

void TcpProbes::check_seal(const Address& door, Duration patience,
                           std::function<void(std::optional<Silence>)> done) const {
  const auto make = [this](std::uint64_t id) { return seal_question(id); };
  seams_.calls.call(door, make, patience, [done = std::move(done)](auto reply) {
    done(reply ? std::nullopt : silence_in(reply.error()));
  });
}

}  // namespace coterie
