#include "bench/verify/http_ports.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>

#include <nlohmann/json.hpp>

#include "client/core/core.h"
#include "client/core/core_access.h"
#include "ring/epoch.h"

namespace coterie::bench::verify {
namespace {

/// A connected client always has an epoch.
std::shared_ptr<const Epoch> epoch_of(client::Client& client) {
  std::shared_ptr<const Epoch> epoch;
  (void)client::CoreAccess::wait(client,
                                 [&epoch](client::ClientCore& core, client::Callback<bool> done) {
                                   epoch = core.epoch();
                                   done(true);
                                 });
  return epoch;
}

/// Returns the id of the node at an HTTP port, or an empty text. It sends no password.
Result<std::string> node_id_at(tool::Access access, const Address& address, Duration timeout) {
  access.account = {};
  auto health = admin_tool::send_http(access, address, {.path = "/livez"}, timeout);
  if (!health) return std::unexpected(health.error());
  if (health->headers.contains("coterie-node")) return health->headers["coterie-node"];
  // Release 0.3 lacks that header.
  const auto list = admin_tool::send_http(access, address, {.path = "/v1/nodes"}, timeout);
  if (!list) return std::unexpected(list.error());
  try {
    const auto document = nlohmann::json::parse(list->body);
    for (const auto& node : document.at("nodes")) {
      if (node.at("self") == true) return node.at("id").get<std::string>();
    }
  } catch (const nlohmann::json::exception&) {
    return "";
  }
  return "";
}

}  // namespace

void HttpPorts::set(const std::vector<std::string>& addresses) {
  const std::scoped_lock lock(mutex_);
  auto before = std::exchange(nodes_, {});
  for (const std::string& address : addresses) nodes_[address] = before[address];
}

Result<Address> HttpPorts::identify(const std::string& address) {
  auto parsed = Address::parse(address);
  {
    const std::scoped_lock lock(mutex_);
    const auto known = nodes_.find(address);
    if (!parsed || (known != nodes_.end() && known->second)) return parsed;
  }
  const auto answer = node_id_at(access_, *parsed, deadline_);
  if (!answer) {
    return fail(ErrorCode::unavailable,
                "the HTTP port at " + address + " does not serve: " + answer.error().message);
  }
  const auto epoch = epoch_of(ring_reader_);
  for (const Member& member : epoch->members()) {
    if (to_hex(member.id) != *answer) continue;
    const std::scoped_lock lock(mutex_);
    if (const auto known = nodes_.find(address); known != nodes_.end()) known->second = member.id;
    return parsed;
  }
  return fail(ErrorCode::unavailable,
              address + " is not the HTTP port of a running member of this cluster");
}

Result<void> HttpPorts::identify_all() {
  std::vector<std::string> addresses;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [address, node] : nodes_) addresses.push_back(address);
  }
  bool knows_any = false;
  Error last;
  for (const std::string& address : addresses) {
    const auto known = identify(address);
    knows_any |= known.has_value();
    if (!known) last = known.error();
  }
  return knows_any ? Result<void>() : std::unexpected(last);
}

std::string HttpPorts::draw(Random& random) const {
  const std::scoped_lock lock(mutex_);
  return std::next(nodes_.begin(), static_cast<std::ptrdiff_t>(random.below(nodes_.size())))->first;
}

std::vector<std::string> HttpPorts::owners_of(const client::Key& key) {
  const auto epoch = epoch_of(ring_reader_);
  const Bucket* bucket = epoch->bucket(key.bucket);
  std::vector<std::string> out;
  if (bucket == nullptr || key.partition_key.empty()) return out;
  const std::scoped_lock lock(mutex_);
  for (const NodeId owner :
       epoch->readers(epoch->partition(epoch->token(*bucket, key.partition_key)))) {
    for (const auto& [address, node] : nodes_) {
      if (node == owner) out.push_back(address);
    }
  }
  return out;
}

Result<admin_tool::Fetched> HttpPorts::send(const std::string& address, const client::Key& key,
                                            const admin_tool::HttpRequest& request, Route& route) {
  route = Route::http;
  const auto member = identify(address);
  if (!member) return std::unexpected(member.error());
  if (!key.partition_key.empty()) {
    route = std::ranges::count(owners_of(key), address) > 0 ? Route::http_owner : Route::http_other;
  }
  return admin_tool::send_http(access_, *member, request, deadline_);
}

}  // namespace coterie::bench::verify
