#include "node/control/orders/orders.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/common/shared_settings.h"
#include "ring/bucket_entries.h"
#include "ring/feeds.h"
#include "ring/file_store.h"
#include "ring/flush/steps.h"
#include "ring/indexes/definitions.h"
#include "ring/tilts.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

// The next three functions store a bucket's Redis settings in `next`, the draft of an epoch. Older
// builds cannot read such an epoch, so they store the settings only if all members can.

/// Creates a bucket. The nodes' files supply the Redis settings that the order leaves out.
Result<void> create_with_redis(EpochContents& next, Bucket bucket, const RingView& view) {
  auto supported = check_may_use(view, wire::redis_layout_feature);
  if (!supported && bucket.has_database_settings()) {
    if (!bucket.is_staging()) return supported;
    // The nodes find the layout of a restored bucket from its keys.
    bucket.key_layout = KeyLayout::none;
    bucket.database_number.reset();
  }
  if (auto made = create_bucket(next, std::move(bucket)); !made) return made;
  const RedisFiles known = redis_files(view);
  if (!supported || !known.is_complete) return {};
  const BucketId id = next.buckets.back().id;
  auto choices = redis::choose_for_empty(next.buckets, known.files);
  std::erase_if(choices, [id](const redis::Choice& choice) { return choice.bucket != id; });
  redis::adopt_choices(next, choices);
  return {};
}

Result<void> set_with_redis(EpochContents& next, const topology::SetBucket& order,
                            const RingView& view) {
  const BucketSettings& settings = order.settings;
  if (settings.key_layout || settings.database_number || settings.drops_database_number) {
    if (auto fine = check_may_use(view, wire::redis_layout_feature); !fine) return fine;
  }
  if (auto changed = set_bucket(next, order.name, settings); !changed) return changed;
  if (!settings.drops_database_number) return {};
  const BucketId id = std::ranges::find(next.buckets, order.name, &Bucket::name)->id;
  const auto choices = redis::choose_databases(next.buckets, redis_files(view).files, {});
  if (std::ranges::count(choices, id, &redis::Choice::bucket) == 0) return {};
  return fail(ErrorCode::refused,
              "bucket " + order.name +
                  " would get a number again, because redis.databases names it; first take it out "
                  "of that setting on all nodes, and restart them");
}

Result<void> adopt_redis(EpochContents& next, const topology::AdoptRedis& order,
                         const RingView& view) {
  if (auto fine = check_may_use(view, wire::redis_layout_feature); !fine) return fine;
  next.has_transactions |= all_members_know(next.members, view, wire::transactions_feature);
  if (!redis::adopt_choices(next, order.choices)) {
    return fail(ErrorCode::refused, "the buckets already have their Redis settings");
  }
  allow_known_features(next, view);
  return {};
}

/// Refuses to empty the buckets that Redis or S3 clients must empty, and names their command.
Result<void> check_not_for_other_clients(const Bucket& bucket) {
  const std::string words = "bucket " + bucket.name + " cannot be emptied, because it ";
  if (bucket.holds_files()) {
    return fail(ErrorCode::refused,
                words + "holds the files of all S3 buckets; use `aws s3 rm --recursive s3://NAME`");
  }
  if (!bucket.is_linearizable() || !bucket.has_database_settings()) return {};
  const auto number = bucket.database_number;
  return fail(ErrorCode::refused,
              words + "may hold the functions and scripts of all Redis databases; " +
                  (number ? "send FLUSHDB to database " + std::to_string(*number)
                          : std::string("give it a --redis-database, and send FLUSHDB")) +
                  ". That keeps the records of native clients; to erase everything, delete the "
                  "bucket and create it again");
}

std::uint64_t feature_of_indexes(const Bucket* bucket) {
  return bucket != nullptr && bucket->is_linearizable() ? wire::conditions_feature
                                                        : wire::indexes_feature;
}

/// Gives new indexes exact entries if all members know them. Otherwise removes the indexes that
/// need them, and says why.
Result<void> fit_indexes(std::vector<Index>& indexes, const RingView& view) {
  auto known = check_may_use(view, wire::typed_indexes_feature);
  for (Index& index : indexes) index.has_exact_entries = known.has_value();
  if (known || std::ranges::all_of(indexes, &Index::is_simple)) return {};
  std::erase_if(indexes, [](const Index& index) { return !index.is_simple(); });
  return known;
}

}  // namespace

