// Atomic changes in linearizable buckets, and the wait for such a change.

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/texts.h"
#include "node/ports/rest/records.h"
#include "node/service/put_checks.h"

namespace coterie::rest {
namespace {

/// Returns the partition key whose register coordinates the transaction and remembers its answer.
/// Clients of the SDK choose the same one, so that rivals meet at one coordinator.
BytesView home_of(const Transaction& transaction) {
  const Transaction::Step* home = &transaction.steps.front();
  for (const auto& step : transaction.steps) {
    if (step.writes() == home->writes() ? wire::is_better_home(step.key, home->key) : step.writes())
      home = &step;
  }
  return home->key;
}

wire::Transact steps_in(const Transaction& transaction) {
  const bool is_batch = transaction.is_batch();
  wire::Transact all;  // without keys, it is encoded like its batch
  for (const auto& step : transaction.steps) {
    wire::Step& sent = all.batch.steps.emplace_back(step.numbers);
    sent.sort_key = step.sort_key;
    sent.expected = step.expected;
    sent.value = step.value;
    if (!is_batch) all.partition_keys.push_back(step.key);
  }
  return all;
}

service::LocalClient::Call call_of(const Transaction& transaction, const wire::Transact& all,
                                   BucketId bucket) {
  return {.bucket = bucket,
          .partition_key = Bytes(home_of(transaction)),
          .function = transaction.is_batch() ? BytesView("batch") : wire::transact_function,
          .arguments = wire::encode(all),
          .only_reads = all.batch.only_reads(),
          .transaction_keys = all.partition_keys.size()};
}

class TransactionJob final : public Job {
 public:
  TransactionJob(Exchange& exchange, const Transaction& transaction, const wire::Transact& all)
      : exchange_(exchange),
        call_(call_of(transaction, all, exchange.bucket().id)),
        wait_(transaction.wait),
        end_of_wait_(exchange.context().loop.clock, exchange.context().loop.timers,
                     exchange.lifeline().guard([this] { hurry(); })) {
    for (const auto& step : transaction.steps) actions_.push_back(step.numbers.action);
    if (transaction.after_revision && wait_.count() > 0 && !exchange.is_hurried()) {
      call_.until_revision = *transaction.after_revision + 1;
    }
  }

  void start() override {
    if (is_waiting()) end_of_wait_.set(exchange_.context().loop.clock.now() + wait_);
    send();
  }
  /// Reads the records as they are now.
  void hurry() override {
    if (std::exchange(call_.until_revision, 0) != 0) send();
  }

 private:
  [[nodiscard]] bool is_waiting() const { return call_.until_revision != 0; }

  void send() {
    auto then = [this, was_waiting = is_waiting()](const Result<wire::ApplyReply>& reply) {
      // The user may have lost the right during a long wait.
      if (wait_.count() > 0 && !exchange_.may(accounts::Role::read, call_.partition_key)) return;
      if (was_waiting && !is_waiting()) return;
      if (!exchange_.accepts(reply)) return;
      reply->revision < call_.until_revision ? send() : answer(*reply);
    };
    service::LocalClient::Call call = call_;
    if (!call_.only_reads) Bytes().swap(call_.arguments);
    call_.is_admitted = true;  // a long wait sends the call again, but counts as one request
    exchange_.context().requests.apply(std::move(call), exchange_.lifeline().guard(then));
  }

  void answer(const wire::ApplyReply& reply) {
    const auto batch = wire::decode_batch_reply(reply.result);
    if (!batch) return exchange_.refuse(bad_reply(!call_.only_reads).error());
    Bytes body;
    JsonWriter json(body);
    write_applied(json, *batch, actions_,
                  call_.transaction_keys == 0 ? std::optional(reply.revision) : std::nullopt);
    exchange_.respond(std::move(body));
  }

  Exchange& exchange_;
  service::LocalClient::Call call_;
  std::vector<wire::Action> actions_;
  std::chrono::milliseconds wait_;
  Alarm end_of_wait_;
};

}  // namespace

void run_transaction(Exchange& exchange) {
  const auto transaction = parse_transaction(std::exchange(exchange.body(), {}));
  if (!exchange.accepts(transaction)) return;
  const bool is_blind = std::ranges::all_of(transaction->steps, [](const Transaction::Step& step) {
    return step.numbers.condition == wire::Condition::none;
  });
  if (std::ranges::any_of(transaction->steps, &Transaction::Step::writes) &&
      !exchange.accepts(check_no_conditions(exchange.request(), is_blind))) {
    return;
  }
  for (const auto& step : transaction->steps) {
    if (!exchange.may(step.writes() ? accounts::Role::write : accounts::Role::read, step.key))
      return;
  }
  if (!exchange.bucket().is_linearizable()) {
    return exchange.refuse(invalid("transactions need a linearizable bucket: cluster-admin bucket "
                                   "create NAME --kind linearizable")
                               .error());
  }
  // The service would exempt the records of an import. No import uses this port.
  const wire::Transact all = steps_in(*transaction);
  const std::size_t value_bytes = exchange.context().register_value_bytes;
  if (!exchange.accepts(service::check_values(all.batch, value_bytes))) return;
  exchange.run(std::make_unique<TransactionJob>(exchange, *transaction, all));
}

}  // namespace coterie::rest
