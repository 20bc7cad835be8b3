#include <cstdio>
#include <string>

#include <coterie/client.h>
#include <coterie/election.h>
#include <coterie/lock.h>

using namespace coterie::client;
using coterie::Result;

Result<bool> register_name(Client& client, const std::string& name, const std::string& user) {
  const auto done = client.apply({.bucket = "locks",
                                  .partition_key = "name " + name,
                                  .steps = {Change::put("", user).when(Condition::absent())}});
  if (!done) return std::unexpected(done.error());
  if (!done->is_applied) std::printf("%s has the name\n", done->records[0].value.c_str());
  return done->is_applied;
}

Result<std::string> count_visit(Client& client) {
  const auto done =
      client.apply({.bucket = "locks", .partition_key = "visits", .steps = {Change::add("", 1)}});
  if (!done) return std::unexpected(done.error());
  return done->records[0].value;
}

Result<void> append_line(Client& client, const std::string& key, const std::string& line) {
  for (;;) {
    const auto read =
        client.apply({.bucket = "locks", .partition_key = key, .steps = {Change::read("")}});
    if (!read) return std::unexpected(read.error());
    const Found& before = read->records[0];
    const auto done = client.apply({.bucket = "locks",
                                    .partition_key = key,
                                    .steps = {Change::put("", before.value + line + "\n")
                                                  .when(Condition::revision(before.revision))}});
    if (!done) return std::unexpected(done.error());
    if (done->is_applied) return {};
  }
}

Result<bool> transfer(Client& client, const std::string& from, const std::string& to, int amount) {
  const auto is_covered = Condition::at_least(amount);
  const auto done = client.transact({.bucket = "locks",
                                     .steps = {{from, Change::add("", -amount).when(is_covered)},
                                               {to, Change::add("", amount)}}});
  if (!done) return std::unexpected(done.error());
  return done->is_applied;
}

Result<void> show_balances(Client& client, const std::string& one, const std::string& other) {
  const auto read = client.transact(
      {.bucket = "locks", .steps = {{one, Change::read("")}, {other, Change::read("")}}});
  if (!read) return std::unexpected(read.error());
  std::printf("the balances are %s and %s\n", read->records[0].value.c_str(),
              read->records[1].value.c_str());
  return {};
}

Result<void> write_report(Client& client, const Options& options) {
  auto lock = Lock::acquire({.client = options,
                             .bucket = "locks",
                             .name = "report",
                             .holder = "example",
                             .on_losing = [](const coterie::Error& why) {
                               std::fprintf(stderr, "stop: %s\n", why.message.c_str());
                             }});
  if (!lock) return std::unexpected(lock.error());
  const auto done = client.apply({.bucket = "locks",
                                  .partition_key = "report",
                                  .steps = {lock->guard(), Change::put("text", "all is well")}});
  if (!done) return std::unexpected(done.error());
  std::printf("the report is %s\n", done->is_applied ? "written" : "left to the next holder");
  return lock->release();
}

Result<void> lead(Client& client, const Options& options) {
  const Election election({.client = options, .bucket = "locks", .name = "scheduler"});
  auto leadership = election.campaign("10.0.0.7:80");
  if (!leadership) return std::unexpected(leadership.error());
  const auto leader = election.leader(client);
  if (!leader) return std::unexpected(leader.error());
  std::printf("the leader is %s\n", *leader ? (*leader)->value.c_str() : "unknown");
  return leadership->release();  // gives up the leadership
}

int main(int argc, char** argv) {
  Options options;
  if (argc > 1) options.seeds.assign(argv + 1, argv + argc);
  const auto run = [&options]() -> Result<void> {
    auto client = Client::connect(options);
    if (!client) return std::unexpected(client.error());
    for (const char* user : {"user 1", "user 2"}) {
      if (auto is_new = register_name(*client, "ann", user); !is_new) {
        return std::unexpected(is_new.error());
      }
    }
    const auto visits = count_visit(*client);
    if (!visits) return std::unexpected(visits.error());
    std::printf("%s visits\n", visits->c_str());
    if (auto done = append_line(*client, "log", "hello"); !done) return done;
    const auto opened = client->apply(
        {.bucket = "locks", .partition_key = "checking", .steps = {Change::put("", "100")}});
    if (!opened) return std::unexpected(opened.error());
    for (int i = 0; i < 2; ++i) {
      const auto is_paid = transfer(*client, "checking", "savings", 70);
      if (!is_paid) return std::unexpected(is_paid.error());
    }
    if (auto done = show_balances(*client, "checking", "savings"); !done) return done;
    if (auto done = write_report(*client, options); !done) return done;
    return lead(*client, options);
  };
  const auto done = run();
  if (!done) std::fprintf(stderr, "%s\n", done.error().message.c_str());
  return done ? 0 : 1;
}
