#include "node/service/range_removal.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "base/session/floors.h"
#include "base/wire/batch.h"
#include "base/wire/exact_context.h"
#include "base/wire/write_window.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/service/owned_messages.h"
#include "node/service/request.h"

namespace coterie::service {
namespace {

/// The number of keys in one page of a removal. The removal deletes them concurrently.
constexpr std::uint32_t removal_page_records = 128;

/// One removal in an eventual bucket. The callbacks of its requests keep it alive.
class RangeRemoval : public std::enable_shared_from_this<RangeRemoval> {
 public:
  RangeRemoval(LocalClient& requests, const Clock& clock, const Bucket& bucket,
               const wire::RemoveRange& range, Instant until,
               LocalClient::Then<wire::RemoveRangeReply> then)
      : requests_(requests),
        clock_(clock),
        range_(range),
        key_(range.partition_key),
        bounds_{Bytes(range.sort_key_from), Bytes(range.sort_key_to)},
        next_(range.sort_key_from),
        demand_(range.session),
        resolver_(bucket.resolver),
        scan_w_(removal_write_quorum(range.w, bucket)),
        until_(until),
        then_(std::move(then)) {
    range_.partition_key = key_;
    range_.session = demand_;
    range_.sort_key_from = bounds_.from;
    range_.sort_key_to = bounds_.to;
  }

  void read_page() {
    requests_.scan({.bucket = range_.bucket,
                    .partition_key = range_.partition_key,
                    .sort_key_from = range_.sort_key_from,
                    .sort_key_to = range_.sort_key_to,
                    .cursor = cursor_,
                    .limit_records = removal_page_records,
                    .r = range_.r,
                    .sloppy = range_.sloppy,
                    .shape = wire::RangeShape::keys,
                    .for_removal = true,
                    .session = demand_,
                    .w = scan_w_},
                   [self = shared_from_this()](const Result<wire::ScanReply>& page) {
                     page ? self->on_page(*page) : self->stop(page.error());
                   });
  }

 private:
  void on_page(const wire::ScanReply& page) {
    // After `not_after_ms`, the client may have given up and written these records again.
    const auto in_time = check_window(range_.not_after_ms, ms_since_1970(clock_.wall_now()));
    if (!in_time) return stop(in_time.error());
    if (auto noted = note(page.receipt); !noted) return stop(noted.error());
    if (receipt_) delete_demand_ = demand_for_deletes(*session::decode_receipt(page.receipt));
    cursor_ = page.cursor;
    is_weak_ = is_weak_ || (page.weak && resolver_ == Resolver::lww);
    if (!page.entries.empty()) next_ = page.entries.back().sort_key;
    // The cursor may be further than the last entry, because the scan skips dead records.
    if (const auto last = decode_key(coordinator::key_at(cursor_))) next_ = last->sort_key;
    in_flight_ = page.entries.size();
    if (in_flight_ == 0) return go_on();
    for (const wire::ScanEntry& entry : page.entries) remove(entry);
  }

  /// An entry without values is a record that only some owners have deleted, perhaps for an earlier
  /// removal that failed. It is deleted again, so that W owners have the tombstone.
  void remove(const wire::ScanEntry& entry) {
    remove_scanned(requests_, resolver_,
                   {.key = {range_.bucket, key_, entry.sort_key},
                    .context = entry.context,
                    .is_delete = true,
                    .w = range_.w,
                    .durability = range_.durability,
                    .sloppy = range_.sloppy,
                    .r = range_.r,
                    .session = delete_demand_},
                   [self = shared_from_this(), sort_key = Bytes(entry.sort_key),
                    had_value = !entry.siblings.empty()](const auto& reply) {
                     self->on_removed(sort_key, had_value, reply);
                   });
  }

