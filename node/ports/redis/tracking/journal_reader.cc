#include "node/ports/redis/tracking/journal_reader.h"

#include <algorithm>
#include <set>

#include "base/wire/stretched.h"
#include "node/ports/redis/tracking/tracking_limits.h"

namespace coterie::redis {

void JournalReader::look() {
  find_journals();
  const Instant now = context_.clock.now();
  for (auto& [source, journal] : journals_) {
    if (journal.request != 0 && now >= journal.due) lose(journal);
    if (journal.request == 0) ask(source, journal);
  }
}

void JournalReader::find_journals() {
  const RingView& view = context_.view();
  std::erase_if(journals_,
                [&](const auto& each) { return view.epoch->member(each.first.node) == nullptr; });
  for (const Member& member : view.epoch->members()) {
    if (member.is_witness) continue;
    const PeerView* peer = view.peer(member.id);
    std::size_t shards = peer == nullptr ? 1 : std::max<std::size_t>(peer->meta.shards, 1);
    if (member.id == context_.self) shards = context_.counters.size();
    // The first clients shall not wait for a node that is known to be away.
    const bool is_away =
        member.id != context_.self && (peer == nullptr || peer->liveness != wire::Liveness::alive);
    for (std::size_t shard = 0; shard < shards; ++shard) {
      journals_.try_emplace(
          {member.id, ShardIndex{static_cast<std::uint16_t>(shard)}},
          Journal{.state = is_away ? Journal::State::lost : Journal::State::unknown});
    }
  }
}

void JournalReader::ask(const Source& source, Journal& journal) {
  journal.request = ++last_request_;
  journal.due = context_.clock.now() + limits::journal_wait + stretched(limits::tracking_patience);
  const bool is_sent =
      ask_(source, journal.place, [this, source, request = journal.request](BytesView bytes) {
        on_answer(source, request, bytes);
      });
  if (!is_sent) lose(journal);
}

void JournalReader::on_answer(const Source& source, std::uint64_t request, BytesView bytes) {
  const auto found = journals_.find(source);
  if (found == journals_.end() || found->second.request != request) return;
  Journal& journal = found->second;
  auto page = feed::decode_journal_page(bytes);
  if (!page) return lose(journal);
  journal.state = Journal::State::heard;
  journal.place = std::move(page->end);
  listener_(page->notes, !page->is_complete);
  ask(source, journal);
}

/// The place stays, so a journal that answers again can show that nothing was missed.
void JournalReader::lose(Journal& journal) {
  journal.request = 0;
  if (std::exchange(journal.state, Journal::State::lost) != Journal::State::lost) {
    listener_({}, true);
  }
}

bool JournalReader::has_started() const {
  return !journals_.empty() && std::ranges::none_of(journals_, [](const auto& each) {
    return each.second.state == Journal::State::unknown;
  });
}

bool JournalReader::is_blind() const {
  std::set<NodeId> unheard;
  for (const auto& [source, journal] : journals_) {
    if (journal.state != Journal::State::heard) unheard.insert(source.node);
  }
  if (unheard.empty()) return false;
  const Epoch& epoch = *context_.view().epoch;
  const auto is_unheard = [&unheard](NodeId node) { return unheard.contains(node); };
  for (PartitionId partition; partition.value < epoch.partitions(); ++partition.value) {
    const auto owners = epoch.owners(partition);
    if (2 * std::ranges::count_if(owners, is_unheard) > std::ssize(owners)) return true;
  }
  return false;
}

}  // namespace coterie::redis
