#include "node/control/orders/orders.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "node/control/orders/deletion_support.h"
#include "node/control/orders/linearizable_support.h"
#include "node/control/orders/redis_support.h"
#include "ring/bucket_entries.h"
#include "ring/bucket_kinds.h"
#include "ring/feeds.h"
#include "ring/file_store.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"

namespace coterie {

using topology::Answer;

namespace {

/// Returns the change with this id, if it can still be aborted or paused. Otherwise the error says
/// why not.
Result<Change*> open_change(EpochContents& next, std::uint64_t id) {
  const auto found = std::ranges::find(next.changes, id, &Change::id);
  const auto which = "change " + std::to_string(id);
  if (found == next.changes.end()) {
    return fail(ErrorCode::not_found, "no " + which + " is under way");
  }
  if (found->stage == Stage::cut_over) {
    return fail(ErrorCode::refused,
                which +
                    " cannot be aborted any more, because the new owners already answer reads; it "
                    "ends by itself, and you can change the ring back afterwards");
  }
  if (found->stage == Stage::aborting) {
    return fail(ErrorCode::refused, which + " is already being aborted and ends by itself");
  }
  return &*found;
}

Result<void> change_entry(EpochContents& next, const topology::Abort& order) {
  if (const auto change = open_change(next, order.change); !change) {
    return std::unexpected(change.error());
  }
  return transition::take_step(next, order.change, transition::Step::abort);
}

Result<void> change_entry(EpochContents& next, const topology::Pause& order) {
  const auto change = open_change(next, order.change);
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

Result<void> check_files_support(const EpochContents& epoch, const Membership& members) {
  return check_support(epoch, members, wire::files_feature,
                       "the cluster can hold files only when all members know the S3 protocol");
}

Result<void> check_compression_support(const EpochContents& epoch, const Membership& members,
                                       Compression wanted) {
  if (wanted == Compression::none || has_compression(epoch.buckets)) return {};
  return check_support(epoch, members, wire::packing_feature,
                       "a bucket can be compressed only when all members know compression");
}

Result<void> check_feed_support(const EpochContents& epoch, const Membership& members,
                                std::chrono::seconds keep) {
  if (keep.count() == 0 || has_feeds(epoch.buckets)) return {};
  EpochContents trial = epoch;
  if (auto fine = add_cursor_bucket(trial); !fine) return fine;
  return check_support(epoch, members, wire::feeds_feature,
                       "a bucket can get a feed only when all members know feeds");
}

Result<void> check_sites_support(const EpochContents& epoch, const Membership& members,
                                 SiteQuorum wanted) {
  if (wanted == SiteQuorum::none || uses_sites(epoch)) return {};
  return check_support(epoch, members, wire::sites_feature,
                       "a bucket can get `local` or `each` only when all members know sites");
}

}  // namespace

Orders::Orders(const Seams& seams, Options options)
    : log_(seams.log),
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
                     .queue = queue_},
                    std::move(options.cluster_name)),
      forced_lineage_({.log = seams.log,
                       .members = seams.members,
                       .survey = seams.survey,
                       .adopt = seams.adopt}) {}

void Orders::on_epoch() {
  const auto dropped = staging_.dropped().size();
  if (auto kept = staging_.settle(*epochs_.newest(), epochs_.former()); !kept) {
    log_.error("changes", "the list of staged changes cannot be stored: " + kept.error().message);
  }
  for (auto i = dropped; i < staging_.dropped().size(); ++i) {
    log_.warn("changes", "a staged change was dropped: " + staging_.dropped()[i]);
  }
}

void Orders::look_at_versions() {
  const auto is_due = [this](const EpochContents& epoch) {
    const auto is_used = [](const Bucket& each) {
      return each.is_linearizable() && !each.is_system();
    };
    return !epoch.has_transactions && std::ranges::any_of(epoch.buckets, is_used) &&
           check_support(epoch, members_, wire::transactions_feature, "");
  };
  if (is_allowing_transactions_ || !is_due(epochs_.newest()->contents())) return;
  // The second epoch of a cluster that serves Redis usually allows them; see adopt_redis().
  constexpr unsigned looks_for_second_epoch = 5;
  const auto serves_redis = [](const PeerView& peer) { return peer.meta.redis.port != 0; };
  if (epochs_.newest()->number().number == 1 && std::ranges::any_of(view_()->peers, serves_redis) &&
      ++looks_in_first_epoch_ < looks_for_second_epoch) {
    return;
  }
  const auto alive = members_.alive();
  const auto is_before = [this](NodeId node) {
    return node < members_.self() && epochs_.newest()->member(node) != nullptr;
  };
  if (std::ranges::any_of(alive, is_before)) return;
  is_allowing_transactions_ = true;
  const auto allow = [is_due](EpochContents& next) -> Result<void> {
    if (!is_due(next)) return fail(ErrorCode::refused, "the epoch has changed");
    next.has_transactions = true;
    return {};
  };
  queue_.propose(allow, [this](const Result<void>& decided) {
    is_allowing_transactions_ = false;
    if (decided) log_.info("changes", "all members know transactions, so they are allowed now");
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
    answer_after(std::move(result), std::move(done));
  });
}