using topology::Answer;

namespace {

/// Returns the change with this id, if it can still be aborted or paused. Otherwise the error says
/// why not, and names the order with `participle`, such as "aborted".
Result<Change*> open_change(EpochContents& next, std::uint64_t id, const char* participle) {
  const auto found = std::ranges::find(next.changes, id, &Change::id);
  const auto which = "change " + std::to_string(id);
  if (found == next.changes.end()) {
    return fail(ErrorCode::not_found, "no " + which + " is under way");
  }
  if (found->stage == Stage::cut_over) {
    return fail(ErrorCode::refused,
                which + " cannot be " + participle +
                    " any more, because the new owners already answer reads; it "
                    "ends by itself, and you can change the ring back afterwards");
  }
  if (found->stage == Stage::aborting) {
    return fail(ErrorCode::refused, which + " is already being aborted and ends by itself");
  }
  return &*found;
}

Result<void> change_entry(EpochContents& next, const topology::Abort& order) {
  if (const auto change = open_change(next, order.change, "aborted"); !change) {
    return std::unexpected(change.error());
  }
  return transition::take_step(next, order.change, transition::Step::abort);
}

Result<void> change_entry(EpochContents& next, const topology::Pause& order) {
  const auto change = open_change(next, order.change, order.is_paused ? "paused" : "resumed");
  if (!change) return std::unexpected(change.error());
  if ((*change)->is_paused == order.is_paused) {
    return fail(ErrorCode::refused, "change " + std::to_string(order.change) +
                                        (order.is_paused ? " is paused" : " is not paused") +
                                        " already");
  }
  return transition::pause_change(next, order.change, order.is_paused);
}

Result<void> change_entry(EpochContents& next, const topology::FenceBuckets& /*order*/) {
  return transition::open_fence(next);
}

Result<void> change_entry(EpochContents& next, const topology::DropIndex& order) {
  return drop_index(next, order.bucket, order.name);
}

autopilot::Policy changed(const autopilot::Policy& policy, const topology::SetAutopilot& order) {
  return {.joins = order.joins.value_or(policy.joins),
          .replace_after = order.replace_after.value_or(policy.replace_after),
          .balances = order.balances.value_or(policy.balances),
          .is_dry_run = order.is_dry_run.value_or(policy.is_dry_run),
          .percent_per_day = order.percent_per_day.value_or(policy.percent_per_day),
          .patience = order.patience.value_or(policy.patience)};
}

Result<void> check_if(bool is_wanted, const RingView& view, std::uint64_t feature) {
  return is_wanted ? check_may_use(view, feature) : Result<void>();
}

Result<void> allow_size_limit(EpochContents& next, const RingView& view, std::uint64_t max_bytes) {
  auto fine = check_if(max_bytes != 0, view, wire::large_changes_feature);
  if (fine && max_bytes != 0) next.has_large_changes = true;
  return fine;
}

Result<void> check_feed_support(EpochContents trial, const RingView& view,
                                std::chrono::seconds keep) {
  if (keep.count() == 0 || has_feeds(trial.buckets)) return {};
  if (auto fine = add_cursor_bucket(trial); !fine) return fine;
  return check_may_use(view, wire::feeds_feature);
}

}  // namespace

Orders::Orders(const Seams& seams, Options options)
    : clock_(seams.clock),
      log_(seams.log),
      epochs_(seams.epochs),
      members_(seams.members),
      decisions_(seams.decisions),
      changes_(seams.changes),
      survey_(seams.survey),
      view_(seams.view),
      staging_(seams.files),
      planner_({.log = seams.log,
                .epochs = seams.epochs,
                .members = seams.members,
                .staging = staging_,
                .view = seams.view},
               options.stream_bytes_a_second),
      queue_({.clock = seams.clock,
              .timers = seams.timers,
              .members = seams.members,
              .decisions = seams.decisions}),
      stage_orders_({.epochs = seams.epochs,
                     .members = seams.members,
                     .survey = seams.survey,
                     .staging = staging_,
                     .queue = queue_,
                     .view = seams.view},
                    std::move(options.cluster_name)),
      forced_lineage_({.log = seams.log,
                       .epochs = seams.epochs,
                       .members = seams.members,
                       .survey = seams.survey,
                       .adopt = seams.adopt}),
      pushes_(seams.pushes),
      flushes_({seams.clock, seams.timers, seams.log, seams.members, queue_, pushes_}) {}

