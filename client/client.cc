#include "client/client.h"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_transport.h"
#include "base/limits.h"
#include "base/limits/account_limits.h"
#include "client/core/connections/client_tls.h"
#include "client/core/core.h"
#include "client/core/core_access.h"
#include "client/core/log_in.h"
#include "client/core/many_calls.h"

namespace coterie::client {
namespace {

using namespace std::chrono_literals;

Error reentered() {
  return {.code = ErrorCode::refused,
          .message = "a callback must not make blocking calls; use the calls that take a callback"};
}

Result<std::vector<Address>> parse_seeds(const Options& options) {
  if (options.seeds.empty() || options.seeds.size() > limits::client_seeds) {
    return fail(ErrorCode::invalid_argument,
                "give 1 to " + std::to_string(limits::client_seeds) + " seeds");
  }
  std::vector<Address> seeds;
  for (const auto& text : options.seeds) {
    auto seed = Address::parse(text);
    if (!seed) {
      return fail(ErrorCode::invalid_argument, "wrong seed: " + seed.error().message);
    }
    seeds.push_back(std::move(*seed));
  }
  return seeds;
}

Result<void> validate(const Options& options) {
  const auto& retry = options.retry;
  const bool has_good_times = options.deadline > 0ms && options.ring_refresh > 0ms &&
                              options.deadline <= limits::request_deadline_most &&
                              retry.backoff_least > 0ms && retry.read_attempt > 0ms &&
                              retry.backoff_most >= retry.backoff_least;
  if (!has_good_times) {
    return fail(
        ErrorCode::invalid_argument,
        "wrong times in the options: all must be above zero, the deadline at most a minute, "
        "and retry.backoff_least at most retry.backoff_most");
  }
  const auto& [user, password] = options.account;
  if (user.size() > limits::user_name_bytes || password.size() > limits::password_bytes) {
    return fail(ErrorCode::invalid_argument, "the user's name or the password is too long");
  }
  const bool has_good_counts = options.in_flight > 0 && retry.attempts > 0 &&
                               retry.budget_ratio >= 0 && retry.budget_burst >= 0;
  if (!has_good_counts) {
    return fail(ErrorCode::invalid_argument,
                "in_flight and attempts must be at least 1, and the retry budget at least 0");
  }
  return {};
}

Result<std::int64_t> sum_of_outcomes(const Result<PutResult>& changed) {
  if (!changed) return std::unexpected(changed.error());
  std::int64_t sum = 0;
  for (const ChangeOutcome& outcome : changed->outcomes) sum += outcome.number;
  return sum;
}

}  // namespace

class Client::Impl {
 public:
  Impl(const Options& options, std::vector<Address> seeds, std::shared_ptr<Tls> tls)
      : core_({.clock = loop_.clock(), .timers = loop_.timers()}, options, std::move(seeds),
              Random(random_bits())),
        log_ins_(options.account, loop_.timers(), core_),
        transport_(std::in_place, loop_, log_ins_, UvTransport::Options{.tls = std::move(tls)}) {
    log_ins_.attach(*transport_);
    core_.attach(*transport_);
    if (options.background_thread) thread_ = std::thread([this] { loop_.run(); });
  }

  ~Impl() { close(); }

  void close() {
    (void)wait<bool>([](ClientCore& core, Callback<bool> done) {
      core.say_goodbye([done = std::move(done)]() mutable { done(true); });
    });
    if (thread_.joinable()) {
      loop_.stop();
      thread_.join();
      is_stopped_ = true;
      drain();
    }
    core_.close();
    log_ins_.stop();
    transport_.reset();
  }

  /// Starts an asynchronous client call: runs start(core, done) on the event loop's thread.
  template <class T, class Start>
  void submit(Start start, Callback<T> done) {
    if (is_direct()) return start(core_, std::move(done));
    const std::scoped_lock lock(mutex_);
    if (inbox_.size() < limits::client_calls) {
      inbox_.emplace_back([this, start = std::move(start), done = std::move(done)]() mutable {
        start(core_, std::move(done));
      });
    } else {
      inbox_.emplace_back([done = std::move(done)]() mutable {
        done(fail(ErrorCode::overloaded, "too many calls are in progress in this client"));
      });
    }
    // post() fails if the mailbox is full or the loop has stopped. Both cases are harmless: a full
    // mailbox already contains a call to drain(), and close() calls drain() after the loop has
    // stopped.
    if (inbox_.size() == 1) (void)loop_.mailbox().post([this] { drain(); });
  }

