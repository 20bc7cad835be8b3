#include "tests/sim/feed/mirror.h"

#include <algorithm>
#include <utility>

namespace coterie::sim {

void Mirror::start(std::vector<RecordName> acknowledged) {
  acknowledged_ = std::move(acknowledged);
  is_caught_up_ = false;
  const Random of_host = random_.fork();
  process_ = std::make_unique<Process>(cluster_, of_host, site_);
  ++tally_["readers started"];
  open();
}

void Mirror::open() {
  process_->host.core.when_ready([this, process = process_.get()](const auto& ring) {
    if (process != process_.get()) return;
    const auto again = [this] { process_->host.timers.start(300ms, [this] { open(); }); };
    if (!ring) return again();
    process_->reader.emplace(client::feed::cluster_of(process_->host.core), options_,
                             random_.fork());
    process_->reader->open(
        [this, again](const Result<bool>& opened) { return opened ? read() : again(); });
  });
}

void Mirror::read() {
  process_->reader->next(500ms, [this](const Result<client::FeedPage>& page) {
    if (!page) {
      // A node that is behind may not know the feed yet. A program would end, and be started again.
      ++tally_["readers that failed"];
      process_->host.timers.start(300ms, [this] { open(); });
      return;
    }
    take(*page);
    const Duration pause = draw(random_, 0ms, 20ms) + (page->trouble ? trouble_pause_ : 0ms);
    process_->host.timers.start(pause, [this] { read(); });
  });
}

void Mirror::take(const client::FeedPage& page) {
  using Kind = client::FeedEvent::Kind;
  if (std::exchange(pass_, page.pass) != page.pass) replaced_.clear();
  for (const client::FeedEvent& event : page.events) {
    if (event.kind == Kind::record) take_record(event, page.pass);
    if (event.kind == Kind::key_deleted) {
      ++tally_["collections deleted"];
      std::erase_if(rows_, [&](const auto& row) { return row.first.first == event.key; });
    }
    if (event.kind == Kind::gap) {
      gaps_.push_back(event.cause);
      cluster_.story().tell("reader", bucket() + " has a gap: " + event.cause);
    }
    if (event.kind == Kind::complete) {
      std::erase_if(rows_, [&](const auto& row) { return row.second.pass != page.pass; });
    }
  }
  if (options_.cursor.empty() || random_.chance(0.3)) options_.cursor = page.cursor;
  if (page.trouble) cluster_.story().tell("reader", bucket() + " waits: " + page.trouble->message);
  if (page.is_caught_up && !is_caught_up_) check_acknowledged();
  is_caught_up_ = page.is_caught_up;
}

void Mirror::take_record(const client::FeedEvent& event, std::uint64_t pass) {
  ++tally_[event.values.empty() ? "deletes delivered" : "values delivered"];
  const RecordName name{event.key, event.sort_key};
  // Redis moves values to other keys and back, and other activities write a value more than once.
  const bool is_unique = bucket() != redis_bucket_name &&
                         (event.key.starts_with("key") || event.key.starts_with("lasting"));
  std::set<Bytes> values;
  std::string story = bucket() + " " + event.key + "/" + event.sort_key.substr(0, 20) + ":";
  for (const client::Sibling& value : event.values) {
    // A feed does not tell when a value expires. Those of Redis outlast the run.
    if (value.expires_ms != 0 && bucket() != redis_bucket_name) continue;
    Bytes text = value.value + " " + event.redis_type + " " + std::to_string(value.expires_ms);
    for (const auto& [field, content] : event.fields) text += field + content;
    story += " " + text.substr(0, text.find('.'));
    if (replaced_.contains(text) && is_unique && !disorder_) {
      disorder_ = {"order", "a value came back: " + story};
    }
    values.insert(std::move(text));
  }
  cluster_.story().tell("reader", story);
  if (const auto old = rows_.find(name);
      is_unique && old != rows_.end() && old->second.pass == pass) {
    std::ranges::set_difference(old->second.values, values,
                                std::inserter(replaced_, replaced_.end()));
  }
  if (values.empty()) {
    rows_.erase(name);
  } else {
    rows_[name] = {std::move(values), pass};
  }
}

void Mirror::check_acknowledged() {
  ++tally_["times caught up"];
  // A write that fallbacks have acknowledged gets its notes when it reaches the owners.
  if (cluster_.is_sloppy() && bucket() != register_bucket_name) return;
  const auto epoch = process_->host.core.epoch();
  const auto [first, end] = process_->reader->partitions();
  for (const RecordName& name : acknowledged_) {
    const PartitionId partition =
        epoch->partition(epoch->token(*epoch->bucket(bucket()), name.first));
    if (partition < first || partition >= end || rows_.contains(name) || disorder_) continue;
    disorder_ = {"caught up",
                 "the reader of " + bucket() + " lacks " + name.first + "/" + name.second};
  }
}

Contents Mirror::contents() const {
  Contents out;
  for (const auto& [name, row] : rows_) out[name] = row.values;
  return out;
}

}  // namespace coterie::sim