void Orders::on_epoch() {
  if (epochs_.newest()->contents().has_large_changes) flushes_.on_epoch();
  const auto dropped = staging_.dropped().size();
  staging_.settle(*epochs_.newest(), epochs_.former(), [this](const Result<void>& kept) {
    if (kept) return;
    log_.error("changes", "the list of staged changes cannot be stored: " + kept.error().message);
  });
  for (auto i = dropped; i < staging_.dropped().size(); ++i) {
    log_.warn("changes", "a staged change was dropped: " + staging_.dropped()[i]);
  }
}

void Orders::look_at_versions() {
  const EpochContents& newest = epochs_.newest()->contents();
  if (is_allowing_features_ || !(lacks_transactions(newest) || lacks_large_changes(newest))) return;
  if (EpochContents trial = newest; !allow_known_features(trial, *view_())) return;
  const auto alive = members_.alive();
  const auto is_before = [this](NodeId node) {
    return node < members_.self() && epochs_.newest()->member(node) != nullptr;
  };
  if (std::ranges::any_of(alive, is_before)) return;
  is_allowing_features_ = true;
  const auto allow = [this](EpochContents& next) -> Result<void> {
    if (allow_known_features(next, *view_())) return {};
    return fail(ErrorCode::refused, "the epoch has changed");
  };
  queue_.propose(allow, [this](const Result<void>& decided) {
    is_allowing_features_ = false;
    if (decided) log_.info("changes", "all members are upgraded, so new features are allowed");
  });
}

void Orders::take(topology::Order order, Answered done) {
  if (under_way_ >= limits::ring_orders) {
    done(fail(ErrorCode::overloaded,
              "this node already works on too many changes of the ring; try again later"));
    return;
  }
  ++under_way_;
  auto counted = [this, done = std::move(done)](Result<Answer> answer) mutable {
    --under_way_;
    done(std::move(answer));
  };
  std::visit([&](const auto& each) { carry_out(each, std::move(counted)); }, order);
}

void Orders::carry_out(const topology::Stage& order, Answered done) {
  stage_orders_.stage(order, [this, done = std::move(done)](Result<void> result) mutable {
    answer_after_edit(std::move(result), std::move(done));
  });
}

void Orders::carry_out(const topology::Unstage& order, Answered done) {
  answer_after_edit(staging_.remove(order.node), std::move(done));
}

void Orders::carry_out(const topology::Clear& /*order*/, Answered done) {
  staging_.clear();
  answer_after_edit({}, std::move(done));
}

void Orders::carry_out(const topology::ForceLineage& order, Answered done) {
  forced_lineage_.begin(order, [this, done = std::move(done)](Result<void> result) mutable {
    answer_after(std::move(result), std::move(done));
  });
}

void Orders::carry_out(const topology::CreateFileStore& /*order*/, Answered done) {
  const auto create = [this](EpochContents& next) {
    if (auto fine = check_may_use(*view_(), wire::files_feature); !fine) return fine;
    return create_file_store(next);
  };
  propose_entry(create, std::move(done));
}

void Orders::carry_out(const topology::FinishRestore& order, Answered done) {
  const auto finish = [this, order](EpochContents& next) {
    if (std::ranges::count(order.names, file_index_name) != 0) {
      if (auto fine = check_may_use(*view_(), wire::files_feature); !fine) return fine;
      next.has_transactions = true;
    }
    return finish_restore(next, order.prefix, order.names);
  };
  propose_entry(finish, std::move(done));
}

