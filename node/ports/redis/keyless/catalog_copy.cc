#include "node/ports/redis/keyless/catalog_copy.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "base/wire/stretched.h"
#include "node/ports/redis/formats/notices.h"
#include "node/ports/redis/lua/catalog.h"
#include "node/ports/redis/lua/script.h"
#include "node/service/local_client_limits.h"
#include "redis_formats/error_words.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {

constexpr auto catalog_look = std::chrono::milliseconds(20);
/// After the owners have failed to answer, reads of the catalog fail at once for this long.
constexpr auto outage_time = std::chrono::milliseconds(500);

bool calls_function(Words words) {
  return is_word(words[0], "fcall") || is_word(words[0], "fcall_ro");
}

/// Lets the first `count` commands go on. Their sessions continue in a later event.
void release(std::vector<Done>& waiting, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) waiting[i]({});
  waiting.erase(waiting.begin(), waiting.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace

std::vector<BucketId> catalog_candidates(const Context& context) {
  const std::vector<std::string> databases = context.database_names();
  std::vector<BucketId> out;
  for (const bool wants_databases : {true, false}) {
    for (const Bucket& bucket : context.view().epoch->buckets()) {
      if (!bucket.is_linearizable() || bucket.is_staging()) continue;
      const bool is_database = std::ranges::count(databases, bucket.name) > 0;
      if (is_database != wants_databases) continue;
      if (is_database || bucket.has_database_settings()) out.push_back(bucket.id);
    }
  }
  std::ranges::reverse(out);
  return out;
}

CatalogCopy::CatalogCopy(Context& context, std::shared_ptr<service::LocalClient> requests,
                         std::shared_ptr<Broadcasts> broadcasts, CpuClock cpu_clock)
    : context_(context),
      requests_(std::move(requests)),
      broadcasts_(std::move(broadcasts)),
      cpu_clock_(cpu_clock),
      alarm_(context.clock, context.timers, [this] {
        has_waited_ = true;
        release(impatient_, impatient_.size());
      }) {
  broadcasts_->listen(
      [this](const Broadcasts::Message& message, Broadcasts::Counts&) { hear(message); });
}

void CatalogCopy::ask(const Request& request, Then then) {
  // Otherwise each command of a pipeline would wait for the missing owners in its turn.
  if (request.only_reads && outage_ && context_.clock.now() < outage_->first + outage_time) {
    return then(std::unexpected(outage_->second));
  }
  send(encode(request), context_.clock.now() + stretched(limits::local_retry_time),
       std::move(then));
}

void CatalogCopy::send(Bytes arguments, Instant due, Then then) {
  const std::size_t databases = context_.database_names().size();
  for (std::size_t number = 0; number < databases; ++number) {
    if (context_.is_loading(number)) {
      if (context_.clock.now() >= due) {
        return then(fail(ErrorCode::unavailable, "the databases of this node are still loading"));
      }
      context_.timers.start(catalog_look, lifeline_.guard([this, due, kept = std::move(arguments),
                                                           later = std::move(then)]() mutable {
        send(std::move(kept), due, std::move(later));
      }));
      return;
    }
    const auto database = context_.database(number);
    if (!database || !database->is_linearizable) continue;
    return locate(database->bucket, std::move(arguments), std::move(then));
  }
  then(fail(ErrorCode::unsupported_version,
            "this command " + Bytes(error_words::no_catalog) + " (setting redis.databases)"));
}

void CatalogCopy::locate(BucketId first_database, Bytes arguments, Then then) {
  const EpochNumber epoch = context_.view().epoch->number();
  // Before it creates a catalog, a shard makes sure that there is still none.
  if (place_ && place_->epoch == epoch && (place_->bucket || only_reads(arguments))) {
    return send_to(place_->bucket.value_or(first_database), std::move(arguments), std::move(then));
  }
  std::vector<BucketId> candidates = catalog_candidates(context_);
  if (candidates.size() == 1) candidates.clear();
  look_further({.epoch = epoch,
                .left = std::move(candidates),
                .first_database = first_database,
                .arguments = std::move(arguments),
                .then = std::move(then)});
}

void CatalogCopy::look_further(Search search) {
  if (search.left.empty()) {
    place_ = Place{.epoch = search.epoch};
    return send_to(search.first_database, std::move(search.arguments), std::move(search.then));
  }
  const BucketId bucket = search.left.back();
  search.left.pop_back();
  send_to(bucket, encode(Request{.only_reads = true, .commands = {{"exists"}}}),
          [this, bucket, rest = std::move(search)](const Result<BytesView>& found) mutable {
            if (!found) return rest.then(found);
            if (found->empty()) return look_further(std::move(rest));
            place_ = Place{.epoch = rest.epoch, .bucket = bucket};
            send_to(bucket, std::move(rest.arguments), std::move(rest.then));
          });
}

void CatalogCopy::send_to(BucketId bucket, Bytes arguments, Then then) {
  const bool is_query = only_reads(arguments);
  requests_->apply({.bucket = bucket,
                    .partition_key = Bytes(catalog_partition_key),
                    .function = catalog_function_name,
                    .arguments = std::move(arguments),
                    .only_reads = is_query},
                   [this, tell = std::move(then)](const Result<wire::ApplyReply>& reply) mutable {
                     on_answer(reply, tell);
                   });
}

void CatalogCopy::on_answer(const Result<wire::ApplyReply>& reply, Then& then) {
  outage_.reset();
  if (reply) return then(reply->result);
  if (retryable(reply.error().code) && reply.error().code != ErrorCode::read_only) {
    outage_.emplace(context_.clock.now(), reply.error());
  }
  then(std::unexpected(reply.error()));
}

bool CatalogCopy::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name == "config" && words.size() == 4 && is_word(words[1], "set") &&
      is_word(words[2], "notify-keyspace-events")) {
    set_events(words[3], done);
    return true;
  }
  if (command.name != "function") return false;
  const bool is_query = !changes_functions(words);
  ask({.version = caller.version,
       .only_reads = is_query,
       .commands = {{words.begin(), words.end()}}},
      [this, is_query, answer = std::move(done)](const Result<BytesView>& reply) mutable {
        Bytes text = reply ? Bytes(*reply) : error_reply(reply.error());
        if (is_query || text.starts_with('-')) return answer(std::move(text));
        announce({}, std::move(text), std::move(answer));
      });
  return true;
}

