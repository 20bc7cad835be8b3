// Pages of the records of one partition key or of a whole bucket, and the delete of a range.

#include <algorithm>
#include <memory>
#include <utility>

#include "base/codec.h"
#include "base/text/base64.h"
#include "base/wire/empty_ranges.h"
#include "base/wire/key_order.h"
#include "base/wire/stretched.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/records.h"
#include "node/service/local_client_limits.h"
#include "node/service/range_removal.h"
#include "node/service/session_step.h"

namespace coterie::rest {
namespace {

// A cursor over a whole bucket is only valid for one order of the partition keys, and a restore
// changes that order. So the cursor carries an *order tag*: this prefix and wire::key_order().
//
// Nodes of earlier releases must accept the cursor, so it cannot have a further field. The tag
// therefore lies in a field of RangePlace where it does no harm to these nodes:
// - In a linearizable bucket, it is the last of the `deferred` keys. An old node reads it as a
//   partition key, and finds no records.
// - In other buckets, it is `next_sort_key`, which they do not use.
// Only encode_cursor() and decode_cursor() see the tag. Cursors of old nodes may have none.
constexpr BytesView order_tag_prefix = "\xff\xfeorder:";

Bytes order_tag(const Exchange& exchange) {
  Bytes tag(order_tag_prefix);
  ByteWriter(tag).u64(wire::key_order(exchange.epoch(), exchange.bucket().id));
  return tag;
}

void add_order_tag(RangePlace& place, const Exchange& exchange) {
  if (!exchange.bucket().is_linearizable()) {
    place.next_sort_key = order_tag(exchange);
  } else if (place.deferred.size() < limits::rest_deferred_keys) {
    place.deferred.push_back(order_tag(exchange));
  }
}

/// Undoes add_order_tag(). Returns the tag, or an empty string if the place has none.
Bytes take_order_tag(RangePlace& place) {
  if (place.deferred.empty()) return std::exchange(place.next_sort_key, {});
  if (!place.deferred.back().starts_with(order_tag_prefix)) return {};
  Bytes tag = std::move(place.deferred.back());
  place.deferred.pop_back();
  return tag;
}

Bytes encode_cursor(RangePlace place, Exchange& exchange) {
  if (exchange.parameters().key.empty()) add_order_tag(place, exchange);
  return encode(place);
}

/// Decodes the request's cursor. Fails if it was made for another order of the partition keys.
Result<RangePlace> decode_cursor(Exchange& exchange) {
  auto place = decode_range_place(exchange.parameters().cursor);
  if (!place || !exchange.parameters().key.empty()) return place;
  const Bytes tag = take_order_tag(*place);
  if (tag.empty() || tag == order_tag(exchange)) return place;
  return std::unexpected(wire::cursor_of_another_order());
}

/// Fills one page. A scan covers only one partition, so a page may take many scans.
class RangeJob final : public Job {
 public:
  RangeJob(Exchange& exchange, wire::SortKeyRange sort_keys, RangePlace place)
      : exchange_(exchange),
        asked_(exchange.parameters()),
        sort_keys_(std::move(sort_keys)),
        first_place_(place),
        place_(std::move(place)),
        until_(exchange.context().loop.clock.now() + limits::rest_page_time) {}

  void start() override {
    json_.open('{');
    if (!only_counts()) json_.key("records").open('[');
    go_on();
  }

 private:
  [[nodiscard]] bool is_at_end() const { return place_.is_scanned && place_.deferred.empty(); }
  [[nodiscard]] bool only_counts() const { return asked_.shape == wire::RangeShape::count; }
  /// Returns how many more records the page takes. A count is never full.
  [[nodiscard]] std::uint32_t room() const {
    return static_cast<std::uint32_t>(only_counts() ? limits::scan_page_records
                                                    : asked_.limit - records_);
  }

  void go_on() {
    if (is_at_end() || (!only_counts() && records_ >= asked_.limit) ||
        body_.size() >= limits::scan_page_bytes || exchange_.context().loop.clock.now() >= until_) {
      return answer();
    }
    if (!exchange_.bucket().has_max_rate()) return read_next();
    // A read that starts in the callback of another read would wait for the rate limit. So start it
    // from a timer: the limit then refuses it at once, and the client gets a partial page in time.
    exchange_.context().loop.timers.start({}, exchange_.lifeline().guard([this] { read_next(); }));
  }

  void read_next() { place_.deferred.empty() ? scan(room()) : read_deferred(); }

  void answer() {
    only_counts() ? json_.key("count").number(records_) : json_.close(']');
    if (is_weak_) json_.key("weak").truth(true);
    json_.key("cursor");
    is_at_end() ? json_.raw("null") : json_.text(to_url_base64(encode_cursor(place_, exchange_)));
    json_.close('}');
    exchange_.respond(std::move(body_), is_weak_);
  }

