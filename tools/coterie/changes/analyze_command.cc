// The command `analyze`: it runs a query over a mirror, and prints or stores the rows.

#include <strings.h>

#include "tools/coterie/changes/follow.h"
#include "tools/coterie/changes/mirror.h"
#include "tools/coterie/changes/query.h"
#include "tools/coterie/changes/result_writer.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Fills a mirror. With --every, it also runs the query whenever that is due and the mirror is
/// complete.
class Analysis final : public Sink {
 public:
  Analysis(const Arguments& arguments, std::unique_ptr<Mirror> mirror, const std::string& table,
           const Interruption& interruption)
      : arguments_(arguments),
        interruption_(interruption),
        mirror_(std::move(mirror)),
        query_(mirror_->database(), interruption, table) {}

  /// Checks the query, and then the bucket of the results.
  Result<void> prepare(client::Client& client) {
    const FeedChoice& choice = arguments_.feed;
    if (auto good = query_.prepare(choice.query); !good || choice.into.empty()) return good;
    results_.emplace(
        client, mirror_->database(),
        ResultWriter::Place{choice.into,
                            choice.result_key.empty() ? arguments_.bucket : choice.result_key,
                            std::chrono::milliseconds(choice.keep_ms)},
        query_.columns());
    auto loaded = outage_.insist([this] { return results_->load(); });
    if (!loaded && loaded.error().code == ErrorCode::unknown_bucket) {
      loaded.error().message += "\nTo create it, run: cluster-admin bucket create " + choice.into;
    }
    return loaded;
  }

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    if (auto written = mirror_->write(page, own); !written) return written;
    const std::chrono::milliseconds every(arguments_.feed.every_ms);
    const auto began = SystemClock().now();
    if (every.count() == 0 || !page.is_caught_up || began < due_) return {};
    auto outcome = run_query();
    // After a slow query, the reader gets at least as much time as the query has taken.
    const auto ended = SystemClock().now();
    due_ = std::max(due_ + every > began ? due_ + every : began + every, ended + (ended - began));
    const bool is_first = !std::exchange(has_run_, true);
    if (outcome) {
      outage_.end();
    } else if (may_go_on(outcome.error(), is_first)) {
      (void)outage_.failed(outcome.error().message);  // the caller notices Ctrl-C by itself
      return {};
    }
    return outcome;
  }
  bool wants_flush() const override { return true; }
  Result<void> flush() override { return mirror_->flush(); }

  /// Only the writing of the result is repeated, so a slow query does not use up --retry-for.
  Result<void> run_once() { return run_query(true); }

 private:
  Result<void> run_query(bool insists = false) {
    if (auto pruned = mirror_->prune(); !pruned) return pruned;
    auto rows = query_.run();
    if (interruption_.signal() != 0) return {};
    if (!rows) return std::unexpected(rows.error());
    const auto write = [&] { return results_->write(*rows, mirror_->dropped_until_ms()); };
    if (results_) return insists ? outage_.insist(write) : write();
    if (*rows == printed_) return print_now({}, outage_.patience());
    std::string text;
    if (arguments_.json) {
      for (const SqlRow& row : *rows) text.append(row_as_json(query_.columns(), row)).append("\n");
    } else {
      text = (printed_ ? "\n" : "") + rows_as_table(query_.columns(), *rows);
    }
    auto shown = print_now(text, outage_.patience());
    if (shown) printed_ = *std::move(rows);
    return shown;
  }

  /// If a query has worked before, new records have caused its error, and later ones may end it.
  static bool may_go_on(const Error& error, bool is_first_run) {
    return error.code == ErrorCode::unavailable || error.retry_after_ms != 0 ||
           error.code == ErrorCode::too_large ||
           (error.code == ErrorCode::invalid_argument && !is_first_run);
  }

  const Arguments& arguments_;
  const Interruption& interruption_;
  std::unique_ptr<Mirror> mirror_;
  Query query_;
  std::optional<ResultWriter> results_;
  std::optional<SqlRows> printed_;
  Instant due_;
  bool has_run_ = false;
  Outage outage_{"a new result", patience_of(arguments_.feed, interruption_)};
};

Result<void> analyze(const Arguments& arguments, client::Client& client,
                     const Interruption& interruption) {
  const FeedChoice& choice = arguments.feed;
  if (choice.into == arguments.bucket) {
    return fail(ErrorCode::invalid_argument,
                "--into must name another bucket than --bucket, or the query would read its own "
                "results");
  }
  const bool is_reserved = ::strncasecmp(arguments.bucket.c_str(), "sqlite_", 7) == 0 ||
                           ::strcasecmp(arguments.bucket.c_str(), "coterie_cursors") == 0;
  const std::string table = is_reserved ? "records" : arguments.bucket;
  auto mirror = Mirror::open({choice.state_file, table, arguments.bucket, "analyze"}, choice,
                             patience_of(choice, interruption));
  if (!mirror) return failed_start(mirror.error(), interruption);
  Target target{.own_cursor = (*mirror)->cursor(), .how_to_reset = (*mirror)->how_to_reset()};
  auto owned = std::make_unique<Analysis>(arguments, *std::move(mirror), table, interruption);
  Analysis& analysis = *owned;
  target.sink = std::move(owned);

  Result<void> done = analysis.prepare(client);
  if (!done) return failed_start(done.error(), interruption);
  done = follow_feed(arguments, client, target, interruption);
  if (!done || choice.follows || interruption.signal() != 0) return done;
  return analysis.run_once();
}

}  // namespace

Exit run_analyze(const Arguments& arguments, client::Client& client,
                 const Interruption& interruption) {
  return end_feed_command(arguments, analyze(arguments, client, interruption), interruption);
}

}  // namespace coterie::tool