  template <class T, class Start>
  Result<T> wait(Start start) {
    if (is_turning_ || is_on_thread()) return std::unexpected(reentered());
    std::optional<Result<T>> out;
    if (!thread_.joinable()) {
      start(core_, [&out](Result<T> result) { out.emplace(std::move(result)); });
      while (!out) turn(1s);
      return std::move(*out);
    }
    std::mutex mutex;
    std::condition_variable arrived;
    submit<T>(std::move(start), [&](Result<T> result) {
      const std::scoped_lock lock(mutex);
      out.emplace(std::move(result));
      arrived.notify_one();
    });
    std::unique_lock lock(mutex);
    arrived.wait(lock, [&out] { return out.has_value(); });
    return std::move(*out);
  }

  /// Runs `look` on the event loop's thread, where reading core_ is safe, and returns the result.
  template <class Look>
  auto look(Look look) const {
    using T = decltype(look(core_));
    if (is_direct()) return look(core_);
    auto& self = const_cast<Impl&>(*this);
    return *self.wait<T>([look](ClientCore& core, Callback<T> done) { done(look(core)); });
  }

  void turn(Duration at_most) {
    if (thread_.joinable() || is_turning_) return;
    is_turning_ = true;
    loop_.turn(at_most);
    is_turning_ = false;
  }

  void run_until_idle() {
    (void)wait<bool>([](ClientCore& core, Callback<bool> done) {
      core.when_idle([done = std::move(done)]() mutable { done(true); });
    });
  }

 private:
  [[nodiscard]] bool is_on_thread() const { return thread_.get_id() == std::this_thread::get_id(); }
  [[nodiscard]] bool is_direct() const {
    return is_stopped_ || !thread_.joinable() || is_on_thread();
  }

  void drain() {
    std::vector<std::move_only_function<void()>> tasks;
    {
      const std::scoped_lock lock(mutex_);
      tasks.swap(inbox_);
    }
    for (auto& task : tasks) task();
  }

