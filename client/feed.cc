#include "client/feed.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/env/posix/system.h"
#include "base/wire/feed_limits.h"
#include "client/core/core.h"
#include "client/core/core_access.h"
#include "client/feed/reader.h"
#include "client/feed/reader_names.h"

namespace coterie::client {
namespace {

/// The cursor of a named reader is a record in the bucket of all cursors.
Key key_of_cursor(const FeedOptions& options) {
  return {.bucket = std::string(cursor_bucket_name),
          .partition_key = options.bucket,
          .sort_key = feed::name_of_part(options.name, options.part, options.parts)};
}

std::unexpected<Error> about_cursors(Client& client, const FeedOptions& options, Error error) {
  if (error.code == ErrorCode::forbidden) {
    // A cursor also needs the right to read its feed. Without that, a grant for cursors is no help.
    const auto page = client.scan({.bucket = options.bucket}, {}, {.page_records = 1});
    if (!page && page.error().code == ErrorCode::forbidden) return std::unexpected(page.error());
    error.reason = ErrorReason::cursors_forbidden;
  }
  error.message = "named readers keep their cursors in the bucket " +
                  std::string(cursor_bucket_name) + ": " + error.message;
  return std::unexpected(std::move(error));
}

}  // namespace

struct FeedReader::State {
  Client& client;
  FeedOptions options;
  std::unique_ptr<feed::Reader> reader = nullptr;
  std::pair<PartitionId, PartitionId> partitions = {};
  std::uint64_t revision = 0;  // of the stored cursor
  Bytes stored = {};
  std::vector<Bytes> in_doubt = {};  // cursors that may have been stored since

  ~State() {
    (void)CoreAccess::wait(client, [this](ClientCore& /*core*/, Callback<bool> done) {
      reader.reset();
      done(true);
    });
  }

  Result<void> load_cursor() {
    const auto read = client.get(key_of_cursor(options));
    if (!read) {
      // Without any feed there is no such bucket. The reader then names the real cause.
      if (read.error().code == ErrorCode::unknown_bucket) return {};
      return about_cursors(client, options, read.error());
    }
    revision = read->revision;
    stored = read->one_value_or("").value_or("");
    if (options.cursor.empty()) options.cursor = stored;
    return {};
  }
};

FeedReader::FeedReader(std::unique_ptr<State> state) : state_(std::move(state)) {}
FeedReader::FeedReader(FeedReader&& other) noexcept = default;
FeedReader& FeedReader::operator=(FeedReader&& other) noexcept = default;
FeedReader::~FeedReader() = default;

Result<FeedReader> FeedReader::open(Client& client, FeedOptions options) {
  if (auto fine = feed::check_reader_name(options.name); !fine)
    return std::unexpected(fine.error());
  std::unique_ptr<State> state(new State{.client = client, .options = std::move(options)});
  if (!state->options.name.empty()) {
    if (auto loaded = state->load_cursor(); !loaded) return std::unexpected(loaded.error());
  }
  const auto opened = CoreAccess::wait(client, [&state](ClientCore& core, Callback<bool> done) {
    state->reader = std::make_unique<feed::Reader>(feed::cluster_of(core), state->options,
                                                   Random(random_bits()));
    state->reader->open([&state, done = std::move(done)](Result<bool> result) mutable {
      state->partitions = state->reader->partitions();
      done(std::move(result));
    });
  });
  if (!opened) return std::unexpected(opened.error());
  return FeedReader(std::move(state));
}

Result<FeedPage> FeedReader::next(std::chrono::milliseconds at_most) {
  Result<FeedPage> page;
  const auto waited = CoreAccess::wait(state_->client, [&](ClientCore&, Callback<bool> done) {
    state_->reader->next(at_most, [&page, done = std::move(done)](Result<FeedPage> got) mutable {
      page = std::move(got);
      done(true);
    });
  });
  if (!waited) return std::unexpected(waited.error());
  return page;
}

Result<void> FeedReader::commit(const Bytes& cursor) {
  State& state = *state_;
  if (state.options.name.empty()) {
    return fail(ErrorCode::invalid_argument, "only a reader with a name can commit its cursor");
  }
  if (cursor == state.stored && state.in_doubt.empty()) return {};
  const Key key = key_of_cursor(state.options);
  const bool repeats = state.in_doubt.size() >= limits::feed_cursors_in_doubt;
  const Bytes sent = repeats ? state.in_doubt.back() : cursor;
  const auto step = Change::put(key.sort_key, sent).when(Condition::revision(state.revision));
  const auto applied = state.client.apply({key.bucket, key.partition_key, {step}});
  if (!applied) {
    Error error = applied.error();
    if (in_doubt(error)) {
      if (!repeats) state.in_doubt.push_back(sent);
      error.message = "too few nodes have confirmed the cursor";
    }
    return about_cursors(state.client, state.options, std::move(error));
  }
  const Found& found = applied->records.front();
  if (!applied->is_applied && std::ranges::count(state.in_doubt, found.value) == 0) {
    return fail(ErrorCode::condition_failed,
                "another reader has the name " + key.sort_key +
                    ", or the name was forgotten; readers that share a bucket need parts");
  }
  state.revision = found.revision;
  state.in_doubt.clear();
  state.stored = applied->is_applied ? sent : found.value;
  return commit(cursor);
}

Result<void> FeedReader::forget(Client& client, const FeedOptions& options) {
  const auto without_part = [](const std::string& name) { return name.substr(0, name.find('/')); };
  const auto is_meant = [&](const std::string& name) {
    return name == options.name || name + "/1of1" == options.name ||
           without_part(name) == options.name;
  };
  const Range range{.bucket = std::string(cursor_bucket_name),
                    .partition_key = options.bucket,
                    .sort_key_from = without_part(options.name),
                    .sort_key_to = without_part(options.name) + '0'};  // '0' follows '/'
  Result<void> out =
      fail(ErrorCode::not_found, "the bucket " + options.bucket + " has no reader " + options.name);
  for (ScanPage page; !page.is_last;) {
    auto read = client.scan(range, page.next);
    if (!read && read.error().code == ErrorCode::unknown_bucket) break;
    if (!read) return about_cursors(client, options, read.error());
    page = *std::move(read);
    for (const ScanRecord& record : page.records) {
      if (!is_meant(record.sort_key)) continue;
      const auto gone =
          client.apply({range.bucket, options.bucket, {Change::remove(record.sort_key)}});
      if (!gone) return about_cursors(client, options, gone.error());
      out = {};
    }
  }
  return out;
}

std::pair<PartitionId, PartitionId> FeedReader::partitions() const {
  return state_->partitions;
}

}  // namespace coterie::client
