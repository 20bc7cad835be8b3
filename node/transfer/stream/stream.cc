#include "node/transfer/stream/stream.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <utility>

#include "base/backoff.h"
#include "node/transfer/stream/known_leaves.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "ring/transition/sources.h"
#include "storage/records/key.h"

namespace coterie::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration checkpoint_poll = 20ms;
/// A retry that has been due for this long is held back by something else.
constexpr Duration late_retry = 1s;
/// A refill gives up after so many local errors in a row.
constexpr unsigned refill_holds = 50;
constexpr Backoff stream_backoff{limits::stream_back_off_least, limits::stream_back_off_most};

}  // namespace

Streams::Streams(const Environment& environment, const Options& options, Random random)
    : env_(environment), options_(options), random_(random), throttle_(options.bytes_a_second) {
  load();
}

/// Loads the progress that earlier runs stored. If the progress for a source cannot be read, its
/// records are streamed again from the beginning.
void Streams::load() {
  const auto visit = [this](BytesView key, BytesView value) {
    const auto where = decode_stream_key(key);
    auto state = decode_stream_state(value);
    if (where && state) known_.emplace(*where, *std::move(state));
    return true;
  };
  if (const auto scanned = env_.store.scan(Space::meta, stream_keys, stream_keys_end, visit);
      !scanned) {
    env_.log.warn("streams", "the progress of streams cannot be read, so they begin again: " +
                                 scanned.error().message);
    known_.clear();
  }
}

void Streams::on_view(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  const std::uint64_t set_rate = epoch_->contents().rates.stream_bytes;
  const Throttle throttle(set_rate != 0 ? set_rate / options_.shards : options_.bytes_a_second);
  if (throttle.bytes_a_second() != throttle_.bytes_a_second()) throttle_ = throttle;
  std::map<PartitionId, const Change*> wanted;
  for (const Change& change : epoch_->changes()) {
    if (change.stage != Stage::open) continue;
    for (const Handover& handover : change.handovers) {
      const auto partition = handover.partition;
      if (partition.value % options_.shards != options_.shard.value) continue;
      const auto receivers = transition::receivers(epoch_->at(partition));
      if (std::ranges::count(receivers, options_.self) != 0) wanted.emplace(partition, &change);
    }
  }
  std::vector<PartitionId> ended;
  for (const auto& [partition, incoming] : incoming_) {
    const bool goes_on = (wanted.contains(partition) || incoming.is_refill()) &&
                         epoch_->configuration(partition) == incoming.opened;
    if (!goes_on) ended.push_back(partition);
  }
  for (const auto partition : ended) end(partition);
  const auto marked = env_.store.status().damaged;
  const std::set<PartitionId> damaged(marked.begin(), marked.end());
  for (const auto& [partition, change] : wanted) {
    if (!incoming_.contains(partition)) add(partition, *change, damaged.contains(partition));
    auto& incoming = incoming_.at(partition);
    // If the change of owners has just been paused, close the stream. Any reply still in flight is
    // then ignored.
    if (change->is_paused && !incoming.is_paused) incoming.asked = incoming.session = 0;
    incoming.is_paused = change->is_paused;
    for (auto& [node, source] : incoming.sources) {
      source.is_removed = std::ranges::count(change->removed, node) != 0;
    }
  }
  for (const auto& [key, state] : std::exchange(known_, {})) {
    Write write{.space = Space::meta, .key = encode_stream_key(key)};
    (void)env_.store.append(std::span(&write, 1));
  }
  const auto rests = [](const Entry& entry) { return entry.second.is_paused; };
  if (std::ranges::all_of(incoming_, rests)) pace_.rest();
  run();
}

void Streams::add(PartitionId partition, const Change& change, bool is_damaged) {
  const auto configuration = epoch_->at(partition);
  auto& incoming = incoming_[partition];
  incoming.change = change.id;
  incoming.opened = configuration.number;
  incoming.displaced = transition::first_source(configuration, options_.self);
  // If the log is damaged, records received earlier may have been lost, so the stream restarts from
  // the beginning.
  const auto filling = env_.port.filling(partition);
  const bool stays = epoch_->owns(options_.self, partition);
  const bool may_know = (stays || (filling && !filling->began_empty)) && !is_damaged;
  for (const NodeId owner : configuration.old_owners) {
    auto& source = incoming.sources[owner];
    source.state.opened = configuration.number;
    const auto known = known_.find({.partition = partition, .source = owner});
    if (known == known_.end() || known->second.opened != configuration.number || !may_know) {
      continue;
    }
    source.state = std::move(known->second);
    known_.erase(known);
  }
  const bool has_covered = std::ranges::any_of(
      incoming.sources, [](const auto& entry) { return entry.second.state.is_covered; });
  if (has_covered) report(partition, incoming);
}

