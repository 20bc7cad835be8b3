#include "client/feed/note_polls.h"

#include <algorithm>
#include <utility>
#include "base/planted.h"

namespace coterie::client::feed {
namespace {

Target target_of(const FeedCursor::Node& node, std::size_t shard) {
  return {node.id, ShardIndex{static_cast<std::uint16_t>(shard)}};
}

}  // namespace

FeedCursor::Node* NotePolls::node_of(const Target& target) {
  const auto node = std::ranges::lower_bound(cursor_.nodes, target.node, {}, &FeedCursor::Node::id);
  const bool is_there = node != cursor_.nodes.end() && node->id == target.node &&
                        target.shard.value < node->places.size();
  return is_there ? &*node : nullptr;
}

template <class Test>
bool NotePolls::any_shard(const FeedCursor::Node& node, Test holds) const {
  static const Source unasked;
  for (std::size_t shard = 0; shard < node.places.size(); ++shard) {
    const auto found = sources_.find(target_of(node, shard));
    if (holds(found == sources_.end() ? unasked : found->second, node.places[shard])) return true;
  }
  return false;
}

bool NotePolls::is_passed(const FeedCursor::Node& node) const {
  return !node.places.empty() && !any_shard(node, [](const Source& source, const auto& place) {
    return !source.goal || source.goal->log != place.log || place.number < source.goal->number;
  });
}

bool NotePolls::is_failing(const FeedCursor::Node& node) const {
  return node.places.empty() ||
         any_shard(node, [](const Source& source, auto&) { return source.tries.failures > 0; });
}

void NotePolls::begin_round() {
  ++round_;
  for (auto& [target, source] : sources_) source.goal.reset();
}

bool NotePolls::take_stock() {
  for (auto& [target, source] : sources_) {
    if (source.page == nullptr || source.page->open > 0) continue;
    if (const auto page = std::exchange(source.page, nullptr); page->failure) {
      source.tries.on_failure(*page->failure, work_.now());
    } else if (FeedCursor::Node* node = node_of(target)) {
      node->places[target.shard.value] = source.page_end;
      source.tries = {.next = source.tries.next};
      source.lossy_log = 0;
    }
  }
  // A node that misses the start is scarred, so it gets several tries.
  const bool may_leave_out = cursor_.phase != FeedCursor::Phase::starting ||
                             work_.now() >= begun_ + limits::feed_start_patience;
  const auto is_done = [&](const auto& node) {
    return is_passed(node) || (may_leave_out && is_failing(node));
  };
  const auto is_covered = [this](const auto& node) { return is_passed(node) && !node.is_missing; };
  if (!std::ranges::all_of(cursor_.nodes, is_done) ||
      !has_all_notes(cursor_, work_.cluster().epoch(), is_covered)) {
    return false;
  }
  end_round();
  return true;
}

void NotePolls::end_round() {
  const bool is_start = cursor_.phase == FeedCursor::Phase::starting;
  for (FeedCursor::Node& node : cursor_.nodes) {
    if (is_start && !is_passed(node)) {
      // The reader will begin at the end of this node's notes, wherever that is by then.
      node.is_missing = node.is_scarred = true;
    } else if (is_passed(node)) {
      // Until its copies are whole again, a second loss could take records that the reader has got.
      const auto refills = [](const Source& source, auto&) { return !source.is_refilled; };
      node.is_missing = node.is_missing && any_shard(node, refills);
    }
  }
  settle(cursor_, work_.cluster().epoch());
  is_urgent_ = is_start;
  begin_round();
}

void NotePolls::poll() {
  std::erase_if(sources_, [this](const auto& entry) {
    return !entry.second.is_asking && node_of(entry.first) == nullptr;
  });
  for (const FeedCursor::Node& node : cursor_.nodes) {
    for (std::size_t shard = 0; shard < node.places.size(); ++shard) {
      Source& source = sources_[target_of(node, shard)];
      const bool has_started = cursor_.phase == FeedCursor::Phase::starting && source.goal;
      if (source.is_asking || source.page != nullptr || has_started) continue;
      if (work_.now() >= source.tries.next) ask(node, target_of(node, shard), source);
    }
  }
}

void NotePolls::ask(const FeedCursor::Node& node, const Target& target, Source& source) {
  const wire::NotePlace& place = node.places[target.shard.value];
  const bool is_start = cursor_.phase == FeedCursor::Phase::starting;
  const bool may_wait = source.goal || (!is_urgent_ && source.tries.failures == 0);
  const auto wait = may_wait ? limits::feed_wait_most : std::chrono::milliseconds(0);
  const wire::Notes asked{.bucket = cursor_.bucket_id,
                          .since = cursor_.since,
                          .after = place,
                          .skips_all = is_start || (node.starts_at_end && place.log == 0),
                          .first_partition = cursor_.first_partition,
                          .end_partition = cursor_.end_partition,
                          .wait_ms = static_cast<std::uint32_t>(wait.count())};
  source.is_asking = true;
  auto then = [this, target, &source, asked, is_start,
               round = round_](const Result<wire::NotesReply>& reply) {
    source.is_asking = false;
    if (!reply) return source.tries.on_failure(reply.error(), work_.now());
    const FeedCursor::Node* now = node_of(target);
    if (now == nullptr || now->places[target.shard.value] != asked.after) return;
    // An answer that comes after the start would skip the notes of a node that counts as whole.
    if (is_start && round != round_) return;
    if (asked.skips_all && !is_start) begin_round();
    take(target, source, *reply, round == round_);
  };
  work_.send<wire::NotesReply>({.target = target, .deadline = wait + source.tries.patience()},
                               wire::encode(asked, {}), std::move(then));
}

void NotePolls::take(const Target& target, Source& source, const wire::NotesReply& reply,
                     bool sets_goal) {
  // Under a newer epoch, members that the reader does not know may have notes.
  const bool knows_more = reply.epoch > cursor_.epoch;
  if (knows_more) work_.cluster().seek_ring(reply.epoch);
  FeedCursor::Node& node = *node_of(target);
  const bool was_refilled = std::exchange(source.is_refilled, !reply.is_refilling);
  const bool tells_loss = reply.has_lost || (reply.has_skipped && !is_planted("unseen gap"));
  // A page that is fetched again must not keep the other nodes from ending a round.
  const bool is_new_loss =
      tells_loss && std::exchange(source.lossy_log, reply.reached.log) != reply.reached.log;
  if (tells_loss) {
    node.is_missing = true;
    node.is_scarred = node.is_scarred || reply.has_skipped;
    has_news_of_loss_ = true;
    source.goal.reset();
  }
  if (is_new_loss || (node.is_missing && source.is_refilled && !was_refilled)) {
    begin_round();
  } else if (sets_goal && !tells_loss && !knows_more && !source.goal) {
    source.goal = {.log = reply.reached.log, .number = reply.last};
  }
  if (knows_more && reply.notes.empty()) source.tries.next = work_.now() + limits::feed_pause_least;
  source.page_end = reply.reached;
  source.page = std::make_shared<Ticket>(target, source.tries.patience());
  for (const wire::Note& note : reply.notes) reads_.add(source.page, note);
}

bool NotePolls::is_stuck() const {
  if (!trouble()) return false;
  FeedCursor fresh = cursor_;
  settle(fresh, work_.cluster().epoch());
  return has_all_notes(fresh, work_.cluster().epoch(),
                       [this](const auto& node) { return !is_failing(node); });
}

std::optional<Error> NotePolls::trouble() const {
  const auto works = [this](const auto& node) { return !is_failing(node) && !node.is_missing; };
  if (has_all_notes(cursor_, work_.cluster().epoch(), works)) return std::nullopt;
  Error out{.code = ErrorCode::unavailable, .message = "too few nodes serve the feed"};
  for (const auto& [target, source] : sources_) {
    if (!source.tries.last_error) continue;
    out.message += ": " + source.tries.last_error->message;
    break;
  }
  return out;
}

}  // namespace coterie::client::feed
