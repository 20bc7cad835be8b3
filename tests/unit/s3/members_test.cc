#include "node/ports/s3/server/members.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "base/wire/feature_bits.h"
#include "node/common/at_rest.h"
#include "node/common/shared_settings.h"
#include "ring/birth.h"

namespace coterie::s3 {
namespace {

/// Returns a view of two sites that encrypt, and of a witness that does not.
RingView encrypting_view(bool has_files) {
  BirthInput input{.cluster = {.high = 3, .low = 4},
                   .partitions = 16,
                   .replicas = 1,
                   .members = {},
                   .buckets = {{.id = {}, .name = "default", .r = 1, .w = 1}}};
  if (has_files) {
    input.buckets = {{.id = {}, .name = std::string(file_index_name), .r = 1, .w = 1},
                     {.id = {}, .name = std::string(file_blocks_name), .r = 1, .w = 1}};
    input.buckets[0].kind = BucketKind::linearizable;
    input.buckets[1].resolver = Resolver::lww;
  }
  RingView view;
  for (const std::string site : {"east", "west", ""}) {
    PeerView& peer = view.peers.emplace_back();
    peer.node = {.high = 1, .low = view.peers.size()};
    peer.meta.build = "new";
    peer.meta.features = wire::own_features;
    SharedSettings settings;
    if (!site.empty()) settings.values[key_file_setting] = "set";
    peer.settings = std::make_shared<SharedSettings>(settings);
    input.members.push_back({.id = peer.node,
                             .address = "127.0.0.1:" + std::to_string(peer.node.low),
                             .site = site,
                             .is_witness = site.empty()});
  }
  input.sites = first_sites(input.members, 1).value();
  view.epoch = std::make_shared<const Epoch>(first_epoch(std::move(input)).value());
  return view;
}

TEST_CASE("a witness needs no key for encryption") {
  RingView view = encrypting_view(true);
  CHECK(all_members_encrypt(view));
  view.peers[0].settings = view.peers[2].settings;
  CHECK_FALSE(all_members_encrypt(view));
}

TEST_CASE("a newcomer needs a key only if it would break the promise of encryption") {
  RingView view = encrypting_view(true);
  const Bytes plain = encode_settings({});
  const auto may_join = [&] {
    return check_newcomer_encrypts(view, {}, wire::own_features, plain).has_value();
  };
  CHECK_FALSE(may_join());
  CHECK(check_newcomer_encrypts(view, {}, wire::own_features,
                                encode_settings(*view.peers[0].settings)));
  CHECK(check_newcomer_encrypts(view, view.epoch->members().back(), wire::own_features, plain));
  CHECK(check_newcomer_encrypts(view, {}, wire::file_checksums_feature - 1, plain));
  view.peers[0].settings = nullptr;
  CHECK_FALSE(may_join());
  view.peers[0].settings = view.peers[2].settings;
  CHECK(may_join());
  view = encrypting_view(false);
  CHECK(may_join());
}

}  // namespace
}  // namespace coterie::s3