void Streams::refill(PartitionId partition) {
  if (epoch_ == nullptr || epoch_->stage(partition) != Stage::stable) return;
  if (incoming_.contains(partition) || !env_.port.is_lost(partition)) return;
  std::vector<NodeId> owners(epoch_->owners(partition).begin(), epoch_->owners(partition).end());
  std::erase(owners, options_.self);
  const auto is_far = [this](NodeId node) { return are_apart(*epoch_, options_.self, node); };
  if (!std::ranges::all_of(owners, is_far)) std::erase_if(owners, is_far);
  Incoming& incoming = incoming_[partition];
  incoming.opened = epoch_->configuration(partition);
  for (const NodeId owner : owners) incoming.sources[owner];
  alarm_.set(env_.clock.now());
}

bool Streams::refills(PartitionId partition) const {
  const auto found = incoming_.find(partition);
  return found != incoming_.end() && found->second.is_refill();
}

/// Ends the streams of a partition whose change has reached another stage. Answers that arrive
/// later are ignored.
void Streams::end(PartitionId partition) {
  unstored_.erase(partition);
  const auto ended = incoming_.extract(partition);
  if (ended.mapped().is_refill()) return;
  for (const auto& [source, state] : ended.mapped().sources) {
    Write write{.space = Space::meta,
                .key = encode_stream_key({.partition = partition, .source = source})};
    // If the erase fails, the stream's saved progress stays on disk. That is harmless, because it
    // belongs to a configuration that is never used again.
    (void)env_.store.append(std::span(&write, 1));
  }
}

// The following functions send requests to the sources, which are the old owners.

void Streams::run() {
  if (is_running_ || epoch_ == nullptr || incoming_.empty()) return;
  is_running_ = true;
  const Instant now = env_.clock.now();
  report_stored(now, ask_sources(now));
  std::erase_if(incoming_, [](const Entry& entry) {
    return entry.second.is_refill() && entry.second.is_filled;
  });
  if (incoming_.empty()) pace_.rest();
  is_running_ = false;
}

bool Streams::ask_sources(Instant now) {
  auto active = static_cast<std::size_t>(
      std::ranges::count_if(incoming_, [](const Entry& entry) { return entry.second.asked != 0; }));
  const Instant ready = throttle_.ready(now);
  for (auto& [partition, incoming] : incoming_) {
    if (active >= options_.window) break;
    if (incoming.asked != 0 || incoming.is_paused || incoming.is_filled) continue;
    if (incoming.has_all && unstored_.contains(partition)) continue;
    if (ready > now) {
      throttled_at_ = now;
      alarm_.set(ready);
      return true;
    }
    if (further(partition, incoming, now)) {
      ++active;
    } else if (const Instant due = due_of(incoming); due > now && due != Instant::max()) {
      alarm_.set(due);
    }
  }
  if (active > 0) pace_.wait(now);
  return active > 0;
}

/// Reports the streams that a checkpoint has stored, and asks for a checkpoint if others wait.
/// An early checkpoint makes small files. So while streams run, the request for it is delayed by
/// limits::stream_checkpoint_wait.
void Streams::report_stored(Instant now, bool is_streaming) {
  bool is_due = !is_streaming;
  for (auto next = unstored_.begin(); next != unstored_.end();) {
    const auto [partition, since] = *next++;
    Incoming& incoming = incoming_.at(partition);
    if (env_.store.checkpointed() >= incoming.stored_at) {
      report(partition, incoming);
    } else if (incoming.has_all && now - since >= limits::stream_checkpoint_wait) {
      is_due = true;
    }
  }
  if (unstored_.empty()) return;
  if (is_due) env_.store.request_checkpoint();
  alarm_.set(now + checkpoint_poll);
}