void Orders::carry_out(const topology::Unstage& order, Answered done) {
  answer_after(staging_.remove(order.node), std::move(done));
}

void Orders::carry_out(const topology::Clear& /*order*/, Answered done) {
  answer_after(staging_.clear(), std::move(done));
}

void Orders::carry_out(const topology::ForceLineage& order, Answered done) {
  forced_lineage_.begin(order, [this, done = std::move(done)](Result<void> result) mutable {
    answer_after(std::move(result), std::move(done));
  });
}

void Orders::carry_out(const topology::CreateFileStore& /*order*/, Answered done) {
  const auto create = [this](EpochContents& next) {
    if (auto fine = check_files_support(next, members_); !fine) return fine;
    return create_file_store(next);
  };
  propose_entry(create, std::move(done));
}

void Orders::carry_out(const topology::FinishRestore& order, Answered done) {
  const auto finish = [this, order](EpochContents& next) {
    if (std::ranges::count(order.names, file_index_name) != 0) {
      if (auto fine = check_files_support(next, members_); !fine) return fine;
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
    const auto create = [this, order, facts](EpochContents& next) -> Result<void> {
      if (order.bucket.is_staging()) {
        if (auto fine = check_deletion_support(next, members_); !fine) return fine;
      } else if (order.bucket.is_system()) {
        auto fine =
            check_members_know(next.members, facts, wire::accounts_feature,
                               "the first user can be created only when all members know accounts");
        if (!fine) return fine;
      } else if (order.bucket.is_linearizable()) {
        if (auto fine = check_members_know(next.members, facts); !fine) return fine;
        if (check_members_know(next.members, facts, wire::transactions_feature, "")) {
          next.has_transactions = true;
        }
      }
      Bucket bucket = order.bucket;
      if (auto fine = check_sites_support(next, members_, bucket.w_sites); !fine) return fine;
      if (auto fine = check_compression_support(next, members_, bucket.compression); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.compression = Compression::none;  // a restore goes on, and its tool warns
      }
      if (auto fine = check_feed_support(next, members_, bucket.feed.keep); !fine) {
        if (!bucket.is_staging()) return fine;
        bucket.feed = {};
      }
      return create_with_redis(next, std::move(bucket), members_, *view_());
    };
    queue_.propose(create, [this, then = std::move(then)](Result<void> result) mutable {
      answer_after(std::move(result), std::move(then));
    });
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
    const auto wanted = order.settings.compression.value_or(Compression::none);
    if (auto fine = check_compression_support(next, members_, wanted); !fine) return fine;
    const auto keep = order.settings.feed_keep.value_or(std::chrono::seconds(0));
    if (auto fine = check_feed_support(next, members_, keep); !fine) return fine;
    const auto sites = std::max(order.settings.r_sites, order.settings.w_sites);
    if (auto fine = check_sites_support(next, members_, sites); !fine) return fine;
    return set_with_redis(next, order, members_, *view_());
  };
  propose_entry(change, std::move(done));
}

void Orders::carry_out(const topology::AdoptRedis& order, Answered done) {
  propose_entry([this, order](EpochContents& next) { return adopt_redis(next, order, members_); },
                std::move(done));
}

void Orders::carry_out(const topology::DeleteBucket& order, Answered done) {
  const auto remove = [this, order](EpochContents& next) -> Result<void> {
    if (auto fine = check_deletion_support(next, members_); !fine) return fine;
    return delete_bucket(next, order.name);
  };
  queue_.propose(remove, [this, done = std::move(done)](Result<void> result) mutable {
    answer_after(std::move(result), std::move(done));
  });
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
      decisions_.propose(*std::move(next), [this, ended, begun](Result<void> result) {
        answer_after(std::move(result), [ended, begun](Result<Answer> answer) {
          if (answer) answer->begun = begun;
          (*ended)(std::move(answer));
        });
      });
    });
  });
}

void Orders::answer_after(Result<void> result, Answered done) {
  if (!result) return done(std::unexpected(std::move(result.error())));
  carry_out(topology::Look{}, std::move(done));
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
