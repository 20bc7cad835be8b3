// What a client may know about the cluster and this node.

#include <string>
#include <utility>

#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/json.h"

namespace coterie::rest {
namespace {

void write_bucket(JsonWriter& json, const Bucket& bucket, bool has_details = false) {
  json.open('{').key("name").text(bucket.name);
  json.key("kind").text(bucket.is_linearizable() ? "linearizable" : "eventual");
  if (!bucket.is_linearizable()) json.key("resolver").text(name_of(bucket.resolver));
  if (bucket.database_number) json.key("redis_database").number(*bucket.database_number);
  if (has_details) {
    json.key("default_ttl_ms").number(static_cast<std::uint64_t>(bucket.default_ttl.count()));
  }
  json.key("feed").truth(bucket.has_feed()).close('}');
}

std::string_view state_of(const PeerView* peer) {
  const auto liveness = peer == nullptr ? wire::Liveness::dead : peer->liveness;
  if (liveness == wire::Liveness::alive) return "alive";
  if (liveness == wire::Liveness::suspect) return "suspect";
  return liveness == wire::Liveness::left ? "left" : "dead";
}

}  // namespace

void show_bucket(Exchange& exchange) {
  if (!exchange.guard().sees(exchange.bucket()) && !exchange.may(accounts::Role::read, {})) return;
  Bytes body;
  JsonWriter json(body);
  write_bucket(json, exchange.bucket(), true);
  exchange.respond(std::move(body));
}

void list_buckets(Exchange& exchange) {
  Bytes body;
  JsonWriter json(body);
  json.open('{').key("buckets").open('[');
  for (const Bucket& bucket : exchange.context().view().epoch->buckets()) {
    if (is_offered(bucket) && exchange.guard().sees(bucket)) write_bucket(json, bucket);
  }
  json.close(']').close('}');
  exchange.respond(std::move(body));
}

void list_nodes(Exchange& exchange) {
  const RingView& view = exchange.context().view();
  Bytes body;
  JsonWriter json(body);
  json.open('{').key("partitions").number(view.epoch->partitions()).key("nodes").open('[');
  for (const Member& member : view.epoch->members()) {
    const PeerView* peer = view.peer(member.id);
    json.open('{').key("id").text(to_hex(member.id));
    json.key("self").truth(member.id == exchange.context().self);
    json.key("state").text(state_of(peer)).key("site").text(member.site);
    json.key("build").text(peer == nullptr ? "" : peer->meta.build).key("address");
    peer != nullptr && peer->meta.http.port != 0 ? json.text(peer->meta.http.text())
                                                 : json.raw("null");
    json.close('}');
  }
  json.close(']').close('}');
  exchange.respond(std::move(body));
}

void tell_readiness(Exchange& exchange) {
  const Context& context = exchange.context();
  const auto standing = context.requests.standing(service::Audience::everybody);
  if (standing != service::Standing::serving) {
    return exchange.refuse({ErrorCode::unavailable, std::string(text_of(standing))});
  }
  if (context.accounts.mode() == AccountsMode::required && context.accounts.table() == nullptr) {
    return exchange.refuse(accounts::users_unknown());
  }
  tell_liveness(exchange);
}

void tell_liveness(Exchange& exchange) {
  const Bytes lines =
      Exchange::head() + "Coterie-Node: " + to_hex(exchange.context().self) + "\r\n";
  exchange.respond(200, lines, "{\"status\":\"ok\"}\n");
}

}  // namespace coterie::rest