void Orders::carry_out(const topology::CreateBucket& order, Answered done) {
  if (order.bucket.name == file_index_name || order.bucket.name == file_blocks_name) {
    return done(fail(ErrorCode::refused, "this name is reserved for the files of the S3 port"));
  }
  if (order.bucket.name == cursor_bucket_name) {
    return done(fail(ErrorCode::refused, "this name is reserved for the readers of feeds"));
  }
  const auto propose = [this, order](const FactsByAddress& facts, Answered then) {
    const auto create = [this, order,
                         asked = versions_in(facts)](EpochContents& next) -> Result<void> {
      const auto view = view_();
      Bucket bucket = order.bucket;
      if (bucket.is_staging()) {
        if (auto fine = check_may_use(*view, wire::bucket_deletion_feature); !fine) return fine;
      } else if (bucket.is_system()) {
        auto fine = check_members_know(next.members, asked, wire::accounts_feature);
        if (!fine) return fine;
      } else if (bucket.is_linearizable()) {
        auto fine = check_members_know(next.members, asked, wire::linearizable_buckets_feature);
        if (!fine) return fine;
        next.has_transactions |= all_members_know(next.members, asked, wire::transactions_feature);
        next.has_large_changes |=
            bucket.key_layout != KeyLayout::none &&
            all_members_know(next.members, asked, wire::large_changes_feature);
      }
      const bool has_sites = bucket.has_site_quorums();
      if (auto fine = check_if(has_sites, *view, wire::sites_feature); !fine) return fine;
      if (auto fine = check_if(bucket.is_merging(), *view, wire::merging_feature); !fine) {
        return fine;
      }
      const bool packs = bucket.compression != Compression::none;
      if (auto fine = check_if(packs, *view, wire::packing_feature); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.compression = Compression::none;  // a restore goes on, and its tool warns
      }
      if (auto fine = check_feed_support(next, *view, bucket.feed.keep); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.feed = {};
      }
      if (auto fine = allow_size_limit(next, *view, bucket.max_bytes); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.max_bytes = 0;
        bucket.eviction = Eviction::none;
      }
      if (auto fine = check_if(bucket.has_max_rate(), *view, wire::rate_limits_feature); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.max_requests_per_second = bucket.max_bytes_per_second = 0;
      }
      if (auto fine = check_if(!bucket.indexes.empty(), *view, feature_of_indexes(&bucket));
          !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.indexes.clear();
      }
      if (auto fine = fit_indexes(bucket.indexes, *view); !fine && !bucket.is_staging())
        return fine;
      return create_with_redis(next, std::move(bucket), *view);
    };
    propose_entry(create, std::move(then));
  };
  if (!order.bucket.is_linearizable() || order.bucket.is_staging()) {
    return propose({}, std::move(done));
  }
  auto ended = std::make_shared<Answered>(std::move(done));
  survey_.ask(members_.addresses(), false,
              [propose, ended](const FactsByAddress& facts) { propose(facts, std::move(*ended)); });
}

void Orders::carry_out(const topology::SetBucket& order, Answered done) {
  const auto change = [this, order](EpochContents& next) {
    const auto view = view_();
    const bool packs = order.settings.compression.value_or(Compression::none) != Compression::none;
    if (auto fine = check_if(packs, *view, wire::packing_feature); !fine) return fine;
    const auto keep = order.settings.feed_keep.value_or(std::chrono::seconds(0));
    if (auto fine = check_feed_support(next, *view, keep); !fine) return fine;
    const bool sites = std::max(order.settings.r_sites, order.settings.w_sites) != SiteQuorum::none;
    if (auto fine = check_if(sites, *view, wire::sites_feature); !fine) return fine;
    const std::uint64_t max_bytes = order.settings.max_bytes.value_or(0);
    if (auto fine = allow_size_limit(next, *view, max_bytes); !fine) return fine;
    const bool has_rate = order.settings.max_rate.sets_limit();
    if (auto fine = check_if(has_rate, *view, wire::rate_limits_feature); !fine) return fine;
    return set_with_redis(next, order, *view);
  };
  propose_entry(change, std::move(done));
}

void Orders::carry_out(const topology::CreateIndex& order, Answered done) {
  const auto create = [this, order](EpochContents& next) {
    const auto bucket = std::ranges::find(next.buckets, order.bucket, &Bucket::name);
    const auto feature = feature_of_indexes(bucket == next.buckets.end() ? nullptr : &*bucket);
    if (auto fine = check_may_use(*view_(), feature); !fine) return fine;
    std::vector<Index> indexes = {order.index};
    if (auto fine = fit_indexes(indexes, *view_()); !fine) return fine;
    return create_index(next, order.bucket, indexes.front());
  };
  propose_entry(create, std::move(done));
}

void Orders::carry_out(const topology::AdoptRedis& order, Answered done) {
  propose_entry([this, order](EpochContents& next) { return adopt_redis(next, order, *view_()); },
                std::move(done));
}

void Orders::carry_out(const topology::DeleteBucket& order, Answered done) {
  const auto remove = [this, order](EpochContents& next) -> Result<void> {
    if (auto fine = check_may_use(*view_(), wire::bucket_deletion_feature); !fine) return fine;
    return delete_bucket(next, order.name);
  };
  propose_entry(remove, std::move(done));
}