bool Streams::further_refill(PartitionId partition, Incoming& incoming, Instant now) {
  if (incoming.holds < refill_holds && env_.port.is_lost(partition)) {
    if (incoming.session != 0 && ask_batch(partition, incoming)) return true;
    // The partitions begin with different sources, so that these share the work.
    for (std::size_t i = 0; i < incoming.sources.size(); ++i) {
      const auto place = static_cast<std::ptrdiff_t>((partition.value / options_.shards + i) %
                                                     incoming.sources.size());
      const auto& [node, source] = *std::next(incoming.sources.begin(), place);
      if (source.failures >= limits::stream_tries || source.retry_at > now) continue;
      incoming.current = node;
      if (open(partition, incoming, node)) return true;
    }
    for (auto& [node, source] : incoming.sources) {
      source.is_removed = source.failures >= limits::stream_tries;
    }
    if (due_of(incoming) != Instant::max()) return false;
  }
  incoming.has_all = true;
  report(partition, incoming);
  return false;
}

bool Streams::further(PartitionId partition, Incoming& incoming, Instant now) {
  if (incoming.retry_at > now) return false;
  if (incoming.is_refill()) return further_refill(partition, incoming, now);
  if (is_enough(partition, incoming)) {
    report(partition, incoming);
    return false;
  }
  if (!env_.port.filling(partition)) {
    const bool stays = incoming.sources.contains(options_.self);
    hold_here(incoming, {.code = ErrorCode::unavailable,
                         .message = stays ? "its copy must be refilled first"
                                          : "it has no copy to fill yet"});
    return false;
  }
  // In a resize, this node may be both an old and a new owner. Its own copy is then one of the
  // sources, and nothing has to be streamed from it.
  const auto own = incoming.sources.find(options_.self);
  if (own != incoming.sources.end() && !own->second.state.is_covered) {
    own->second.state.is_covered = true;
    // Save that nothing has to be streamed from this node's own copy. A failed save is harmless,
    // because this code runs again after a restart.
    (void)save(partition, incoming, options_.self, own->second.state);
    report(partition, incoming);
    if (is_enough(partition, incoming)) return false;
  }
  if (incoming.session != 0) return ask_batch(partition, incoming);
  // This loop ends, because source_of() skips a source for a while after it has failed.
  while (const auto source = source_of(partition, incoming, now)) {
    incoming.current = *source;
    if (open(partition, incoming, *source)) return true;
  }
  return false;
}

bool Streams::is_useful(const Source& source) {
  return !source.is_removed && !source.state.is_covered;
}

/// Returns true while the partition may be fetched only from the old owner that is giving it up.
/// Other owners may be asked once that one has failed limits::stream_tries times.
bool Streams::waits_for_displaced(const Incoming& incoming) {
  if (!incoming.displaced) return false;
  const auto& first = incoming.sources.at(*incoming.displaced);
  return is_useful(first) && first.failures < limits::stream_tries;
}

/// Returns the earliest time at which the next request for the partition may go to a source.
Instant Streams::due_of(const Incoming& incoming) {
  if (incoming.has_all) return incoming.is_filled ? Instant::max() : incoming.retry_at;
  Instant due = Instant::max();
  for (const auto& [node, source] : incoming.sources) {
    if (is_useful(source)) due = std::min(due, source.retry_at);
  }
  if (waits_for_displaced(incoming)) due = incoming.sources.at(*incoming.displaced).retry_at;
  return std::max(due, incoming.retry_at);
}

std::optional<NodeId> Streams::source_of(PartitionId partition, const Incoming& incoming,
                                         Instant now) const {
  const auto may_ask = [&](NodeId node) {
    const auto& source = incoming.sources.at(node);
    return is_useful(source) && source.retry_at <= now;
  };
  if (incoming.displaced && may_ask(*incoming.displaced)) return incoming.displaced;
  if (waits_for_displaced(incoming)) return std::nullopt;
  const auto [held, removed] = covered_and_removed(incoming);
  for (const NodeId owner :
       transition::sources_in_order(epoch_->at(partition), options_.self, held, removed)) {
    if (may_ask(owner)) return owner;
  }
  return std::nullopt;
}

std::pair<std::vector<NodeId>, std::vector<NodeId>> Streams::covered_and_removed(
    const Incoming& incoming) {
  std::vector<NodeId> held;
  std::vector<NodeId> removed;
  for (const auto& [node, source] : incoming.sources) {
    if (source.state.is_covered) held.push_back(node);
    if (source.is_removed) removed.push_back(node);
  }
  return {std::move(held), std::move(removed)};
}

bool Streams::is_enough(PartitionId partition, const Incoming& incoming) const {
  const auto [held, removed] = covered_and_removed(incoming);
  return transition::is_covered(epoch_->at(partition), options_.self, held, removed,
                                transition::smallest_quorums(*epoch_));
}