  UvLoop loop_;
  ClientCore core_;
  LogIns log_ins_;
  std::optional<UvTransport> transport_;
  bool is_turning_ = false;
  // True once the background thread has ended during shutdown. The remaining calls then run
  // directly on the thread that closes the client.
  bool is_stopped_ = false;
  std::mutex mutex_;
  std::vector<std::move_only_function<void()>> inbox_;
  std::thread thread_;
};

Client::Client(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::Client(Client&& other) noexcept = default;
Client& Client::operator=(Client&& other) noexcept = default;
Client::~Client() {
  if (impl_ != nullptr) impl_->close();
}

Result<Client> Client::connect(const Options& options) {
  if (auto valid = validate(options); !valid) return std::unexpected(valid.error());
  auto seeds = parse_seeds(options);
  if (!seeds) return std::unexpected(seeds.error());
  auto tls = load_tls(options.tls);
  if (!tls) return std::unexpected(tls.error());
  auto impl = std::make_unique<Impl>(options, std::move(*seeds), std::move(*tls));
  using Known = std::shared_ptr<const Epoch>;
  auto ring = impl->wait<Known>(
      [](ClientCore& core, Callback<Known> done) { core.when_ready(std::move(done)); });
  if (!ring) return std::unexpected(ring.error());
  return Client(std::move(impl));
}

Result<GetResult> Client::get(const Key& key, const GetOptions& options) {
  return impl_->wait<GetResult>([&key, &options](ClientCore& core, Callback<GetResult> done) {
    core.get(key, options, std::move(done));
  });
}

Result<PutResult> Client::put(const Key& key, Bytes value, const Context& context,
                              const PutOptions& options) {
  return write(Write::put(key, std::move(value), context), options);
}

Result<PutResult> Client::put_blind(const Key& key, Bytes value, const PutOptions& options) {
  return write(Write::put_blind(key, std::move(value)), options);
}

Result<PutResult> Client::remove(const Key& key, const Context& context,
                                 const PutOptions& options) {
  return write(Write::remove(key, context), options);
}

Result<PutResult> Client::write(Write write, const PutOptions& options) {
  return impl_->wait<PutResult>([&write, &options](ClientCore& core, Callback<PutResult> done) {
    core.write(std::move(write), options, std::move(done));
  });
}

Result<PutResult> Client::change(const Key& key, const ValueChange& change,
                                 const PutOptions& options) {
  return write(change.of(key), options);
}

void Client::change(Key key, const ValueChange& change, PutOptions options,
                    Callback<PutResult> done) {
  write(change.of(std::move(key)), std::move(options), std::move(done));
}

Result<std::int64_t> Client::add(const Key& key, std::int64_t amount, const PutOptions& options) {
  return sum_of_outcomes(change(key, ValueChange().add(amount), options));
}

Result<std::int64_t> Client::add_members(const Key& key, const SetMembers& members,
                                         const PutOptions& options) {
  ValueChange all;
  for (const Bytes& member : members) all.add_member(member);
  return sum_of_outcomes(change(key, all, options));
}

Result<std::int64_t> Client::remove_members(const Key& key, const SetMembers& members,
                                            const PutOptions& options) {
  ValueChange all;
  for (const Bytes& member : members) all.remove_member(member);
  return sum_of_outcomes(change(key, all, options));
}

Result<std::int64_t> Client::set_fields(const Key& key, const std::map<Bytes, Bytes>& texts,
                                        const PutOptions& options) {
  ValueChange all;
  for (const auto& [name, text] : texts) all.set_field(name, text);
  return sum_of_outcomes(change(key, all, options));
}

Result<std::int64_t> Client::add_to_field(const Key& key, BytesView name, std::int64_t amount,
                                          const PutOptions& options) {
  return sum_of_outcomes(change(key, ValueChange().add_to_field(name, amount), options));
}

Result<std::int64_t> Client::remove_fields(const Key& key, const std::set<Bytes>& names,
                                           const PutOptions& options) {
  ValueChange all;
  for (const Bytes& name : names) all.remove_field(name);
  return sum_of_outcomes(change(key, all, options));
}

Result<void> Client::expire(const Key& key, std::chrono::milliseconds time,
                            const PutOptions& options) {
  const auto found = sum_of_outcomes(change(key, ValueChange().expire_in(time), options));
  if (!found) return std::unexpected(found.error());
  if (*found == 0) return fail(ErrorCode::not_found, "the key has no value");
  return {};
}

Result<std::int64_t> Client::get_count(const Key& key, const GetOptions& options) {
  const auto read = get(key, options);
  if (!read) return std::unexpected(read.error());
  return count_of(read->siblings);
}

Result<SetMembers> Client::get_members(const Key& key, const GetOptions& options) {
  const auto read = get(key, options);
  if (!read) return std::unexpected(read.error());
  return members_of(read->siblings);
}

Result<MapFields> Client::get_fields(const Key& key, const GetOptions& options) {
  const auto read = get(key, options);
  if (!read) return std::unexpected(read.error());
  return fields_of(read->siblings);
}

Result<ScanPage> Client::scan(const Range& range, const Cursor& cursor,
                              const ScanOptions& options) {
  return impl_->wait<ScanPage>(
      [&range, &cursor, &options](ClientCore& core, Callback<ScanPage> done) {
        core.scan(range, cursor, options, std::move(done));
      });
}

Result<RemovedRange> Client::remove_range(const Range& range, const RemoveRangeOptions& options) {
  return impl_->wait<RemovedRange>([&](ClientCore& core, Callback<RemovedRange> done) {
    core.remove_range(range, options, std::move(done));
  });
}

void Client::remove_range(Range range, RemoveRangeOptions options, Callback<RemovedRange> done) {
  impl_->submit<RemovedRange>(
      [range = std::move(range), options = std::move(options)](
          ClientCore& core, Callback<RemovedRange> then) mutable {
        core.remove_range(std::move(range), options, std::move(then));
      },
      std::move(done));
}

Result<ScanPage> Client::find(const Query& query, const Cursor& cursor,
                              const FindOptions& options) {
  return impl_->wait<ScanPage>([&](ClientCore& core, Callback<ScanPage> done) {
    core.find(query, cursor, options, std::move(done));
  });
}

void Client::find(Query query, Cursor cursor, FindOptions options, Callback<ScanPage> done) {
  impl_->submit<ScanPage>(
      [query = std::move(query), cursor = std::move(cursor), options = std::move(options)](
          ClientCore& core, Callback<ScanPage> then) mutable {
        core.find(std::move(query), std::move(cursor), options, std::move(then));
      },
      std::move(done));
}

Result<Applied> Client::apply(const Batch& batch, const ApplyOptions& options) {
  return impl_->wait<Applied>([&batch, &options](ClientCore& core, Callback<Applied> done) {
    core.apply(batch, options, std::move(done));
  });
}

void Client::apply(Batch batch, ApplyOptions options, Callback<Applied> done) {
  impl_->submit<Applied>(
      [batch = std::move(batch), options](ClientCore& core, Callback<Applied> then) mutable {
        core.apply(std::move(batch), options, std::move(then));
      },
      std::move(done));
}

Result<Applied> Client::transact(const Transaction& transaction, const ApplyOptions& options) {
  return impl_->wait<Applied>([&transaction, &options](ClientCore& core, Callback<Applied> done) {
    core.transact(transaction, options, std::move(done));
  });
}

void Client::transact(Transaction transaction, ApplyOptions options, Callback<Applied> done) {
  impl_->submit<Applied>(
      [moved = std::move(transaction), options](ClientCore& core, Callback<Applied> then) mutable {
        core.transact(std::move(moved), options, std::move(then));
      },
      std::move(done));
}

void Client::get(Key key, GetOptions options, Callback<GetResult> done) {
  impl_->submit<GetResult>(
      [key = std::move(key), options = std::move(options)](ClientCore& core,
                                                           Callback<GetResult> then) mutable {
        core.get(std::move(key), options, std::move(then));
      },
      std::move(done));
}

void Client::write(Write write, PutOptions options, Callback<PutResult> done) {
  impl_->submit<PutResult>(
      [write = std::move(write), options = std::move(options)](ClientCore& core,
                                                               Callback<PutResult> then) mutable {
        core.write(std::move(write), options, std::move(then));
      },
      std::move(done));
}

void Client::scan(Range range, Cursor cursor, ScanOptions options, Callback<ScanPage> done) {
  impl_->submit<ScanPage>(
      [range = std::move(range), cursor = std::move(cursor), options = std::move(options)](
          ClientCore& core, Callback<ScanPage> then) mutable {
        core.scan(std::move(range), cursor, options, std::move(then));
      },
      std::move(done));
}

namespace {

template <class T>
using ManyResults = std::vector<Result<T>>;

/// Starts `call` for each item, and passes all results to one callback, so that a blocking call can
/// wait for them together.
template <class Item, class CallOptions, class T>
void call_many(ClientCore& core, void (ClientCore::*call)(Item, const CallOptions&, Callback<T>),
               std::vector<Item> items, const CallOptions& options, Callback<ManyResults<T>> done) {
  if (items.empty()) {
    core.when_ready([done = std::move(done)](auto) mutable { done(ManyResults<T>()); });
    return;
  }
  std::make_shared<ManyCalls<Item, T>>(
      std::move(items),
      [&core, call, options](Item item, Callback<T> then) {
        (core.*call)(std::move(item), options, std::move(then));
      },
      [done = std::move(done)](ManyResults<T> all) mutable { done(std::move(all)); })
      ->run();
}

/// Returns the results of get_many() or write_many(). If the calls could not be started, every item
/// gets the same error.
template <class T>
ManyResults<T> spread(Result<ManyResults<T>> all, std::size_t count) {
  if (all) return std::move(*all);
  return ManyResults<T>(count, std::unexpected(all.error()));
}

}  // namespace

std::vector<Result<GetResult>> Client::get_many(std::span<const Key> keys,
                                                const GetOptions& options) {
  using Many = ManyResults<GetResult>;
  return spread(impl_->wait<Many>([&](ClientCore& core, Callback<Many> done) {
    call_many(core, &ClientCore::get, std::vector<Key>(keys.begin(), keys.end()), options,
              std::move(done));
  }),
                keys.size());
}

std::vector<Result<PutResult>> Client::write_many(std::vector<Write> writes,
                                                  const PutOptions& options) {
  using Many = ManyResults<PutResult>;
  const std::size_t count = writes.size();
  return spread(impl_->wait<Many>([&](ClientCore& core, Callback<Many> done) {
    call_many(core, &ClientCore::write, std::move(writes), options, std::move(done));
  }),
                count);
}

void Client::get_many(std::vector<Key> keys, GetOptions options,
                      std::move_only_function<void(std::vector<Result<GetResult>>)> done) {
  using Many = ManyResults<GetResult>;
  const std::size_t count = keys.size();
  impl_->submit<Many>(
      [keys = std::move(keys), options = std::move(options)](ClientCore& core,
                                                             Callback<Many> then) mutable {
        call_many(core, &ClientCore::get, std::move(keys), options, std::move(then));
      },
      [done = std::move(done), count](Result<Many> all) mutable {
        done(spread(std::move(all), count));
      });
}

void Client::write_many(std::vector<Write> writes, PutOptions options,
                        std::move_only_function<void(std::vector<Result<PutResult>>)> done) {
  using Many = ManyResults<PutResult>;
  const std::size_t count = writes.size();
  impl_->submit<Many>(
      [writes = std::move(writes), options = std::move(options)](ClientCore& core,
                                                                 Callback<Many> then) mutable {
        call_many(core, &ClientCore::write, std::move(writes), options, std::move(then));
      },
      [done = std::move(done), count](Result<Many> all) mutable {
        done(spread(std::move(all), count));
      });
}

void BackupRequest::send(Client& client, Callback<Bytes> done) const {
  client.impl_->submit<Bytes>(
      [request = *this](ClientCore& core, Callback<Bytes> then) mutable {
        core.send({.request = std::move(request), .done = std::move(then)});
      },
      std::move(done));
}

Token BackupRequest::token_of(const Client& client, BucketId bucket, BytesView partition_key) {
  return client.impl_->look([&](const ClientCore& core) {
    return slotted_token_of(bucket, partition_key, core.epoch()->hash_seed());
  });
}

Result<bool> CoreAccess::wait(Client& client, Start start) {
  return client.impl_->wait<bool>(std::move(start));
}

void Client::poll(std::chrono::nanoseconds at_most) {
  impl_->turn(at_most);
}

void Client::run_until_idle() {
  impl_->run_until_idle();
}

std::size_t Client::pending() const {
  return impl_->look([](const ClientCore& core) { return core.pending(); });
}

Counters Client::counters() const {
  return impl_->look([](const ClientCore& core) { return core.counters(); });
}

std::uint32_t Client::partitions() const {
  return impl_->look([](const ClientCore& core) { return core.epoch()->partitions(); });
}

bool Client::can_replace_in_doubt() const {
  return impl_->look([](const ClientCore& core) { return core.known_ring().clock != WallTime(); });
}

bool Client::can_repeat_in_doubt() const {
  return impl_->look([](const ClientCore& core) { return are_names_known(core.known_ring()); });
}

std::vector<std::string> Client::buckets() const {
  return impl_->look([](const ClientCore& core) {
    std::vector<std::string> names;
    for (const auto& bucket : core.epoch()->buckets()) {
      if (!bucket.is_staging()) names.push_back(bucket.name);
    }
    return names;
  });
}

bool Client::is_merging(const std::string& bucket) const {
  return impl_->look([&bucket](const ClientCore& core) {
    const Bucket* found = core.epoch()->bucket(bucket);
    return found != nullptr && found->is_merging();
  });
}

bool Client::is_linearizable(const std::string& bucket) const {
  return impl_->look([&bucket](const ClientCore& core) {
    const Bucket* found = core.epoch()->bucket(bucket);
    return found != nullptr && found->is_linearizable();
  });
}

bool Client::is_lww(const std::string& bucket) const {
  return impl_->look([&bucket](const ClientCore& core) {
    const Bucket* found = core.epoch()->bucket(bucket);
    return found != nullptr && !found->is_linearizable() &&
           found->resolver == coterie::Resolver::lww;
  });
}

std::vector<Client::RedisNode> Client::redis_nodes() const {
  return impl_->look([](const ClientCore& core) {
    std::vector<RedisNode> found;
    for (const Ring::Node& node : core.known_ring().nodes) {
      if (!node.redis_address || !node.address) continue;
      found.insert(node.liveness == wire::Liveness::alive ? found.begin() : found.end(),
                   {.id = to_hex(node.id),
                    .redis_address = node.redis_address->text(),
                    .client_host = node.address->host});
    }
    return found;
  });
}

std::vector<std::pair<std::string, std::uint32_t>> Client::redis_databases() const {
  return impl_->look([](const ClientCore& core) {
    std::vector<std::pair<std::string, std::uint32_t>> found;
    for (const auto& [id, number] : core.known_ring().redis_databases) {
      if (const auto* bucket = core.epoch()->bucket(id)) found.emplace_back(bucket->name, number);
    }
    return found;
  });
}

}  // namespace coterie::client
