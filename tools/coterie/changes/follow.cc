#include "tools/coterie/changes/follow.h"

#include <csignal>
#include <cstdio>

#include "client/feed.h"
#include "client/results.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/system_calls.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Moves the pages of one reader to one target.
class Follower {
 public:
  Follower(const Arguments& arguments, Target& target, const Interruption& interruption)
      : arguments_(arguments), choice_(arguments.feed), target_(target), stop_(interruption) {}

  Result<void> open(client::Client& client) {
    client::FeedOptions options{.bucket = arguments_.bucket,
                                .from_now = choice_.from_now,
                                .part = choice_.part,
                                .parts = choice_.parts,
                                .name = choice_.reader};
    if (target_.cursor_file) options.cursor = target_.cursor_file->cursor();
    if (target_.own_cursor) options.cursor = *target_.own_cursor;
    const auto open_as = [&](std::optional<client::FeedReader>& out) -> Result<void> {
      auto opened = client::FeedReader::open(client, options);
      if (!opened) return std::unexpected(opened.error());
      out = *std::move(opened);
      return {};
    };
    // A new mirror needs all records, so it must not begin at the cursor that the name has.
    if (target_.own_cursor && options.cursor.empty() && !options.name.empty()) {
      if (auto opened = open_as(publisher_); !opened) return opened;
      options.name.clear();
    }
    return open_as(reader_);
  }

  Result<void> run() {
    Result<void> outcome;
    for (bool is_done = false; !is_done && outcome && stop_.signal() == 0;) {
      auto page = reader_->next(limits::changes_page_wait);
      if (!page) {
        outcome = std::unexpected(page.error());
        break;
      }
      if (auto taken = take(*page); !taken) return taken;
      is_done = page->is_caught_up && !choice_.follows;
      if (!page->trouble) {
        reading_.end();
      } else if (!is_done && stop_.signal() == 0) {
        outcome = reading_.failed(page->trouble->message);
      }
    }
    // The sink has all pages so far, also if the cluster has failed.
    if (auto saved = save(); !saved) return saved;
    if (outcome) return publishing_.insist([this] { return publish(); });
    (void)publish();
    return outcome;
  }

 private:
  Result<void> take(client::FeedPage& page) {
    for (const auto& event : page.events) {
      if (event.kind != client::FeedEvent::Kind::gap) continue;
      std::fprintf(stderr, "coterie: the feed has a gap, so all records are read again: %s\n",
                   event.cause.c_str());
    }
    if (auto written = target_.sink->write(page, reader_->partitions()); !written) return written;
    cursor_ = std::move(page.cursor);
    has_news_ = has_news_ || !page.events.empty();
    if (std::exchange(pass_, page.pass) != page.pass) {
      // Save the cursor before the sink gets records. Without a cursor, a run after a crash would
      // read only the present records, and miss those that were deleted in between.
      if (auto saved = save(); !saved) return saved;
      saved_at_ = SystemClock().now();
      return publishing_.insist([this] { return publish(); });
    }
    const auto pause = has_news_ ? limits::changes_save_pause : limits::changes_idle_save_pause;
    if (SystemClock().now() < saved_at_ + pause || !target_.sink->wants_flush()) return {};
    if (auto saved = save(); !saved) return saved;
    auto published = publish();
    saved_at_ = SystemClock().now();
    if (published) {
      publishing_.end();
    } else if (client::may_retry(published.error())) {
      (void)publishing_.failed(published.error().message);  // the reading goes on meanwhile
      return {};
    }
    return published;
  }

  Result<void> save() {
    if (cursor_.empty()) return {};
    if (auto flushed = target_.sink->flush(); !flushed) return flushed;
    has_news_ = false;
    if (!target_.cursor_file) return {};
    return saving_.outlast([this] { return as_passing(target_.cursor_file->save(cursor_)); });
  }

  Result<void> publish() {
    if (choice_.reader.empty() || cursor_.empty()) return {};
    return (publisher_ ? *publisher_ : *reader_).commit(cursor_);
  }

  const Arguments& arguments_;
  const FeedChoice& choice_;
  Target& target_;
  const Interruption& stop_;
  std::optional<client::FeedReader> reader_;
  std::optional<client::FeedReader> publisher_;  // only stores the cursor, if reader_ has no name
  Bytes cursor_;                                 // behind the last page that the sink has got
  bool has_news_ = false;                        // true if events came since the last save
  std::optional<std::uint64_t> pass_;
  Instant saved_at_;
  Outage reading_{"the cluster", patience_of(choice_, stop_)};
  Outage saving_{"the cursor's file", patience_of(choice_, stop_)};
  Outage publishing_{"the bucket of cursors", patience_of(choice_, stop_)};
};

}  // namespace

Result<void> follow_feed(const Arguments& arguments, client::Client& client, Target& target,
                         const Interruption& interruption) {
  Follower follower(arguments, target, interruption);
  Outage outage("the cluster", patience_of(arguments.feed, interruption));
  auto outcome = outage.insist([&] { return follower.open(client); });
  outcome = outcome ? follower.run() : failed_start(outcome.error(), interruption);
  if (!outcome) return std::unexpected(with_advice(outcome.error(), arguments, target));
  return {};
}

Result<void> failed_start(const Error& error, const Interruption& interruption) {
  if (interruption.signal() != 0 && error.code == ErrorCode::unavailable) return {};
  return std::unexpected(error);
}

Error with_advice(Error error, const Arguments& arguments, const Target& target) {
  if (error.reason == ErrorReason::damaged_cursor) {
    error.message +=
        "; nothing was read. To begin again with all present records, " + target.how_to_reset;
  }
  if (error.reason == ErrorReason::cursors_forbidden) {
    const std::string& user = arguments.access.account.user;
    error.message += ". An administrator can allow it: cluster-admin user grant " +
                     (user.empty() ? "USER" : user) + " write --bucket coterie.feeds --prefix " +
                     arguments.bucket;
  }
  return error;
}

Exit end_feed_command(const Arguments& arguments, const Result<void>& outcome,
                      const Interruption& interruption) {
  if (!outcome && outcome.error().code == ErrorCode::closed && is_reader_gone()) {
    Interruption::end_by(SIGPIPE);
  }
  if (!outcome) {
    // On a full disk, the error's JSON line could become an unfinished line among the events.
    // A full pipe would block it.
    Arguments shown = arguments;
    shown.json = shown.json && outcome.error().reason != ErrorReason::output_failed;
    return complain(shown, outcome.error());
  }
  if (interruption.signal() != 0 && !arguments.feed.follows) {
    Interruption::end_by(interruption.signal());
  }
  return Exit::success;
}

}  // namespace coterie::tool