bool Streams::open(PartitionId partition, Incoming& incoming, NodeId source) {
  const std::uint64_t session = random_.next() | 1U;
  const wire::StreamOpen message{
      .scope = {.partition = partition, .configuration = incoming.opened, .generation = {}},
      .receiver = options_.self,
      .session = session,
      .from = incoming.sources.at(source).state.cursor};
  incoming.session = session;
  incoming.asked = ++questions_;
  const auto done = [this, partition, question = questions_](auto reply) {
    on_opened(partition, question, reply);
  };
  if (env_.port.is_reachable(source) &&
      env_.port.ask(source, message, limits::stream_patience, done)) {
    return true;
  }
  incoming.asked = 0;
  on_failed(incoming, {.code = ErrorCode::unavailable, .message = "it cannot be reached"});
  return false;
}

bool Streams::ask_batch(PartitionId partition, Incoming& incoming) {
  wire::StreamBatch message{
      .scope = {.partition = partition, .configuration = incoming.opened, .generation = {}},
      .receiver = options_.self,
      .session = incoming.session,
      .from = incoming.sources.at(incoming.current).state.cursor,
      .takes_reach = true};
  const auto has_sent = [&incoming](const auto& entry) {
    const StreamState& state = entry.second.state;
    return entry.first != incoming.current && (state.is_covered || state.records > 0);
  };
  const PartitionTree* tree = env_.store.tree(partition);
  if (tree != nullptr && std::ranges::any_of(incoming.sources, has_sent)) {
    add_known_leaves(*tree, message);
  }
  incoming.asked = ++questions_;
  const auto done = [this, partition, question = questions_](auto reply) {
    on_batch(partition, question, reply);
  };
  if (env_.port.ask(incoming.current, message, limits::stream_patience, done)) return true;
  incoming.asked = 0;
  on_failed(incoming, {.code = ErrorCode::unavailable, .message = "it cannot be reached"});
  return false;
}

// The following functions handle replies from the sources.

Streams::Incoming* Streams::asker(PartitionId partition, std::uint64_t question) {
  const auto found = incoming_.find(partition);
  if (found == incoming_.end() || found->second.asked != question) return nullptr;
  found->second.asked = 0;
  return &found->second;
}

void Streams::on_opened(PartitionId partition, std::uint64_t question,
                        const Result<wire::StreamOpenReply>& reply) {
  auto* incoming = asker(partition, question);
  if (incoming == nullptr) return;
  if (!reply) {
    on_failed(*incoming, reply.error());
  } else {
    incoming->sources.at(incoming->current).state.records_total = reply->records;
    // Adopt the source's purge generations before merging any record, so that the copy refuses
    // records from before the last purge.
    const auto adopted = env_.port.adopt_purges(partition, reply->generation, reply->purged);
    if (!adopted) hold_here(*incoming, adopted.error());
    const PartitionTree* tree = env_.store.tree(partition);
    const bool lacks_most = reply->records > 2 * (tree == nullptr ? 0 : tree->root().records);
    if (incoming->is_refill() && !lacks_most) {
      incoming->has_all = true;
      report(partition, *incoming);
    }
  }
  run();
}

void Streams::on_batch(PartitionId partition, std::uint64_t question,
                       const Result<wire::StreamBatchReply>& reply) {
  auto* incoming = asker(partition, question);
  if (incoming == nullptr) return;
  if (!reply) {
    on_failed(*incoming, reply.error());
    return run();
  }
  const Instant now = env_.clock.now();
  std::size_t bytes = 0;
  for (const auto& entry : reply->entries) bytes += entry.key.size() + entry.record.size();
  throttle_.take(now, bytes);
  pace_.count(now, bytes);
  const auto taken = take(partition, *incoming, *reply);
  if (!taken) {
    const bool is_theirs = taken.error().code == ErrorCode::corrupt;
    is_theirs ? on_failed(*incoming, taken.error()) : hold_here(*incoming, taken.error());
    return run();
  }
  ++counts_.batches;
  auto& source = incoming->sources.at(incoming->current);
  source.failures = incoming->holds = 0;
  incoming->why.clear();
  if (source.state.is_covered) {
    incoming->session = 0;
    if (incoming->is_refill()) incoming->has_all = true;
    report(partition, *incoming);
  }
  run();
}

