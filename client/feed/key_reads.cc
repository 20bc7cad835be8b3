#include "client/feed/key_reads.h"

#include <algorithm>
#include <iterator>

#include "base/hash.h"
#include "redis_formats/partition_key.h"

namespace coterie::client::feed {
namespace {

std::uint64_t hash_of(const wire::Note& note) {
  return hash64(note.sort_key, hash64(note.partition_key, note.digest + note.flags)) | 1;
}

}  // namespace

void KeyReads::add(const std::shared_ptr<Ticket>& ticket, const wire::Note& note) {
  // A note without a digest says that a damaged record was dropped, which may happen again.
  const std::uint64_t hash = hash_of(note) + (note.digest == 0 ? 2 * ++drops_ : 0);
  if (used_notes_.has(hash)) return;
  const bool is_register = work_.bucket().is_linearizable();
  add({Bytes(note.partition_key), Bytes(is_register ? BytesView() : note.sort_key)},
      {.ticket = ticket,
       .note = hash,
       .sort_key = Bytes(is_register ? note.sort_key : BytesView()),
       .revision = note.revision,
       .flags = note.flags});
}

void KeyReads::add_unsettled(const std::shared_ptr<Ticket>& ticket, const wire::ScanEntry& entry) {
  add({Bytes(entry.partition_key), Bytes(entry.sort_key)}, {.ticket = ticket});
}

void KeyReads::add(Name name, Wish wish) {
  ++wish.ticket->open;
  const auto [key, is_new] = keys_.try_emplace(std::move(name));
  key->second.push_back(std::move(wish));
  if (is_new) ready_.push_back(key);
}

void KeyReads::advance() {
  for (auto running = registers_.begin(); running != registers_.end();) {
    if (running->read.is_due() && work_.has_room()) running->read.step();
    if (running->read.result()) {
      end_register_read(*running);
      running = registers_.erase(running);
    } else {
      ++running;
    }
  }
  if (names_read_ > limits::feed_memory_entries) forget_collections();
  while (!ready_.empty() && reads_ < work_.reads_most() && work_.has_room()) {
    const Keys::iterator key = ready_.front();
    ready_.pop_front();
    std::vector<Wish> wishes = take_wishes(key->second);
    if (wishes.empty()) {
      keys_.erase(key);
      continue;
    }
    ++reads_;
    if (work_.bucket().is_linearizable()) {
      read_register(key, std::move(wishes));
    } else {
      get(key, std::move(wishes));
    }
  }
}

/// An atomic database keeps its entry, because finding its heads again is costly.
void KeyReads::forget_collections() {
  names_read_ = 0;
  std::erase_if(collections_, [this](const auto& entry) {
    return entry.first != redis::atomic_partition_key && !keys_.contains({entry.first, {}});
  });
}

/// Removes the wishes that one read can fulfil from `all`, and returns them.
std::vector<KeyReads::Wish> KeyReads::take_wishes(std::vector<Wish>& all) {
  std::erase_if(all, [this](const Wish& wish) {
    const bool is_over = wish.ticket->failure || used_notes_.has(wish.note);
    if (is_over) --wish.ticket->open;
    return is_over;
  });
  if (all.empty()) return {};
  const auto source_of = [this](const Wish& wish) {
    const bool is_bound = wish.needs_own_copy || !work_.bucket().is_linearizable();
    return is_bound ? wish.ticket->noted_by : std::nullopt;
  };
  const auto source = source_of(all.front());
  const auto rest = std::stable_partition(
      all.begin(), all.end(), [&](const Wish& wish) { return source_of(wish) == source; });
  std::vector<Wish> out(std::make_move_iterator(all.begin()), std::make_move_iterator(rest));
  all.erase(all.begin(), rest);
  return out;
}

void KeyReads::get(Keys::iterator key, std::vector<Wish> wishes) {
  const auto& [partition_key, sort_key] = key->first;
  const Work::Route route{.partition = work_.partition_of(partition_key),
                          .target = wishes.front().ticket->noted_by,
                          .deadline = wishes.front().ticket->patience};
  const wire::Get get{.key = {work_.bucket().id, partition_key, sort_key},
                      .sloppy = wire::Sloppy::no,
                      .for_feed = true};
  auto then = [this, key, route, wishes = std::move(wishes)](const Result<wire::GetReply>& reply) {
    if (!reply) return end(key, wishes, &reply.error());
    const Name& name = key->first;
    work_.deliver(event_of(route.partition, {.partition_key = name.first,
                                             .sort_key = name.second,
                                             .context = reply->context,
                                             .siblings = reply->siblings}));
    // The read may have missed the noted write, if the copy that noted it answers no reads. So
    // only the notes of the state that was read are used up in the other logs, too.
    used_notes_.put(hash_of({name.first, name.second, reply->digest}));
    end(key, wishes, nullptr);
  };
  work_.send<wire::GetReply>(route, wire::encode(get, {}), std::move(then));
}

void KeyReads::read_register(Keys::iterator key, std::vector<Wish> wishes) {
  const Bytes& partition_key = key->first.first;
  const Wish& first = wishes.front();
  RegisterRead::Task task{
      .partition_key = partition_key,
      .route = {.partition = work_.partition_of(partition_key),
                .target = first.needs_own_copy ? first.ticket->noted_by : std::nullopt,
                // The read may wait for a lock, or for another coordinator to take over.
                .deadline = std::max<std::chrono::milliseconds>(first.ticket->patience,
                                                                limits::request_deadline_default)}};
  for (const Wish& wish : wishes) {
    if (wish.note == 0) {
      task.reads_all = true;
      continue;
    }
    // The name of a lock's note may be that of a record, too.
    const auto [name, is_new] = task.names.try_emplace(wish.sort_key, wish.flags);
    const auto lock = static_cast<std::uint8_t>(name->second & wish.flags & wire::Note::is_lock);
    name->second =
        static_cast<std::uint8_t>(((name->second | wish.flags) & ~wire::Note::is_lock) | lock);
  }
  names_read_ += task.names.size();
  registers_.emplace_back(key, std::move(wishes),
                          RegisterRead(work_, collections_[partition_key], std::move(task)));
  registers_.back().read.step();
}

void KeyReads::end_register_read(Running& running) {
  const Result<std::uint64_t>& revision = *running.read.result();
  const auto known = collections_.find(running.key->first.first);
  const std::size_t size = known->second.keys.size();
  // No note names the number of a deleted collection. So clear the entry when it has doubled.
  if (size > 2 * known->second.scanned + limits::feed_memory_entries ||
      (size == 0 && known->first != redis::atomic_partition_key)) {
    collections_.erase(known);
  }
  // A node that has left the owners takes no part in any decision any more.
  const bool has_left = !revision && running.wishes.front().needs_own_copy &&
                        revision.error().code == ErrorCode::not_owner;
  std::erase_if(running.wishes, [&](Wish& wish) {
    const bool is_decided = revision && wish.revision <= *revision;
    if (is_decided && wish.note != 0) used_notes_.put(wish.note);
    if (!revision || is_decided || wish.needs_own_copy) return false;
    wish.needs_own_copy = true;
    running.key->second.push_back(wish);
    return true;
  });
  end(running.key, running.wishes, revision || has_left ? nullptr : &revision.error());
}

void KeyReads::end(Keys::iterator key, const std::vector<Wish>& wishes, const Error* failure) {
  for (const Wish& wish : wishes) {
    --wish.ticket->open;
    if (failure != nullptr) wish.ticket->failure = *failure;
  }
  --reads_;
  if (key->second.empty()) {
    keys_.erase(key);
  } else {
    ready_.push_back(key);
  }
}

FeedEvent event_of(PartitionId partition, const wire::ScanEntry& entry) {
  FeedEvent out{.partition = partition,
                .key = Bytes(entry.partition_key),
                .sort_key = Bytes(entry.sort_key),
                .context = Context::from_bytes(Bytes(entry.context))};
  for (const wire::SiblingView& one : entry.siblings) {
    out.values.push_back({Bytes(one.value), one.timestamp, one.expires_ms, one.type});
  }
  return out;
}

}  // namespace coterie::client::feed
