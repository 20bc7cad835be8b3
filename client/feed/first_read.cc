#include "client/feed/first_read.h"

#include <utility>

#include "base/codec.h"

namespace coterie::client::feed {

void FirstRead::advance() {
  for (auto scan = scans_.begin(); scan != scans_.end();) {
    scan = advance(scan->first, scan->second) ? std::next(scan) : scans_.erase(scan);
  }
  for (; scans_.size() < limits::feed_scans && next_ < cursor_.end_partition; ++next_) {
    (void)advance(PartitionId{next_}, scans_[PartitionId{next_}]);
  }
  cursor_.next_partition = scans_.empty() ? next_ : scans_.begin()->first.value;
}

bool FirstRead::advance(PartitionId partition, Scan& scan) {
  if (scan.is_asking || (scan.page != nullptr && scan.page->open > 0)) return true;
  if (const auto page = std::exchange(scan.page, nullptr); page != nullptr && page->failure) {
    scan.tries.on_failure(*page->failure, work_.now());
  } else if (page != nullptr) {
    if (scan.next.empty()) return false;
    scan.from = scan.next;
    scan.tries = {};
  }
  if (work_.now() < scan.tries.next || !work_.has_room()) return true;
  scan.is_asking = true;
  const wire::Scan asked{.bucket = work_.bucket().id,
                         .partition = partition,
                         .cursor = scan.from,
                         .sloppy = wire::Sloppy::no,
                         .for_feed = true};
  work_.send<wire::ScanReply>({.partition = partition, .deadline = limits::feed_patience_most},
                              wire::encode(asked, {}),
                              [this, partition, &scan](const Result<wire::ScanReply>& reply) {
                                scan.is_asking = false;
                                if (!reply)
                                  return scan.tries.on_failure(reply.error(), work_.now());
                                take(partition, scan, *reply);
                              });
  return true;
}

void FirstRead::take(PartitionId partition, Scan& scan, const wire::ScanReply& reply) {
  scan.next = reply.cursor;
  scan.page = std::make_shared<Ticket>(Ticket{.patience = scan.tries.patience()});
  KnownCollections unused;
  std::optional<RegisterRead> records;
  BytesView partition_key;
  bool is_read_again = false;  // true if the register needs a read of its own
  for (const wire::ScanEntry& entry : reply.entries) {
    if (entry.siblings.empty()) {
      reads_.add_unsettled(scan.page, entry);
    } else if (!work_.bucket().is_linearizable()) {
      work_.deliver(event_of(partition, entry));
    } else {
      if (std::exchange(partition_key, entry.partition_key) != entry.partition_key) {
        is_read_again = false;
        records.emplace(work_, unused,
                        RegisterRead::Task{.partition_key = Bytes(partition_key),
                                           .route = {.partition = partition, .deadline = {}}});
      }
      records->take_in_order(entry.sort_key, {.is_present = true,
                                              .revision = ByteReader(entry.context).u64(),
                                              .expires_ms = entry.siblings[0].expires_ms,
                                              .value = entry.siblings[0].value});
      if (records->has_strings_left() && !std::exchange(is_read_again, true)) {
        reads_.add_unsettled(scan.page, {.partition_key = partition_key});
      }
    }
  }
}

std::optional<Error> FirstRead::trouble() const {
  for (const auto& [partition, scan] : scans_) {
    if (scan.tries.last_error) return scan.tries.last_error;
  }
  return std::nullopt;
}

}  // namespace coterie::client::feed