/// Merges the records of a batch into the copy, and then stores the stream's new position.
/// After an error, some of the records may have been merged. The error `corrupt` means that
/// the batch is invalid.
Result<void> Streams::take(PartitionId partition, Incoming& incoming,
                           const wire::StreamBatchReply& reply) {
  StreamState state = incoming.sources.at(incoming.current).state;
  const auto range = range_of(partition, epoch_->partitions());
  const auto is_within = [&](BytesView key) {
    return key >= range.from && key >= state.cursor && (range.to.empty() || key < range.to);
  };
  const bool is_good =
      (reply.reach.empty() || (is_within(reply.reach) && reply.reach > state.cursor)) &&
      (reply.entries.empty() ||
       (is_within(reply.entries.front().key) && is_within(reply.entries.back().key)));
  if (!is_good) return fail(ErrorCode::corrupt, "it sent records that were not asked for");
  Result<void> kept;
  state.cursor = reply.reach;
  const Instant now = env_.clock.now();
  for (const auto& [key, record] : reply.entries) {
    kept = env_.port.keep(partition, reply.generation, key, record);
    if (!kept) {
      state.cursor = key;
      break;
    }
    const auto bytes = key.size() + record.size();
    ++state.records;
    state.bytes += bytes;
    ++counts_.records;
    counts_.bytes += bytes;
    incoming.rate.count(now, bytes);
  }
  state.is_covered = kept && reply.reach.empty();
  if (auto saved = save(partition, incoming, incoming.current, state); !saved) return saved;
  incoming.sources.at(incoming.current).state = std::move(state);
  return kept;
}

Result<void> Streams::save(PartitionId partition, Incoming& incoming, NodeId source,
                           const StreamState& state) {
  incoming.stored_at = env_.store.last();
  if (incoming.is_refill()) return {};
  Write write{.space = Space::meta,
              .key = encode_stream_key({.partition = partition, .source = source}),
              .value = encode_stream_state(state),
              .is_streamed = true};
  const auto position = env_.store.append(std::span(&write, 1));
  if (!position) return std::unexpected(position.error());
  incoming.stored_at = *position;
  return {};
}

/// Calls on_covered for each old owner whose records have all arrived and are durable here.
///
/// Such a report may trigger the cut-over, after which this copy must answer reads. So if enough
/// old owners have been copied, the copy is first marked as complete, and the report waits until
/// that mark is durable.
void Streams::report(PartitionId partition, Incoming& incoming) {
  if (!incoming.is_refill()) incoming.has_all = is_enough(partition, incoming);
  if (env_.store.checkpointed() < incoming.stored_at) {
    unstored_.try_emplace(partition, env_.clock.now());
    return;
  }
  unstored_.erase(partition);
  if (incoming.is_refill()) {
    incoming.is_filled = true;
    return;
  }
  if (!incoming.is_filled && incoming.has_all) {
    if (const auto filled = env_.port.filled(partition); !filled) {
      hold_here(incoming, filled.error());
      return alarm_.set(incoming.retry_at);
    }
    incoming.is_filled = true;
    incoming.session = 0;
  }
  env_.store.request_sync();
  for (const auto& [node, source] : incoming.sources) {
    if (!source.state.is_covered || source.is_durable) continue;
    env_.port.when_durable(env_.store.last(), [this, partition, node, opened = incoming.opened] {
      on_durable(partition, node, opened);
    });
  }
}

void Streams::on_durable(PartitionId partition, NodeId source, ConfigurationNumber opened) {
  const auto found = incoming_.find(partition);
  if (found == incoming_.end() || found->second.opened != opened) return;
  found->second.sources.at(source).is_durable = true;
  if (env_.on_covered) env_.on_covered(partition);
}

/// Records that a request to the stream's current source has failed. That source is retried only
/// after a delay; another source may be used in the meantime.
void Streams::on_failed(Incoming& incoming, const Error& error) {
  ++counts_.failures;
  incoming.session = 0;
  incoming.why = short_name(incoming.current) + ": " + error.message;
  auto& source = incoming.sources.at(incoming.current);
  const Duration pause = stream_backoff.doubled(source.failures++);
  source.retry_at = env_.clock.now() + pause;
  incoming.is_starting =
      error.reason == ErrorReason::stream_too_early && pause < stream_backoff.most;
}

