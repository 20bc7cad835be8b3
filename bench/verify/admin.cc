#include "bench/verify/admin.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <nlohmann/json.hpp>

#include "tools/cluster_admin/fetch.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::bench::verify {
namespace {

using Json = nlohmann::json;

constexpr auto bucket_order_timeout = std::chrono::seconds(30);
constexpr auto bucket_order_pause = std::chrono::milliseconds(300);
constexpr const char* orders_path = "/v1/changes";
constexpr const char* indexes_path = "/v1/indexes";
constexpr const char* short_ring_path = "/v1/ring?partition=0";

/// Sends a GET, or a POST if there is an order. Errors: `unavailable` if another attempt may
/// succeed; otherwise `refused`.
Result<Json> ask(const Ports& ports, const std::string& path, const Json& order = {}) {
  std::string why;
  for (const std::string& text : ports.addresses) {
    const auto address = Address::parse(text);
    if (!address) return std::unexpected(address.error());
    const auto answer =
        order.is_null() ? admin_tool::fetch(ports.access, *address, path)
                        : admin_tool::post_patiently(ports.access, *address, path, order.dump());
    if (!answer || answer->status == 503) {
      why = "the admin port at " + text + " does not serve: " +
            (answer ? admin_tool::error_text(answer->body) : answer.error().message);
      continue;
    }
    Json document = Json::parse(answer->body, nullptr, false);
    if (!document.is_object()) return fail(ErrorCode::refused, text + " is no admin port");
    if (answer->status == 200) return document;
    // The node's own message would list all paths that it knows.
    if (answer->status == 404 && path == indexes_path) {
      return fail(ErrorCode::refused, "the node at " + text + " knows no indexes");
    }
    return fail(ErrorCode::refused, admin_tool::error_text(answer->body));
  }
  return fail(ErrorCode::unavailable, why);
}

/// Asks, and lets `read` take what it needs from the document.
template <class Read>
auto ask_for(const Ports& ports, const std::string& path, const Read& read, const Json& order = {})
    -> Result<decltype(read(Json()))> {
  try {
    const auto document = ask(ports, path, order);
    if (!document) return std::unexpected(document.error());
    return read(*document);
  } catch (const Json::exception& error) {
    return fail(ErrorCode::corrupt, "the answer to " + path + " is unexpected: " + error.what());
  }
}

/// Repeats an order until it succeeds or is refused. An earlier attempt may have succeeded without
/// an answer. So `is_done` gets the bucket's entry in the ring, or null, and has the last word.
template <class IsDone>
Result<void> order_for_bucket(const Ports& ports, const std::string& name, const std::string& path,
                              const Json& order, const IsDone& is_done) {
  const auto is_done_in = [&](const Json& ring) {
    for (const Json& bucket : ring.at("buckets")) {
      if (bucket.at("name") == name) return is_done(bucket);
    }
    return is_done(Json());
  };
  const auto until = std::chrono::steady_clock::now() + bucket_order_timeout;
  while (true) {
    const auto answer = ask(ports, path, order);
    if (answer || ask_for(ports, short_ring_path, is_done_in).value_or(false)) return {};
    if (answer.error().code != ErrorCode::unavailable || std::chrono::steady_clock::now() > until) {
      return std::unexpected(answer.error());
    }
    std::this_thread::sleep_for(bucket_order_pause);
  }
}

/// Returns the id of the member with this gossip address, or an empty text.
Result<std::string> member_at(const Ports& ports, const std::string& address) {
  return ask_for(ports, "/v1/members", [&address](const Json& members) {
    for (const Json& node : members.at("nodes")) {
      if (node.at("member") == true && node.at("addresses").at("gossip") == address) {
        return node.at("id").get<std::string>();
      }
    }
    return std::string();
  });
}

Result<bool> is_ring_changing(const Ports& ports) {
  return ask_for(ports, orders_path, [](const Json& all) { return !all.at("changes").empty(); });
}

}  // namespace

Result<std::uint32_t> Admin::copies() const {
  return ask_for(ports_, short_ring_path, [](const Json& ring) {
    return ring.at("cluster").at("replicas").get<std::uint32_t>();
  });
}

Result<void> Admin::create_bucket(const std::string& name, BucketKind kind) const {
  Json order = {{"action", "create_bucket"}, {"name", name}};
  if (kind == BucketKind::lww) order["resolver"] = "lww";
  if (kind == BucketKind::merge) order["resolver"] = "merge";
  if (kind == BucketKind::linearizable || kind == BucketKind::orders)
    order["kind"] = "linearizable";
  auto created = order_for_bucket(ports_, name, orders_path, order,
                                  [](const Json& bucket) { return !bucket.is_null(); });
  if (!created ||
      (kind != BucketKind::indexed && kind != BucketKind::lww && kind != BucketKind::orders))
    return created;
  // Hashed terms work with and without encryption at rest.
  order = {{"bucket", name},
           {"name", tag_index},
           {"fields", Json::array({tag_index})},
           {"terms", "hashed"}};
  return order_for_bucket(ports_, name, indexes_path, order, [](const Json& bucket) {
    return bucket.contains("indexes") && !bucket.at("indexes").empty();
  });
}

bool Admin::are_indexes_ready(const std::string& prefix) const {
  const auto are_ready = [&prefix](const Json& all) {
    return std::ranges::all_of(all.at("indexes"), [&prefix](const Json& index) {
      return !index.at("bucket").get<std::string>().starts_with(prefix) ||
             index.at("state") == "ready";
    });
  };
  return ask_for(ports_, indexes_path, are_ready).value_or(false);
}

Result<void> Admin::delete_bucket(const std::string& name) const {
  return order_for_bucket(ports_, name, orders_path,
                          {{"action", "delete_bucket"}, {"name", name}, {"confirmed", true}},
                          [](const Json& bucket) { return bucket.is_null(); });
}

Result<void> Admin::set_repairs_paused(bool is_paused) const {
  const Json order = {{"action", is_paused ? "pause" : "resume"}};
  Result<void> done;
  for (const std::string& address : ports_.addresses) {
    for (const char* path : {"/v1/handoff", "/v1/repair"}) {
      const auto answer = ask({{address}, ports_.access}, path, order);
      if (!answer) done = std::unexpected(answer.error());
    }
  }
  return done;
}

Result<void> Admin::begin(const MemberChange& change) const {
  const auto id = member_at(ports_, change.address);
  if (!id) return std::unexpected(id.error());
  if (id->empty() != change.is_join || is_ring_changing(ports_).value_or(false)) return {};
  (void)ask(ports_, orders_path, {{"action", "clear"}});
  Json order = {{"action", "stage"}, {"what", change.is_join ? "join" : "remove"}};
  order[change.is_join ? "address" : "node"] = change.is_join ? change.address : *id;
  const auto commit_of = [](const Json& staged) {
    if (staged.at("plan").is_null()) return staged.at("why_no_plan");
    return Json{{"action", "commit"}, {"hash", staged.at("plan").at("hash")}};
  };
  const auto commit = ask_for(ports_, orders_path, commit_of, order);
  if (!commit) return std::unexpected(commit.error());
  if (!commit->is_object()) return fail(ErrorCode::refused, "there is no plan: " + commit->dump());
  if (auto done = ask(ports_, orders_path, *commit); !done) return std::unexpected(done.error());
  return {};
}

bool Admin::has_ended(const MemberChange& change) const {
  const auto id = member_at(ports_, change.address);
  return id && id->empty() != change.is_join && !is_ring_changing(ports_).value_or(true);
}

}  // namespace coterie::bench::verify