  /// The client gets the progress so far, and meets the error again with the next page.
  void on_error(const Error& error) {
    records_ > 0 || place_ != first_place_ ? answer() : exchange_.refuse(error);
  }

  void add(BytesView key, BytesView sort_key, RecordState state) {
    ++records_;
    if (asked_.shape == wire::RangeShape::keys) {
      write_keys(json_, key, sort_key);
    } else if (!only_counts()) {
      if (exchange_.bucket().is_linearizable()) state.revision = revision_in(state.context);
      write_record(json_, key, sort_key, state);
    }
  }

  void scan(std::uint32_t records) {
    const service::SessionStep step(exchange_.session(),
                                    session::Scope::of_range(exchange_.bucket().id, asked_.key));
    exchange_.context().requests.scan(
        {.bucket = exchange_.bucket().id,
         .partition = place_.partition,
         .partition_key = asked_.key,
         .sort_key_from = sort_keys_.from,
         .sort_key_to = sort_keys_.to,
         .cursor = place_.scan_cursor,
         .limit_records = records,
         .r = exchange_.bucket().is_linearizable() ? wire::Quorum{} : asked_.quorums.r,
         .sloppy = asked_.quorums.sloppy,
         .backup = {},
         .descends = asked_.descends,
         .shape = asked_.shape,
         .session = step.demand()},
        exchange_.lifeline().guard([this, records, step](const Result<wire::ScanReply>& reply) {
          const auto taken = step.take(reply);
          taken ? take(*reply, records) : on_error(taken.error());
        }));
  }

  /// In a linearizable bucket, an entry without a value stands for a partition key that is large
  /// or is being changed.
  [[nodiscard]] bool is_deferred(const wire::ScanEntry& entry) const {
    return entry.siblings.empty() && exchange_.bucket().is_linearizable();
  }

  void take(const wire::ScanReply& reply, std::uint32_t records) {
    const auto deferred = std::ranges::count_if(
        reply.entries, [this](const auto& entry) { return is_deferred(entry); });
    // A scan counts the partition keys of a linearizable bucket, and each may have many records.
    // The cursor's order tag counts as one of the deferred keys, so leave room for it.
    const bool is_too_much = std::cmp_greater_equal(deferred, limits::rest_deferred_keys) ||
                             reply.entries.size() > room();
    if (is_too_much && records > 1) return scan(std::max(records / 4, 1U));
    for (const wire::ScanEntry& entry : reply.entries) {
      if (is_too_much || is_deferred(entry)) {
        if (std::ranges::count(place_.deferred, entry.partition_key) == 0)
          place_.deferred.emplace_back(entry.partition_key);
      } else if (!entry.siblings.empty()) {
        add(entry.partition_key, entry.sort_key,
            {.context = entry.context,
             .values = {entry.siblings.data(), entry.siblings.size()},
             .is_weak = reply.weak,
             .stand_ins = reply.stand_ins});
      }
    }
    if (only_counts()) records_ += reply.count;
    is_weak_ = is_weak_ || reply.weak;
    place_.scan_cursor = reply.cursor;
    if (reply.cursor.empty()) {
      place_.is_scanned = !asked_.key.empty() || asked_.partition ||
                          ++place_.partition.value >= exchange_.epoch().partitions();
    }
    go_on();
  }

  void read_deferred() {
    const wire::RangeRead range{.from = asked_.descends ? sort_keys_.from : place_.next_sort_key,
                                .to = asked_.descends ? place_.next_sort_key : sort_keys_.to,
                                .records = only_counts() ? 0 : room(),
                                .descends = asked_.descends,
                                .shape = asked_.shape};
    exchange_.context().requests.apply(
        {.bucket = exchange_.bucket().id,
         .partition_key = place_.deferred.front(),
         .function = "range",
         .arguments = wire::encode(range),
         .only_reads = true},
        exchange_.lifeline().guard([this](const Result<wire::ApplyReply>& reply) {
          if (!reply) return on_error(reply.error());
          const auto page = wire::decode_range_reply(reply->result);
          page ? take(*page) : on_error(bad_reply(false).error());
        }));
  }

  void take(const wire::RangeReply& page) {
    for (const auto& [sort_key, record] : page.records) {
      const wire::SiblingView value{
          .value = record.value, .timestamp = {}, .expires_ms = record.expires_ms};
      add(place_.deferred.front(), sort_key,
          {.context = context_of(record.revision), .values = {&value, 1}});
    }
    if (only_counts()) records_ += page.count;
    // A descending range ends at the empty sort key. An empty `to` would mean "no bound".
    const bool is_at_bottom =
        asked_.descends && !page.records.empty() && page.records.back().sort_key.empty();
    if (!page.has_more || is_at_bottom) {
      place_.deferred.erase(place_.deferred.begin());
      place_.next_sort_key.clear();
    } else if (!page.next.empty()) {
      place_.next_sort_key = page.next;
    } else if (!page.records.empty()) {
      place_.next_sort_key = page.records.back().sort_key;
      if (!asked_.descends) place_.next_sort_key += '\0';
    }
    go_on();
  }