  void on_removed(const Bytes& sort_key, bool had_value, const Result<wire::PutReply>& reply) {
    if (reply) {
      if (auto noted = note(reply->receipt); !noted) error_ = noted.error();
      if (had_value) ++removed_;
    } else if (resolver_ != Resolver::lww || reply.error().code != ErrorCode::refused) {
      if (!error_ || executed(reply.error().code) == Executed::unknown) error_ = reply.error();
      next_ = std::min(next_, sort_key);
    }
    if (--in_flight_ == 0) error_ ? stop(*error_) : go_on();
  }

  /// In a session, adds the receipt of a step to that of the whole removal.
  Result<void> note(BytesView step) {
    if (demand_.empty()) return {};
    const auto receipt = session::decode_receipt(step);
    if (!receipt) return std::unexpected(receipt.error());
    if (!receipt_) receipt_ = *receipt;
    receipt_->add(*receipt);
    return {};
  }

  /// The context of a delete names what it removes. But in a merging bucket, the coordinator can
  /// only remove elements that it has, so it must first get those of the page.
  [[nodiscard]] Bytes demand_for_deletes(const session::Receipt& page) const {
    session::Demand demand{.epoch = 0};
    if (resolver_ == Resolver::merge && !page.is_everywhere) demand.floors.push_back(page.floor);
    return encode(demand);
  }

  void answer(wire::RemoveRangeReply reply) {
    const Bytes receipt = receipt_ ? encode(*receipt_) : Bytes();
    reply.receipt = receipt;
    reply.weak = is_weak_;
    then_(reply);
  }

  void go_on() {
    if (cursor_.empty()) return answer({.removed = removed_});
    if (clock_.now() < until_ || next_ == bounds_.from) return read_page();
    report_progress();
  }

  void stop(const Error& error) {
    removed_ > 0 ? report_progress() : then_(std::unexpected(error));
  }

  void report_progress() {
    answer({.removed = removed_, .has_more = true, .next_sort_key = next_});
  }

