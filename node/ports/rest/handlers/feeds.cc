// The change feed as a stream, and the stored cursors of named readers.

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text/base64.h"
#include "base/wire/feed_cursor.h"
#include "client/feed/reader.h"
#include "client/feed/reader_names.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/records.h"

namespace coterie::rest {
namespace {

/// Lets the SDK's reader run on a shard.
class ClusterOfShard final : public client::feed::Cluster {
 public:
  explicit ClusterOfShard(Exchange& exchange)
      : context_(exchange.context()), lifeline_(exchange.lifeline()) {}

  [[nodiscard]] const Clock& clock() const override { return context_.loop.clock; }
  [[nodiscard]] Timers& timers() const override { return context_.loop.timers; }
  [[nodiscard]] const Epoch& epoch() const override { return *context_.view().epoch; }
  [[nodiscard]] std::uint16_t shards_of(NodeId node) const override {
    const PeerView* peer = context_.view().peer(node);
    return peer == nullptr ? std::uint16_t{0} : peer->meta.shards;
  }
  [[nodiscard]] std::chrono::milliseconds deadline() const override {
    return limits::request_deadline_default;
  }
  /// Gossip brings new epochs to a node.
  void seek_ring(EpochNumber /*wanted*/) override {}
  void send(client::FrameCall call, std::chrono::milliseconds patience) override {
    // A call without a target goes to this shard, which forwards it to an owner if necessary.
    ShardCalls::Target to{context_.self, context_.shard};
    if (call.target) to = {call.target->node, call.target->shard};
    auto take = [done = std::move(call.done)](const Result<BytesView>& body) mutable {
      done(body ? Result<Bytes>(Bytes(*body)) : std::unexpected(body.error()));
    };
    context_.calls.queue_frame(to, std::move(call.frame), patience,
                               lifeline_.guard(std::move(take)));
  }

 private:
  Context& context_;
  const Lifeline& lifeline_;
};

void write_record_event(JsonWriter& json, const client::FeedEvent& event) {
  std::vector<wire::SiblingView> values;
  values.reserve(event.values.size());
  for (const client::Sibling& value : event.values) {
    values.push_back({value.value, value.timestamp, value.expires_ms, value.type});
  }
  json.key("kind").text("record").key("partition").number(event.partition.value);
  write_record_fields(json, event.key, event.sort_key,
                      {.context = event.context.bytes(), .values = values});
  if (event.revision != 0) json.key("revision").digits(event.revision);
  if (!event.redis_type.empty()) json.key("redis_type").text(event.redis_type);
  if (event.fields.empty()) return;
  json.key("entry").open('[');
  for (const auto& [name, value] : event.fields) json.open('[').bytes(name).bytes(value).close(']');
  json.close(']');
}

Bytes line_of(const client::FeedPage& page) {
  using Kind = client::FeedEvent::Kind;
  Bytes out;
  JsonWriter json(out);
  json.open('{').key("events").open('[');
  for (const client::FeedEvent& event : page.events) {
    json.open('{');
    if (event.kind == Kind::record) {
      write_record_event(json, event);
    } else if (event.kind == Kind::key_deleted) {
      json.key("kind").text("key_deleted").key("partition").number(event.partition.value);
      json.key("key").bytes(event.key);
    } else if (event.kind == Kind::gap) {
      json.key("kind").text("gap").key("cause").text(event.cause);
    } else {
      json.key("kind").text("complete").key("ends_gap").truth(event.ends_gap);
    }
    json.close('}');
  }
  json.close(']').key("cursor").text(to_url_base64(page.cursor)).key("pass").digits(page.pass);
  json.key("caught_up").truth(page.is_caught_up);
  if (page.trouble) write_error(json.key("trouble"), *page.trouble);
  return out += "}\n";
}

class FeedJob final : public Job {
 public:
  FeedJob(Exchange& exchange, client::FeedOptions options)
      : exchange_(exchange),
        reader_(std::make_unique<ClusterOfShard>(exchange), std::move(options),
                exchange.context().random.fork()) {
    ++exchange_.context().feeds;
  }
  ~FeedJob() override { --exchange_.context().feeds; }

  void start() override {
    if (exchange_.is_hurried()) return hurry();
    reader_.open(exchange_.lifeline().guard([this](const Result<bool>& opened) {
      // The first page comes at once, so that the client gets the head of the answer.
      if (exchange_.accepts(opened)) ask({});
    }));
  }
  void on_sent() override {
    if (std::exchange(waits_for_client_, false)) ask(limits::rest_feed_pulse);
  }
  void hurry() override {
    exchange_.refuse({ErrorCode::unavailable,
                      "this node stops, or the client has closed its side; go on at another node "
                      "with the last cursor"});
  }