void CatalogCopy::set_events(BytesView letters, Done& done) {
  const auto setting = normal_event_setting(letters);
  if (!setting) {
    return done(error_reply(
        "ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - Invalid "
        "event class character. Use 'Ag$lshzxeKEtd'. Coterie does not have 'm' and 'n'."));
  }
  ask({.commands = {{"set-events", *setting}}},
      [this, setting, answer = std::move(done)](const Result<BytesView>& reply) mutable {
        if (!reply) return answer(error_reply(reply.error()));
        announce({*setting}, Bytes(ok_reply), std::move(answer));
      });
}

void CatalogCopy::announce(std::vector<Bytes> words, Bytes reply, Done done) {
  Broadcasts::Message message{Broadcasts::Topic::catalog_changed, std::move(words)};
  // The change is stored. If the broadcast is refused, the other shards read it a little later.
  hear(message);
  broadcasts_->send(std::move(message), [text = std::move(reply), answer = std::move(done)](
                                            const auto&) mutable { answer(std::move(text)); });
}

void CatalogCopy::hear(const Broadcasts::Message& message) {
  if (message.topic != Broadcasts::Topic::catalog_changed) return;
  if (!message.words.empty()) context_.event_setting = message.words[0];
  read_at_.reset();
  if (place_ && !place_->bucket) place_.reset();
  if (is_reading_ && !before_change_) before_change_ = callers_.size();
}

bool CatalogCopy::is_ready_for(Words words) {
  const Duration age = read_at_ ? context_.clock.now() - *read_at_ : Duration::max();
  if (age < limits::redis_catalog_age / 2) return true;
  const Command* command = find_command(words[0]);
  if (command == nullptr) return true;
  const bool needs_copy = calls_function(words) || command->name == "config";
  if (!needs_copy && (command->flags & write) == 0) return true;
  if (needs_copy ? age >= limits::redis_catalog_age : !has_waited_) return false;
  refresh();
  return true;
}

void CatalogCopy::prepare(Words words, Done done) {
  if (calls_function(words)) {
    callers_.push_back(std::move(done));
  } else {
    impatient_.push_back(std::move(done));
    alarm_.set(context_.clock.now() + limits::redis_catalog_patience);
  }
  refresh();
}

void CatalogCopy::refresh() {
  if (std::exchange(is_reading_, true)) return;
  ask({.only_reads = true, .commands = {{"read", fingerprint_}}},
      [this, began = context_.clock.now()](const Result<BytesView>& result) {
        is_reading_ = false;
        on_read(result);
        const auto before_change = std::exchange(before_change_, std::nullopt);
        release(callers_, before_change.value_or(callers_.size()));
        if (before_change) return refresh();
        read_at_ = began;
        has_waited_ = true;
        release(impatient_, impatient_.size());
      });
}

void CatalogCopy::on_read(const Result<BytesView>& result) {
  auto state = result ? decode_catalog_state(*result) : std::nullopt;
  if (!state) {
    failure_ = result ? "ERR the stored functions are malformed; use FUNCTION FLUSH"
                      : error_prefix(result.error()) +
                            " the functions cannot be read: " + result.error().message;
    return;
  }
  failure_.clear();
  if (!before_change_) context_.event_setting = std::move(state->event_setting);
  fingerprint_ = std::move(state->fingerprint);
  if (!state->libraries) return;
  libraries_ = *std::move(state->libraries);
  by_name_.clear();
  for (const Library& library : libraries_) {
    for (const Library::Function& function : library.functions) {
      by_name_[lower_case(function.name)] = {&library, function.only_reads()};
    }
  }
}

Refusable<CatalogCopy::Callable> CatalogCopy::find_function(BytesView name,
                                                            QueuedLibraries* queued) const {
  const Bytes wanted = lower_case(name);
  if (queued != nullptr && !queued->changes.empty()) {
    if (queued->changes.size() > limits::redis_libraries) {
      return std::unexpected("ERR in a transaction, FCALL may follow at most " +
                             std::to_string(limits::redis_libraries) + " changes of libraries");
    }
    queued->libraries = libraries_after(queued->libraries ? *queued->libraries : libraries_,
                                        queued->changes, cpu_clock_);
    queued->changes.clear();
  }
  if (queued != nullptr && queued->libraries) {
    for (const Library& library : *queued->libraries) {
      for (const Library::Function& function : library.functions) {
        if (is_word(function.name, wanted)) return Callable{&library, function.only_reads()};
      }
    }
  } else if (const auto found = by_name_.find(wanted); found != by_name_.end()) {
    return found->second;
  }
  return std::unexpected(Bytes(lua::no_function));
}

Refusable<void> CatalogCopy::rewrite(std::vector<BytesView>& words, QueuedLibraries* queued) {
  if (!calls_function(words)) return {};
  if (!failure_.empty()) return std::unexpected(failure_);
  const auto found = find_function(words[1], queued);
  if (!found) return std::unexpected(found.error());
  if (found->only_reads) words[0] = "fcall_ro";
  rewritten_ = Bytes(words[1]) + '\n' + found->library->code;
  words[1] = rewritten_;
  return {};
}

}  // namespace coterie::redis