  LocalClient& requests_;
  const Clock& clock_;
  wire::RemoveRange range_;  // points into key_ and bounds_
  Bytes key_;
  wire::SortKeyRange bounds_;
  Bytes next_;  // all records before this sort key are deleted
  Bytes cursor_;
  Bytes demand_;  // of the client's session
  Bytes delete_demand_;
  std::optional<session::Receipt> receipt_;
  Resolver resolver_;
  wire::Quorum scan_w_;
  Instant until_;
  LocalClient::Then<wire::RemoveRangeReply> then_;
  std::size_t in_flight_ = 0;
  std::uint64_t removed_ = 0;
  bool is_weak_ = false;
  std::optional<Error> error_;
};

/// Deletes a range of a register in one atomic call. If the range has many expired records, earlier
/// calls remove these first.
void remove_from_register(LocalClient& requests, const Clock& clock, const wire::RemoveRange& range,
                          Instant until, LocalClient::Then<wire::RemoveRangeReply> then) {
  if (auto in_time = check_window(range.not_after_ms, ms_since_1970(clock.wall_now())); !in_time) {
    return then(std::unexpected(in_time.error()));
  }
  auto on_reply = [&requests, &clock, until, bucket = range.bucket, last_ms = range.not_after_ms,
                   key = Bytes(range.partition_key), from = Bytes(range.sort_key_from),
                   to = Bytes(range.sort_key_to),
                   done = std::move(then)](const Result<wire::ApplyReply>& reply) mutable {
    if (!reply) return done(std::unexpected(reply.error()));
    const auto result = wire::decode_range_reply(reply->result);
    if (!result) return done(fail(ErrorCode::unknown_outcome, result.error().message));
    if (!result->has_more) return done(wire::RemoveRangeReply{.removed = result->count});
    if (clock.now() >= until) {
      return done(fail(ErrorCode::overloaded,
                       "the node is still removing the expired records of this range, and has "
                       "deleted no other record; try again"));
    }
    remove_from_register(requests, clock,
                         {.bucket = bucket,
                          .partition_key = key,
                          .sort_key_from = from,
                          .sort_key_to = to,
                          .not_after_ms = last_ms},
                         until, std::move(done));
  };
  const wire::RangeRead bounds{.from = range.sort_key_from, .to = range.sort_key_to};
  requests.apply({.bucket = range.bucket,
                  .partition_key = Bytes(range.partition_key),
                  .function = wire::remove_range_function,
                  .arguments = wire::encode(bounds),
                  .not_after_ms = range.not_after_ms},
                 std::move(on_reply));
}

/// Returns the R of a range delete. By default it is the higher of the bucket's R and the delete's
/// W, because an older coordinator ignores Scan::w. If W is `local`, R is `local` too, so that the
/// delete does not wait for other sites.
wire::Quorum removal_read_quorum(const wire::RemoveRange& range, const Bucket& bucket,
                                 std::uint32_t copies) {
  if (range.r != wire::Quorum()) return range.r;
  if (range.w.count == wire::Quorum::local) return range.w;
  if (bucket.has_site_quorums() || range.w.count == wire::Quorum::each) return {};
  if (range.w.count == wire::Quorum::all) return range.w;
  if (range.w.count == wire::Quorum::quorum) {
    return copies / 2 + 1 > bucket.r ? range.w : wire::Quorum();
  }
  const std::uint32_t w = range.w == wire::Quorum() ? bucket.w : range.w.count;
  return w > bucket.r ? wire::Quorum{static_cast<std::uint8_t>(w)} : wire::Quorum();
}

void send_marked(LocalClient& requests, wire::Put removal, BytesView mark,
                 LocalClient::Then<wire::PutReply> then) {
  const Bytes context = Bytes(mark).append(removal.context);
  removal.context = context;
  requests.put_after_read(removal, std::move(then));
}

}  // namespace

wire::Quorum removal_write_quorum(wire::Quorum w, const Bucket& bucket) {
  if (w != wire::Quorum()) return w;
  if (!bucket.has_site_quorums()) return {static_cast<std::uint8_t>(bucket.w)};
  return {bucket.w_sites == SiteQuorum::local ? wire::Quorum::local : wire::Quorum::each};
}

void remove_scanned(LocalClient& requests, Resolver resolver, const wire::Put& removal,
                    LocalClient::Then<wire::PutReply> then) {
  if (resolver != Resolver::lww) return requests.put_after_read(removal, std::move(then));
  // A plain delete would also remove a value that was written after the scan.
  auto on_reply = [&requests, kept = OwnedRequest(removal),
                   done = std::move(then)](const Result<wire::PutReply>& first) mutable {
    if (first || first.error().code != ErrorCode::refused) return done(first);
    // The newer value may be on one owner only. The others would then still show the old one.
    auto on_spread = [first, end = std::move(done)](const Result<wire::PutReply>& second) mutable {
      const bool is_from_older_node = !second && second.error().code == ErrorCode::invalid_argument;
      end(second || is_from_older_node ? first : second);
    };
    send_marked(requests, std::get<wire::Put>(kept.request()), wire::spreading_context_mark,
                std::move(on_spread));
  };
  send_marked(requests, removal, wire::exact_context_mark, std::move(on_reply));
}

void remove_range(LocalClient& requests, const Clock& clock, const Bucket& bucket,
                  std::uint32_t copies, wire::RemoveRange range, Instant until,
                  LocalClient::Then<wire::RemoveRangeReply> then) {
  if (bucket.is_linearizable()) {
    // One partition key may hold many Redis keys, and a range may cover only a part of one.
    if (bucket.has_database_settings() && !range.is_raw) {
      return then(fail(ErrorCode::invalid_argument,
                       "the bucket holds Redis keys; delete them with DEL in redis-cli. `coterie "
                       "delete --raw` deletes stored records, which can damage Redis keys"));
    }
    return remove_from_register(requests, clock, range, until, std::move(then));
  }
  range.r = removal_read_quorum(range, bucket, copies);
  std::make_shared<RangeRemoval>(requests, clock, bucket, range, until, std::move(then))
      ->read_page();
}

}  // namespace coterie::service