  Exchange& exchange_;
  const Parameters& asked_;
  wire::SortKeyRange sort_keys_;
  RangePlace first_place_;
  RangePlace place_;
  Instant until_;
  std::uint64_t records_ = 0;
  bool is_weak_ = false;
  Bytes body_;
  JsonWriter json_{body_};
};

/// Returns true if a place in a linearizable bucket lies before the start of the range.
bool is_before(const RangePlace& place, const wire::SortKeyRange& range) {
  if (!place.descends) return place.next_sort_key < range.from;
  return !range.to.empty() && (place.next_sort_key.empty() || place.next_sort_key > range.to);
}

Result<RangePlace> place_of(Exchange& exchange, const wire::SortKeyRange& sort_keys) {
  const Parameters& asked = exchange.parameters();
  const Bucket& bucket = exchange.bucket();
  const bool has_key = !asked.key.empty();
  if (has_key && asked.partition) return invalid("give the parameter key or partition, not both");
  RangePlace first{.partition = asked.partition.value_or(PartitionId{})};
  if (has_key && bucket.is_linearizable()) {
    first = {.deferred = {asked.key},
             .next_sort_key = asked.descends ? sort_keys.to : sort_keys.from,
             .is_scanned = true};
  }
  first.descends = asked.descends;
  if (asked.cursor.empty()) return first;
  auto place = decode_cursor(exchange);
  if (!place) return place;
  // The user's rights were checked for the parameters, so a cursor must not lead to other keys.
  const bool is_foreign =
      (has_key || !bucket.is_linearizable()) &&
      (place->deferred != first.deferred || place->is_scanned != first.is_scanned);
  if (is_foreign || place->descends != asked.descends ||
      (has_key && bucket.is_linearizable() && is_before(*place, sort_keys)) ||
      (asked.partition && place->partition != *asked.partition)) {
    return invalid(
        "the cursor belongs to another range; keep the other parameters from page to page");
  }
  return place;
}

void answer_removal(Exchange& exchange, const wire::RemoveRangeReply& reply) {
  Bytes body;
  JsonWriter json(body);
  json.open('{').key("deleted").number(reply.removed).key("done").truth(!reply.has_more);
  if (reply.has_more) json.key("next").bytes(reply.next_sort_key);
  if (reply.weak) json.key("weak").truth(true);
  json.close('}');
  exchange.respond(std::move(body), reply.weak);
}

}  // namespace

void read_range(Exchange& exchange) {
  if (!exchange.may(accounts::Role::read, exchange.parameters().key)) return;
  auto sort_keys = sort_keys_of(exchange.parameters());
  if (!exchange.accepts(sort_keys)) return;
  const Parameters& asked = exchange.parameters();
  exchange.warn(wire::why_no_sort_keys(asked.from, asked.to, asked.prefix));
  auto place = place_of(exchange, *sort_keys);
  if (exchange.accepts(place))
    exchange.run(std::make_unique<RangeJob>(exchange, *std::move(sort_keys), *std::move(place)));
}

void delete_range(Exchange& exchange) {
  const Parameters& asked = exchange.parameters();
  const auto sort_keys = range_to_delete(exchange.request(), asked);
  if (!exchange.accepts(sort_keys) || !exchange.may(accounts::Role::write, asked.key)) return;
  exchange.warn(wire::why_no_sort_keys(asked.from, asked.to, asked.prefix));
  const Clock& clock = exchange.context().loop.clock;
  const WallTime not_after = exchange.arrival() + stretched(limits::local_retry_time);
  const service::SessionStep step(exchange.session(),
                                  session::Scope::of_range(exchange.bucket().id, asked.key));
  service::remove_range(
      exchange.context().requests, clock, exchange.bucket(), exchange.epoch().replicas(),
      {.bucket = exchange.bucket().id,
       .partition_key = asked.key,
       .sort_key_from = sort_keys->from,
       .sort_key_to = sort_keys->to,
       .r = asked.quorums.r,
       .w = asked.quorums.w,
       .durability = asked.quorums.durability,
       .sloppy = asked.quorums.sloppy,
       .not_after_ms = static_cast<std::uint64_t>(not_after.time_since_epoch().count()),
       .session = step.demand()},
      clock.now() + limits::rest_page_time,
      exchange.lifeline().guard([&exchange, step](const Result<wire::RemoveRangeReply>& reply) {
        if (exchange.accepts(step.take(reply))) answer_removal(exchange, *reply);
      }));
}

}  // namespace coterie::rest