void Orders::carry_out(const topology::EmptyBucket& order, Answered done) {
  const auto empty = [this, order](EpochContents& next) -> Result<void> {
    if (auto fine = check_may_use(*view_(), wire::bucket_deletion_feature); !fine) return fine;
    if (const Bucket* bucket = epochs_.newest()->bucket(order.name)) {
      if (order.id && *order.id != bucket->id) {
        return fail(ErrorCode::refused,
                    "bucket " + order.name +
                        " has been emptied or replaced since its id was read. "
                        "To erase its present records, run the command again, or send the new id");
      }
      if (auto fine = check_not_for_other_clients(*bucket); !fine) return fine;
    }
    return empty_bucket(next, order.name);
  };
  queue_.propose(empty, [this, done = std::move(done)](Result<void> result) mutable {
    if (!result) return done(std::unexpected(std::move(result.error())));
    answer_after_push(std::move(done));
  });
}

void Orders::carry_out(const topology::Abort& order, Answered done) {
  const auto abort = [this, order](EpochContents& next) {
    auto aborted = change_entry(next, order);
    if (!aborted || next.autopilot.opener_of(order.change) == nullptr) return aborted;
    // Otherwise the autopilot would begin the same change again.
    next.autopilot.policy.is_dry_run = true;
    next.autopilot.record({.epoch = next.number.number,
                           .at = view_()->cluster_time(clock_.now(), clock_.wall_now()),
                           .kind = autopilot::ActionKind::stop,
                           .why = "an operator aborted change " + std::to_string(order.change) +
                                  ", so the autopilot only advises until `cluster-admin autopilot "
                                  "set --dry-run=off`"});
    return aborted;
  };
  propose_entry(abort, std::move(done));
}

void Orders::carry_out(const topology::SetAutopilot& order, Answered done) {
  const autopilot::Policy& now = epochs_.newest()->autopilot().policy;
  if (changed(now, order) == now) return answer_after({}, std::move(done));
  const auto set = [this, order](EpochContents& next) {
    next.autopilot.policy = changed(next.autopilot.policy, order);
    if (auto fine = autopilot::check_policy(next.autopilot.policy); !fine) return fine;
    return check_may_use(*view_(), wire::autopilot_feature);
  };
  propose_entry(set, std::move(done));
}

void Orders::carry_out(const topology::SetRates& order, Answered done) {
  const auto set = [this, order](EpochContents& next) {
    next.rates = {.stream_bytes = order.stream_bytes.value_or(next.rates.stream_bytes),
                  .repair_bytes = order.repair_bytes.value_or(next.rates.repair_bytes)};
    return check_if(next.rates != Rates(), *view_(), wire::moving_feature);
  };
  propose_entry(set, std::move(done));
}

void Orders::carry_out(const topology::StageBalance& order, Answered done) {
  if (order.resets) {
    const Epoch& epoch = *epochs_.newest();
    if (!is_tilted(epoch.members())) {
      return done(fail(ErrorCode::refused, "the ring is not balanced by load; nothing to reset"));
    }
    return answer_after_edit(staging_.add(epoch, epochs_.former(), plan::Balance{}),
                             std::move(done));
  }
  auto ended = std::make_shared<Answered>(std::move(done));
  survey_.ask(members_.addresses(), true, [this, ended](const FactsByAddress& answers) {
    auto balancing = stage_balance(answers);
    if (!balancing) return (*ended)(std::unexpected(std::move(balancing.error())));
    answer_after_edit({}, [ended, balancing = *std::move(balancing)](Result<Answer> answer) {
      if (answer) answer->balancing = balancing;
      (*ended)(std::move(answer));
    });
  });
}

Result<autopilot::Balancing> Orders::stage_balance(const FactsByAddress& answers) {
  const Epoch& epoch = *epochs_.newest();
  for (const Member& member : epoch.members()) {
    if (answer_from(answers, member.id) != nullptr) continue;
    return fail(ErrorCode::refused, "balancing needs the load of all members, but node " +
                                        to_hex(member.id) + " does not answer; start or remove it");
  }
  auto fine = check_members_know(epoch.members(), versions_in(answers), wire::autopilot_feature);
  if (!fine) return std::unexpected(std::move(fine.error()));
  // This finds a change under way, or another staged change, before anything is measured.
  std::vector<plan::StagedChange> others = staging_.staged();
  const auto earlier = std::erase_if(
      others, [](const auto& change) { return std::holds_alternative<plan::Balance>(change); });
  fine = plan::stage(epoch, epochs_.former(), others, plan::Balance{});
  if (!fine) return std::unexpected(std::move(fine.error()));
  if (earlier != 0) staging_.clear();
  auto out = autopilot::balance(epoch, planner_.facts_in(answers),
                                requests_in(answers, epoch.partitions()), {});
  if (!out.change.moves.empty()) fine = staging_.add(epoch, epochs_.former(), out.change);
  if (!fine) return std::unexpected(std::move(fine.error()));
  return out;
}