 private:
  void ask(std::chrono::milliseconds at_most) {
    reader_.next(at_most, exchange_.lifeline().guard([this](const Result<client::FeedPage>& page) {
      if (exchange_.accepts(page) && exchange_.may(accounts::Role::read, {})) pass_on(*page);
    }));
  }

  void pass_on(const client::FeedPage& page) {
    exchange_.stream(line_of(page));
    if (page.is_caught_up && !exchange_.parameters().follows) return exchange_.end();
    waits_for_client_ = true;
    if (!exchange_.is_sending()) on_sent();
  }

  Exchange& exchange_;
  client::feed::Reader reader_;
  bool waits_for_client_ = false;
};

/// Sends a request for the record that holds a reader's cursor, and answers with that cursor.
void use_reader(Exchange& exchange, RecordRequest request) {
  const Parameters& asked = exchange.parameters();
  if (asked.key.empty()) return exchange.refuse(invalid("the name of the reader is empty").error());
  if (!exchange.accepts(client::feed::check_reader_name(asked.key)) ||
      !exchange.may(accounts::Role::read, {}))
    return;
  const Bucket* cursors = exchange.epoch().bucket(cursor_bucket_name);
  if (cursors == nullptr) {
    return exchange.refuse(
        invalid("no bucket has a feed; see: cluster-admin bucket set --help").error());
  }
  const bool reads = request.kind == RecordRequest::Kind::get;
  request.key = exchange.bucket().name;
  request.sort_key = client::feed::name_of_part(asked.key, asked.part, asked.parts);
  if (!exchange.accepts(exchange.guard().may(reads ? accounts::Role::read : accounts::Role::write,
                                             *cursors, request.key)))
    return;
  auto then = [&exchange, kind = request.kind,
               sent = request.value](const Result<RecordState>& state) {
    if (!exchange.accepts(state)) return;
    if (kind == RecordRequest::Kind::remove) return exchange.respond(204, Exchange::head(""), {});
    if (state->values.empty())
      return exchange.refuse({ErrorCode::not_found, "the reader has no stored cursor"});
    Bytes body;
    JsonWriter json(body);
    json.open('{').key("cursor").text(
        to_url_base64(sent.empty() ? state->values.front().value : sent));
    json.key("revision").digits(state->revision.value_or(0)).close('}');
    exchange.respond(std::move(body));
  };
  const Records records{exchange.context().requests, *cursors, exchange.lifeline()};
  if (reads) return records.read(request.key, request.sort_key, std::move(then));
  records.write(request, std::move(then));
}

}  // namespace

void stream_feed(Exchange& exchange) {
  Parameters& asked = exchange.parameters();
  if (!exchange.may(accounts::Role::read, {})) return;
  if (exchange.request().method == "POST") {
    auto body = parse_cursor_body(exchange.body(), false);
    if (!exchange.accepts(body)) return;
    asked.cursor = std::move(body->cursor).value_or("");
  }
  if (exchange.context().memory.is_short()) return exchange.refuse(MemoryGauge::refusal());
  if (exchange.context().feeds >= limits::rest_feeds_a_shard) {
    return exchange.refuse({ErrorCode::overloaded, "this node streams too many feeds", 1000});
  }
  exchange.run(
      std::make_unique<FeedJob>(exchange, client::FeedOptions{.bucket = exchange.bucket().name,
                                                              .cursor = std::move(asked.cursor),
                                                              .from_now = asked.from_now,
                                                              .part = asked.part,
                                                              .parts = asked.parts}));
}

void get_reader(Exchange& exchange) {
  use_reader(exchange, {.kind = RecordRequest::Kind::get});
}

void put_reader(Exchange& exchange) {
  if (!exchange.accepts(check_no_conditions(exchange.request()))) return;
  const auto body = parse_cursor_body(exchange.body(), true);
  if (!exchange.accepts(body)) return;
  Bytes cursor = body->cursor.value_or("");
  const auto decoded = wire::decode_feed_cursor(cursor);
  if (!decoded || decoded->bucket != exchange.bucket().name) {
    return exchange.refuse(
        invalid("cursor must be the cursor of a page of this bucket's feed").error());
  }
  use_reader(exchange,
             {.kind = RecordRequest::Kind::put,
              .value = std::move(cursor),
              .condition = body->revision ? wire::Condition::revision : wire::Condition::none,
              .revision = body->revision.value_or(0)});
}

void delete_reader(Exchange& exchange) {
  if (!exchange.accepts(check_no_conditions(exchange.request()))) return;
  use_reader(exchange, {.kind = RecordRequest::Kind::remove});
}

}  // namespace coterie::rest
