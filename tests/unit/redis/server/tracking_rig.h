#pragma once

#include <array>
#include <deque>
#include <map>

#include "node/ports/redis/tracking/tracker.h"
#include "storage/records/key.h"
#include "tests/unit/redis/server/rig.h"

namespace coterie::redis::test {

/// A Rig with a Tracker, and with the journals of three owners.
class TrackingRig {
 public:
  struct Owner {
    std::unique_ptr<feed::KeyJournal> journal;
    std::map<Bytes, Bytes> records;
    std::deque<Write> missed;
    bool is_late = false;    ///< if true, it keeps its writes in `missed`
    bool is_frozen = false;  ///< if true, it gets no request for its journal
  };

  explicit TrackingRig(accounts::Accounts* users = nullptr, std::shared_ptr<Mailbox> mailbox = {},
                       const MemoryPlan& memory = {})
      : rig(users, std::move(mailbox), memory,
            [this](Context& context) { return extend(context); }) {
    change_epoch([](EpochContents& epoch) {
      epoch.has_large_changes = true;
      Bucket& eventual = *std::ranges::find(epoch.buckets, "commit", &Bucket::name);
      eventual.resolver = Resolver::lww;
      eventual.database_number = 2;
    });
    for (std::size_t i = 0; i < owners.size(); ++i) {
      restart(i);
      rig.view().peers.push_back({.node = node_id(i + 1), .liveness = wire::Liveness::alive});
    }
    rig.requests->on_run = std::bind_front(&TrackingRig::replicate, this);
  }

  /// Like Rig's operator, but lets the journals answer. The result has no lengths of strings.
  Bytes operator()(BytesView bytes, std::uint64_t client = 1) {
    Bytes all = rig(bytes, client);
    rig.timers.advance(std::chrono::milliseconds(5));
    all += rig("", client);
    Bytes out;
    for (std::size_t at = 0, end = 0; at < all.size(); at = end) {
      end = all.find(' ', at) + 1;
      if (all[at] != '$' || all[at + 1] == '-') out += all.substr(at, end - at);
    }
    return out;
  }
  /// Connects a client that speaks RESP3, and turns tracking on.
  void track(const Bytes& options = "", std::uint64_t client = 1) {
    const Bytes replies = (*this)("HELLO 3\nCLIENT TRACKING on " + options + "\n", client);
    check(replies.ends_with("*0 +OK "), "tracking begins");
  }

  void change_epoch(const std::function<void(EpochContents&)>& change) {
    EpochContents next = rig.view().epoch->contents();
    change(next);
    rig.view().epoch = std::make_shared<const Epoch>(Epoch::make(std::move(next)).value());
    for (const Owner& owner : owners) {
      if (owner.journal != nullptr) owner.journal->set_epoch(rig.view().epoch);
    }
  }
  void restart(std::size_t index) {
    owners.at(index).journal =
        std::make_unique<feed::KeyJournal>(rig.clock, rig.timers, 1000 * ++serial_);
    owners.at(index).journal->set_epoch(rig.view().epoch);
  }
  /// Lets an owner store the writes that it has missed.
  static void catch_up(Owner& owner) {
    for (const Write& write : std::exchange(owner.missed, {})) {
      if (owner.journal->is_read()) {
        owner.journal->draft(write, [&owner](BytesView key) {
          return feed::StoredVersion{owner.records[Bytes(key)]};
        });
        owner.journal->confirm();
      }
      owner.records[write.key] = *write.value;
    }
  }

  Rig rig;
  std::array<Owner, 3> owners;

 private:
  Extensions extend(Context& context) {
    const auto ask = [this](const JournalReader::Source& source, BytesView place,
                            JournalReader::Then then) {
      const Owner& owner = owners.at(source.node.low - 1);
      if (!owner.is_frozen) owner.journal->ask(place, std::move(then));
      return true;
    };
    Extensions out;
    out.push_back(std::make_unique<Tracker>(context, ask));
    context.publish = [of_shard = context.tracker](BucketId bucket, BytesView published,
                                                   BytesView) {
      of_shard->take_uses(bucket, published);
    };
    return out;
  }
  void replicate(const service::LocalClient::Call& call, BytesView stored) {
    const Bytes key =
        encode_key({.bucket = call.bucket, .partition_key = call.partition_key}).value();
    if (std::exchange(latest_[key], Bytes(stored)) == stored) return;
    Register contents = decode_register("key", stored).value();
    contents.accepted.counter = ++serial_;
    for (Owner& owner : owners) {
      owner.missed.push_back(
          {.key = key, .value = encode_register(key, contents), .new_leaf_hash = 1});
      if (!owner.is_late) catch_up(owner);
    }
  }

  std::map<Bytes, Bytes> latest_;
  std::uint64_t serial_ = 0;
};

}  // namespace coterie::redis::test