template <class Entry>
void Orders::carry_out(const Entry& order, Answered done) {
  propose_entry([order](EpochContents& next) { return change_entry(next, order); },
                std::move(done));
}

void Orders::propose_entry(EpochQueue::MakeEntry make, Answered done) {
  queue_.propose(std::move(make), [this, done = std::move(done)](Result<void> result) mutable {
    answer_after(std::move(result), std::move(done));
  });
}

void Orders::carry_out(const topology::Commit& order, Answered done) {
  auto ended = std::make_shared<Answered>(std::move(done));
  survey_.ask(planner_.nodes(), true, [this, order, ended](const FactsByAddress& facts) {
    queue_.when_free([this, order, ended, facts] {
      auto next = planner_.commit(order, facts);
      if (!next) return (*ended)(std::unexpected(std::move(next.error())));
      const auto& changes = (*next)->contents().changes;
      std::optional<std::uint64_t> begun = (*next)->number().number;
      if (changes.empty() || changes.back().id != *begun) begun.reset();
      decisions_.propose(*std::move(next),
                         [this, order, ended, begun, base = epochs_.newest()](Result<void> result) {
                           if (!result && result.error().code == ErrorCode::refused &&
                               differs_only_by_flushes(*base, *epochs_.newest())) {
                             return carry_out(order, std::move(*ended));
                           }
                           answer_after(std::move(result), [ended, begun](Result<Answer> answer) {
                             if (answer) answer->begun = begun;
                             (*ended)(std::move(answer));
                           });
                         });
    });
  });
}

/// Answers when an edit of the staged changes is durable.
void Orders::answer_after_edit(Result<void> edited, Answered done) {
  if (!edited) return answer_after(std::move(edited), std::move(done));
  staging_.when_stored([this, then = std::move(done)](Result<void> stored) mutable {
    answer_after(std::move(stored), std::move(then));
  });
}

void Orders::answer_after(Result<void> result, Answered done) {
  if (!result) return done(std::unexpected(std::move(result.error())));
  carry_out(topology::Look{}, std::move(done));
}

/// Hands the newest epoch to the members, and answers when they use it or their time is up.
void Orders::answer_after_push(Answered done) {
  struct Push {
    Answered done;
    std::size_t awaited = 0;
    std::vector<NodeId> unconfirmed = {};
  };
  const std::vector<NodeId> nodes = pushes_.reachable();
  if (nodes.empty()) return answer_after({}, std::move(done));
  const auto push = std::make_shared<Push>(Push{.done = std::move(done), .awaited = nodes.size()});
  for (const Member& member : epochs_.newest()->members()) {
    if (!member.is_witness) push->unconfirmed.push_back(member.id);
  }
  pushes_.push(nodes, [this, push](NodeId node, bool uses_it) {
    if (uses_it) std::erase(push->unconfirmed, node);
    if (--push->awaited != 0) return;
    answer_after({}, [push](Result<Answer> answer) {
      if (answer) answer->unconfirmed = push->unconfirmed;
      push->done(std::move(answer));
    });
  });
}

void Orders::carry_out(const topology::Look& /*order*/, Answered done) {
  const auto look = [this](const FactsByAddress& facts) {
    Answer out{.epoch = epochs_.newest(),
               .staged = staging_.staged(),
               .plan = std::nullopt,
               .report = {},
               .why_no_plan = {},
               .changes = changes_.progress(),
               .begun = std::nullopt,
               .dropped = staging_.dropped()};
    planner_.describe(facts, out);
    return out;
  };
  if (!planner_.current_plan()) return done(look({}));
  auto ended = std::make_shared<Answered>(std::move(done));
  survey_.ask(planner_.nodes(), true,
              [look, ended](const FactsByAddress& facts) { (*ended)(look(facts)); });
}

}  // namespace coterie
