#include "node/registers/transactions/large_change.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/limits/transaction_limits.h"
#include "base/planted.h"
#include "node/registers/transactions/other_drafts.h"

namespace coterie::registers {
namespace {

Error beyond_limit(const std::string& what) {
  return {.code = ErrorCode::too_large,
          .message = "one request may " + what + "; do the work in several smaller ones"};
}

}  // namespace

LargeChange::LargeChange(const RecordRoles& roles, Options options)
    : roles_(&roles), options_(std::move(options)), takes_locks_(!options_.only_reads) {
  begin_attempt();
}

void LargeChange::begin_attempt() {
  holder_ = options_.first_holder + attempts_++;
  phase_ = Phase::gathering;
  terms_ = {};
  read_set_.clear();
  fetched_bytes_ = runs_ = 0;
  first_run_.reset();
  last_run_ = {};
  is_lost_ = false;
  // The home comes first and alone, because it chooses the ticket.
  borrow(options_.home);
}

void LargeChange::borrow(const Bytes& partition_key) {
  read_set_.try_emplace(partition_key);
  if (!takes_locks_) return ask(Rpc::Kind::look, partition_key, {});
  ask(Rpc::Kind::large_lock, partition_key,
      lock_arguments({options_.home, holder_, terms_.ticket, options_.priority}));
}

void LargeChange::ask(Rpc::Kind kind, const Bytes& partition_key, Bytes arguments) {
  unsent_.push_back({kind, partition_key, holder_, std::move(arguments)});
}

Rpcs LargeChange::take_rpcs() {
  Rpcs out = std::exchange(unlocks_, {});
  if (is_lost_ || error_) return out;
  for (; !unsent_.empty(); ++in_flight_) {
    const bool is_bulky = unsent_.back().kind == Rpc::Kind::pages;
    if (in_flight_ >= (is_bulky ? limits::large_change_window : limits::transaction_window)) break;
    out.push_back(std::move(unsent_.back()));
    unsent_.pop_back();
  }
  if (phase_ != Phase::storing) return out;
  for (auto& [partition_key, graft] : last_run_.grafts) {
    for (; in_flight_ < limits::large_change_window; ++in_flight_) {
      const auto part = graft.take_part();
      if (!part) break;
      out.push_back({Rpc::Kind::store, partition_key, holder_,
                     store_arguments(holder_, graft.grows(), part->first_index, part->pages)});
    }
  }
  return out;
}

Rpcs LargeChange::renewals() const {
  Rpcs out;
  if (!takes_locks_ || phase_ == Phase::ended) return out;
  for (const auto& [partition_key, entry] : read_set_) {
    if (entry.record.empty()) continue;
    out.push_back({Rpc::Kind::renew, partition_key, holder_, renew_arguments(holder_)});
  }
  return out;
}

void LargeChange::on_rpc(const Rpc& rpc, const Result<BytesView>& answer) {
  if (rpc.kind == Rpc::Kind::unlock || phase_ == Phase::ended) return;
  --in_flight_;
  if (answer) {
    is_lost_ = !take(rpc, *answer) || is_lost_;
    return advance();
  }
  error_ = answer.error();
  const bool may_have_committed = rpc.kind == Rpc::Kind::commit && !last_run_.decisions.empty() &&
                                  !is_planted("large change unlocks in doubt");
  // The locks then stay. Whoever meets them asks the home.
  if (may_have_committed) return end(std::unexpected(*error_));
  if (executed(error_->code) == Executed::unknown) error_->code = ErrorCode::unavailable;
  advance();
}

/// Stores an answer. Returns false if the attempt cannot succeed any more.
bool LargeChange::take(const Rpc& rpc, BytesView answer) {
  if (rpc.kind == Rpc::Kind::commit) return !answer.empty();
  if (rpc.kind == Rpc::Kind::store) {
    const auto stored = read_stored(answer);
    return stored && last_run_.grafts.at(rpc.partition_key).on_stored(*stored);
  }
  fetched_bytes_ += answer.size();
  if (fetched_bytes_ > options_.read_bytes) {
    error_ = beyond_limit("read at most " + std::to_string(options_.read_bytes) + " bytes");
  }
  ReadEntry& known = read_set_.at(rpc.partition_key);
  if (rpc.kind == Rpc::Kind::pages) {
    const unsigned fetches = known.fetches;  // these count runs here, not answers
    const bool has_news = update_entry(known, rpc.kind, answer);
    known.fetches = fetches;
    return has_news;
  }
  if (rpc.kind == Rpc::Kind::large_lock) {
    const LargeTerms terms = read_terms(answer);
    if (rpc.partition_key == options_.home) terms_ = terms;
  }
  return update_entry(known, rpc.kind, answer);
}

/// Goes on to the next phase if the current one has nothing left to wait for.
void LargeChange::advance() {
  if (is_expired_ && !error_ && (is_lost_ || phase_ != Phase::confirming)) {
    error_ = {.code = ErrorCode::unavailable, .message = "this node has paused for too long"};
  }
  if (is_lost_ || error_) unsent_.clear();
  if (in_flight_ > 0 || !unsent_.empty()) return;
  if (is_lost_ && !error_ && attempts_ == limits::large_change_attempts) {
    error_ = {.code = ErrorCode::overloaded,
              .message = "other requests have kept interrupting this large one; try again"};
  }
  if (is_lost_ || error_) {
    last_run_.decisions.clear();
    unlock();
    if (error_) return end(std::unexpected(*error_));
    takes_locks_ = true;
    return begin_attempt();
  }
  if (phase_ == Phase::gathering) {
    fetch_pages();
    if (unsent_.empty()) phase_ = Phase::running;
  } else if (phase_ == Phase::storing) {
    const auto is_stored = [](const auto& entry) { return entry.second.is_stored(); };
    if (std::ranges::all_of(last_run_.grafts, is_stored)) commit();
  } else {
    unlock();
    end(std::move(last_run_.result));
  }
}

/// Asks for the pages that the last run has missed. An answer may leave out some of them.
void LargeChange::fetch_pages() {
  for (auto& [partition_key, names] : last_run_.needs) {
    const ReadEntry& entry = read_set_.at(partition_key);
    std::erase_if(names, [&entry](const PageName& name) { return entry.pages.contains(name); });
    for (auto next = names.begin(); next != names.end();) {
      std::set<PageName> batch;
      while (next != names.end() && batch.size() < limits::large_change_fetch_pages) {
        batch.insert(batch.end(), *next++);
      }
      ask(Rpc::Kind::pages, partition_key, pages_arguments(entry.revision, batch));
    }
  }
}

LargeChange::Run LargeChange::run(WallTime now) const {
  const ReadEntry& entry = read_set_.at(options_.home);
  const auto home = draft_of(
      entry, {.roles = *roles_, .now = now, .page_bytes = options_.page_bytes, .is_large = true});
  home->set_large_changes(true);
  home->set_shown_ms(
      static_cast<std::uint64_t>(first_run_.value_or(now).time_since_epoch().count()));
  OtherDrafts others(*home, options_.home, read_set_);
  Run run{.result = options_.function->run(*home, options_.arguments)};
  if (auto fits = home->check_change(0); !fits) run.result = std::unexpected(fits.error());
  if (auto fits = others.check_change(); !fits) run.result = std::unexpected(fits.error());
  if (others.is_guessing() || !home->pages().missing().empty()) {
    others.undo();
    home->undo();
    run.needs = others.needs();
    want_spare_pages(*home, entry);
    const auto& missing = home->pages().missing();
    if (!missing.empty()) run.needs[options_.home].insert(missing.begin(), missing.end());
    return run;
  }
  if (!run.result) return run;
  std::size_t journals = 0;
  const auto collect = [&](const Bytes& partition_key, Draft& draft) {
    if (!draft.has_written()) return;
    const std::size_t bytes = std::max(draft.pages().change_bytes(), draft.journal().size());
    if (bytes > options_.journal_bytes || journals > limits::register_round_bytes) {
      run.grafts.try_emplace(partition_key, draft.pages(), options_.store_bytes);
      return;
    }
    draft.finish();
    journals += draft.journal().size();
    run.decisions.push_back(
        {partition_key, holder_, read_set_.at(partition_key).next_revision, draft.journal()});
  };
  collect(options_.home, *home);
  others.for_each(collect);
  return run;
}

void LargeChange::on_run(Run run, WallTime now) {
  last_run_ = std::move(run);
  if (!first_run_) first_run_ = now;
  const bool writes = !last_run_.decisions.empty() || !last_run_.grafts.empty();
  if (!last_run_.needs.empty()) {
    phase_ = Phase::gathering;
    for (const auto& [partition_key, names] : last_run_.needs) {
      const auto known = read_set_.find(partition_key);
      known == read_set_.end() ? borrow(partition_key) : static_cast<void>(++known->second.fetches);
    }
    if (++runs_ > limits::transaction_runs) {
      error_ =
          beyond_limit("find further keys " + std::to_string(limits::transaction_runs) + " times");
    } else if (read_set_.size() > limits::transaction_keys) {
      error_ = beyond_limit("use " + std::to_string(limits::transaction_keys) + " partition keys");
    }
  } else if (!last_run_.result) {
    error_ = last_run_.result.error();
  } else if (takes_locks_) {
    phase_ = Phase::storing;
  } else {
    // A call that only reads may have removed expired records. That needs locks.
    is_lost_ = writes;
    phase_ = Phase::confirming;
    for (const auto& entry : read_set_) {
      const bool is_alone = read_set_.size() == 1 || is_planted("large change looks once");
      if (!is_alone) ask(Rpc::Kind::recheck, entry.first, {});
    }
  }
  advance();
}

/// A change without writes commits too. That proves that it has held all its locks at one moment.
void LargeChange::commit() {
  for (const auto& [partition_key, graft] : last_run_.grafts) {
    last_run_.decisions.push_back(
        {partition_key, holder_, read_set_.at(partition_key).next_revision, graft.writes()});
  }
  phase_ = Phase::confirming;
  Bytes arguments = commit_arguments(holder_, terms_, last_run_.decisions);
  if (arguments.size() <= limits::transaction_write_bytes) {
    return ask(Rpc::Kind::commit, options_.home, std::move(arguments));
  }
  error_ = beyond_limit("write at most " + std::to_string(limits::transaction_write_bytes) +
                        " bytes to small partition keys");
  advance();
}

/// Removes the locks that have no decision. The home delivers the decisions.
void LargeChange::unlock() {
  if (!takes_locks_) return;
  std::set<BytesView> decided;
  for (const RegisterDecision& each : last_run_.decisions) decided.insert(each.partition_key);
  for (const auto& entry : read_set_) {
    if (decided.contains(entry.first)) continue;
    unlocks_.push_back(
        {Rpc::Kind::unlock, entry.first, holder_, unlock_arguments({.holder = holder_})});
  }
}

void LargeChange::end(Result<Bytes> result) {
  phase_ = Phase::ended;
  result_ = std::move(result);
}

std::uint64_t LargeChange::revision() const {
  return read_set_.at(options_.home).revision;
}

void LargeChange::describe(ByteWriter& writer) const {
  for (const std::uint64_t number :
       {holder_, terms_.ticket, std::uint64_t{in_flight_}, std::uint64_t{unsent_.size()},
        std::uint64_t{std::to_underlying(phase_)}, std::uint64_t{is_lost_ ? 1U : 0U},
        std::uint64_t{error_ ? 1U : 0U}, std::uint64_t{runs_}}) {
    writer.varint(number);
  }
  for (const auto& [partition_key, entry] : read_set_) {
    writer.sized(partition_key);
    writer.varint(entry.next_revision);
    writer.varint(entry.pages.size());
    writer.sized(entry.record);
  }
  for (const auto& entry : last_run_.grafts) entry.second.describe(writer);
}

}  // namespace coterie::registers