/// Pauses a stream because this node is temporarily unable to store the partition's records. The
/// stream resumes after a delay.
void Streams::hold_here(Incoming& incoming, const Error& error) {
  incoming.why = "this node: " + error.message;
  incoming.is_starting = false;
  ++incoming.holds;
  incoming.retry_at = env_.clock.now() + limits::stream_back_off_least;
}

// The following functions report the progress of a partition's transfer, which determines when its
// change of owners can advance.

ConfigurationNumber Streams::opened(PartitionId partition) const {
  const auto found = incoming_.find(partition);
  return found == incoming_.end() ? ConfigurationNumber{} : found->second.opened;
}

std::vector<NodeId> Streams::covered(PartitionId partition) const {
  std::vector<NodeId> out;
  const auto found = incoming_.find(partition);
  if (found == incoming_.end()) return out;
  for (const auto& [node, source] : found->second.sources) {
    if (source.is_durable) out.push_back(node);
  }
  return out;
}

const char* name(StreamStatus::Phase phase) {
  switch (phase) {
    case StreamStatus::Phase::queued:
      return "queued";
    case StreamStatus::Phase::streaming:
      return "streaming";
    case StreamStatus::Phase::held:
      return "held";
    case StreamStatus::Phase::paused:
      return "paused";
    case StreamStatus::Phase::covered:
      return "covered";
  }
  return "";
}

const char* name(StreamBound bound) {
  constexpr std::array names = {"rate", "clients", "disk", "sources"};
  return names.at(std::to_underlying(bound));
}

StreamStatus Streams::status_of(PartitionId partition, const Incoming& incoming,
                                const StoreStatus& store) const {
  using enum StreamStatus::Phase;
  const Instant now = env_.clock.now();
  const auto rate = incoming.rate.last_second(now);
  StreamStatus out{.partition = partition,
                   .change = incoming.change,
                   .source = incoming.current,
                   .bytes_a_second = rate.bytes};
  for (const auto& [node, source] : incoming.sources) {
    out.records += source.state.records;
    out.bytes += source.state.bytes;
    out.records_total +=
        source.state.is_covered ? source.state.records : source.state.records_total;
  }
  if (out.records > 0) {
    const auto mean = static_cast<double>(out.bytes) / static_cast<double>(out.records);
    const auto told = mean * static_cast<double>(out.records_total);
    out.bytes_total = std::max(out.bytes, static_cast<std::uint64_t>(told));
  }
  if (out.bytes_total && rate.bytes > 0) {
    out.left = std::chrono::seconds((*out.bytes_total - out.bytes) / rate.bytes);
  }
  const bool is_idle = incoming.asked == 0 && incoming.session == 0;
  // If the rate limit or other streams have delayed the retry, the error may be out of date.
  const bool is_out_of_date =
      incoming.asked == 0 && due_of(incoming) < now - late_retry &&
      store.state == StoreState::healthy &&
      (!incoming.sources.contains(incoming.current) || env_.port.is_reachable(incoming.current));
  const bool awaits_checkpoint = incoming.has_all && unstored_.contains(partition);
  if (incoming.is_filled || (awaits_checkpoint && store.state == StoreState::healthy)) {
    out.phase = covered;
    out.left = std::chrono::seconds(0);
  } else if (incoming.is_paused) {
    out.phase = paused;
    out.why = "the change is paused; resume it";
  } else if ((!incoming.why.empty() && !is_out_of_date) || awaits_checkpoint) {
    out.phase = held;
    // If the local store has a problem, such as a full disk, report that instead of the stream's
    // last error.
    out.why = store.state == StoreState::healthy ? incoming.why : "this node: " + store.reason;
    out.is_starting = store.state == StoreState::healthy && incoming.is_starting;
  } else {
    out.phase = is_idle ? queued : streaming;
  }
  return out;
}

StreamsStatus Streams::status() const {
  StreamsStatus out = counts_;
  out.bytes_a_second_most = throttle_.bytes_a_second();
  out.bytes_a_second_measured = pace_.bytes_a_second();
  const auto store = env_.store.status();
  const Instant now = env_.clock.now();
  for (const auto& [partition, incoming] : incoming_) {
    if (incoming.asked != 0) out.bound = StreamBound::sources;
    if (!incoming.is_refill()) out.streams.push_back(status_of(partition, incoming, store));
  }
  const bool is_throttled = alarm_.is_running() && throttle_.ready(now) > now;
  if (is_throttled || throttled_at_ > now - 1s) out.bound = StreamBound::rate;
  return out;
}

}  // namespace coterie::transfer
