#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// Only the programs' main files include CLI11, because it is slow to compile.
#include <CLI/CLI.hpp>

#include "base/env/posix/descriptors.h"
#include "base/env/posix/secret_file.h"
#include "base/env/posix/system.h"
#include "base/env/version.h"
#include "base/wire/stretched.h"
#include "node/config/config.h"
#include "node/config/settings.h"
#include "node/eviction/evictor.h"
#include "node/eviction/function.h"
#include "node/first_start/first_start.h"
#include "node/ports/admin/admin.h"
#include "node/ports/admin/api/changes_admin.h"
#include "node/ports/admin/http/ready_check.h"
#include "node/ports/redis/redis_port.h"
#include "node/ports/rest/rest_port.h"
#include "node/ports/s3/native_writes.h"
#include "node/ports/s3/s3_port.h"
#include "node/process/drives.h"
#include "node/process/log_file.h"
#include "node/process/node.h"
#include "node/process/node_accounts.h"
#include "node/process/node_memory.h"
#include "node/process/node_tls.h"
#include "node/process/private_files.h"
#include "node/process/recover_command.h"
#include "node/process/service_user.h"
#include "node/process/signals.h"
#include "redis_formats/record_roles.h"

namespace {

using coterie::Config;
using coterie::redis::record_roles;

/// The SIGBUS handler, which prints an explanation before the process dies. A failed read of a
/// mapped file raises SIGBUS. The table catches nearly all of them (storage/lmdb/guard.h).
void on_bus_error(int /*signal*/) {
  constexpr std::string_view words =
      "coterie-node: a part of a file in the data directory could not be read (SIGBUS). The disk "
      "fails, or the file was cut short. See the kernel's log, and docs/guides/troubleshooting.md, "
      "\"A damaged table\".\n";
  // If writing to standard error fails, nothing else can be done.
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, words.data(), words.size());
}

void report_bus_errors() {
  struct sigaction action {};
  action.sa_handler = on_bus_error;
  // With SA_RESETHAND, the handler runs only once. When it returns, the faulting memory access is
  // retried, and the second SIGBUS kills the process.
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  sigaction(SIGBUS, &action, nullptr);
}

void stretch_timeouts_for_tests() {
#ifdef COTERIE_STRETCHES_TIMEOUTS
  if (const char* slowness = std::getenv("COTERIE_TEST_SLOWNESS")) {
    coterie::timeout_stretch = static_cast<unsigned>(std::max(1, std::atoi(slowness)));
  }
#endif
}

/// Exit code if the command line or the configuration is wrong.
constexpr int exit_usage = 2;
/// Exit code if the node must not serve with this data directory, because it was restored from an
/// old state, or is a duplicate of a directory that another process uses. Starting the node again
/// does not help until an operator acts.
constexpr int exit_restored = 3;

int complain(const coterie::Error& error) {
  std::fprintf(stderr, "%s\n", error.message.c_str());
  return 1;
}

int prepare(const Config& config, const coterie::RecoverOrder& order, const std::string& user) {
  const auto log = coterie::make_log(config.log.level, config.log.file, config.log.format);
  if (!log) return complain(log.error());
  if (!user.empty()) (*log)->info("node", "this process runs as the user " + user + ", not root");
  const auto prepared = coterie::prepare_recovery(config, order, **log);
  if (prepared) return 0;
  (*log)->error("node", prepared.error().message);
  if (!config.log.file.empty()) complain(prepared.error());
  const auto code = prepared.error().code;
  const bool is_misnamed =
      code == coterie::ErrorCode::not_found || code == coterie::ErrorCode::invalid_argument;
  return is_misnamed ? exit_usage : 1;
}

/// Does what --recover-as or --refill-shards asks for, before the node starts. Returns 0, or the
/// exit code.
int recover(const Config& config, const std::string& config_path,
            const coterie::RecoverOrder& order) {
  const auto user = coterie::become_service_user(config.node.data_directory, config_path);
  return user ? prepare(config, order, *user) : complain(user.error());
}

void add_recovery_options(CLI::App& app, coterie::RecoverOrder& recovery) {
  app.add_option("--recover-as", recovery.node,
                 "begin anew as this node, whose data directory is lost or an old copy: its name "
                 "or its id, as `cluster-admin members` shows them");
  app.add_flag("--discard-data", recovery.discards_data,
               "with --recover-as: delete what the data directory holds first");
  app.add_flag("--refill-shards", recovery.refills_shards,
               "give up the shards that are on none of node.drives, and copy their data from the "
               "other nodes");
  app.add_flag("--prepare-only", recovery.only_prepares,
               "with --recover-as or --refill-shards: prepare the data directory and exit; the "
               "next start, for example of the service, refills the node");
}

/// Returns what is wrong with the options for a recovery, or an empty string.
std::string recovery_mistake(const CLI::App& app, const coterie::RecoverOrder& order) {
  if (order.refills_shards) {
    const bool is_alone = order.node.empty() && !order.discards_data;
    return is_alone ? "" : "--refill-shards cannot be combined with --recover-as or --discard-data";
  }
  for (const char* option : {"--discard-data", "--prepare-only"}) {
    if (order.node.empty() && app.count(option) > 0) {
      return std::string(option) + " needs --recover-as NODE";
    }
  }
  if (order.node.empty() || coterie::is_node_name(order.node)) return "";
  return "--recover-as: " + order.node +
         " is neither the name nor the id of a node; see: cluster-admin members";
}

/// Returns a function that asks `node` to store Redis settings in the epoch. It sends one order at
/// a time, so that an operator's orders find room while the voters have no quorum.
auto proposer_for(const std::unique_ptr<coterie::Node>& node) {
  const auto is_waiting = std::make_shared<std::atomic<bool>>(false);
  return [&node, is_waiting](std::vector<coterie::redis::Choice> choices) {
    if (is_waiting->exchange(true)) return;
    const auto done = [is_waiting](const auto&) { *is_waiting = false; };
    if (!node->order(coterie::topology::AdoptRedis{std::move(choices)}, done)) *is_waiting = false;
  };
}

auto flusher_for(const std::unique_ptr<coterie::Node>& node) {
  return [&node](std::vector<coterie::BucketId> buckets, auto done) {
    return node->flush(std::move(buckets), std::move(done));
  };
}

coterie::s3::OrderFileStore file_store_order_for(const std::unique_ptr<coterie::Node>& node) {
  return [&node](const std::function<void(coterie::Result<void>)>& done) {
    const auto pass_on = [done](const auto& answer) {
      done(answer ? coterie::Result<void>() : std::unexpected(answer.error()));
    };
    if (node->order(coterie::topology::CreateFileStore{}, pass_on)) return;
    done(coterie::fail(coterie::ErrorCode::overloaded, "the node is too busy, or is stopping"));
  };
}

coterie::IsOwnHost public_names_of(const std::unique_ptr<coterie::Node>& node,
                                   std::string_view port) {
  return [&node, port](std::string_view host) {
    return coterie::is_public_name(port, node->tls().get(), host);
  };
}

coterie::Result<Config> settings_from(const std::string& path,
                                      const std::vector<std::string>& options, bool is_member) {
  const auto refuse = [](const std::string& why) {
    return coterie::fail(coterie::ErrorCode::invalid_argument, "coterie-node: " + why);
  };
  coterie::Overrides overrides;
  for (char** entry = environ; *entry != nullptr; ++entry) overrides.add_variable(*entry);
  for (const std::string& option : options) {
    if (!overrides.add_option(option))
      return refuse("--set needs a value, as in --set node.zone=a");
  }
  if (path.empty() && overrides.settings.empty() && overrides.warnings.empty()) {
    return refuse("name a configuration file: --config FILE; or give settings: --set NAME=VALUE");
  }
  auto config = coterie::load_config(path, overrides, is_member);
  if (!config) return config;
  const auto fits = coterie::check_memory(*config, config->node.shards);
  if (!fits) return refuse(fits.error().message);
  return config;
}

int report_check(const Config& config, const std::string& config_path) {
  if (const auto fit = coterie::check_drives(config); !fit) {
    complain(fit.error());
    return exit_usage;
  }
  auto warnings = config.warnings;
  for (const auto& secret :
       {config.tls.key, config.tls.public_certificate_key, config.storage.key_file}) {
    if (const auto warning = coterie::secret_file_warning(secret)) warnings.push_back(*warning);
  }
  for (const auto& warning : warnings) std::fprintf(stderr, "warning: %s\n", warning.c_str());
  std::printf("%s: good\n", config_path.empty() ? "settings" : config_path.c_str());
  return 0;
}

int report_ready(const std::string& url_file) {
  const auto ready = coterie::admin::check_ready(url_file);
  return ready ? 0 : complain(ready.error());
}

void tell_url(const std::string& url_file, Config& config) {
  if (url_file.empty()) return;
  const auto written = coterie::admin::write_url_file(url_file, config);
  if (!written) config.warnings.push_back(written.error().message);
}

auto open_admin(coterie::Node& node, coterie::accounts::NodeAccounts& users) {
  const auto records = coterie::rest::make_console_port(users.accounts());
  return coterie::admin::Admin::open(node, users, records);
}

auto reload_recorder(coterie::accounts::Audit& audit) {
  return [&audit](const coterie::Result<void>& done) {
    audit.record({.event = "reload", .result = std::string(done ? "ok" : name(done.error().code))});
  };
}

/// Returns the exit code, or nullopt if the node must start again. Sets `comeback` if it must
/// recover as a member first.
std::optional<int> run_node(Config config, const std::string& config_path,
                            std::optional<coterie::Comeback::Order>& comeback) {
  auto log = coterie::make_log(config.log.level, config.log.file, config.log.format);
  if (!log) return complain(log.error());
  for (const std::string& warning : config.warnings) (*log)->warn("node", warning);
  coterie::warn_of_permissions(config, config_path, **log);
  report_bus_errors();
  coterie::raise_descriptor_limit();
  const coterie::SystemClock clock;
  coterie::accounts::NodeAccounts users(config, clock, **log);
  coterie::accounts::Audit& audit = users.accounts().audit();
  coterie::Signals signals(clock, **log, [&log = **log, &audit] {
    log.reopen();
    audit.reopen();
  });
  coterie::Ports ports;
  const auto of_redis = coterie::redis::register_functions();
  std::vector functions(of_redis.begin(), of_redis.end());
  std::unique_ptr<coterie::Node> node;  // set before any shard starts
  if (config.redis.listen) {
    ports.push_back(
        coterie::redis::make_port(config, users.accounts(), proposer_for(node), flusher_for(node)));
  }
  if (config.http.listen) {
    ports.push_back(
        coterie::rest::make_port(config, users.accounts(), public_names_of(node, "http")));
  }
  const auto files = coterie::s3::make_file_service(
      config, users.accounts(), file_store_order_for(node), **log, public_names_of(node, "s3"));
  if (files.port) ports.push_back(*files.port);
  functions.insert(functions.end(), {files.function, coterie::eviction::register_function()});
  const auto first =
      coterie::first_start::make_service(config, users, file_store_order_for(node), **log);
  auto opened_node = coterie::Node::open(std::move(config), record_roles, std::move(ports), **log);
  if (!opened_node) {
    (*log)->error("node", opened_node.error().message);
    return 1;
  }
  node = *std::move(opened_node);
  for (const auto& task : {files.upkeep, coterie::eviction::evictors(), first.task})
    node->add_task(task);
  node->set_functions(functions);
  node->set_file_rules(coterie::s3::file_rules());
  node->report_files_with(files.status);
  node->delay_readiness_with(first.obstacle);
  if (auto opened = users.open(*node); !opened) {
    (*log)->error("accounts", opened.error().message);
    return 1;
  }
  auto admin = open_admin(*node, users);
  if (!admin) {
    (*log)->error("admin", admin.error().message);
    return 1;
  }
  const auto record_reload = reload_recorder(audit);
  node->watch_tls_files(record_reload);
  signals.serve(
      [&node = *node, &log = **log] {
        coterie::admin::warn_of_stop(node, log);
        node.stop();
      },
      [&node = *node, record_reload] { record_reload(node.read_files_again()); });
  users.start();
  const auto outcome = node->run();
  const bool may_restart = users.stop();
  signals.end_service();
  comeback = node->comeback();
  if (outcome) return node->wants_restart() && may_restart ? std::nullopt : std::optional(0);
  return outcome.error().code == coterie::ErrorCode::refused ? exit_restored : 1;
}

int run_and_restart(Config config, const std::string& config_path) {
  while (true) {
    std::optional<coterie::Comeback::Order> comeback;
    if (const auto code = run_node(config, config_path, comeback)) return *code;
    if (!comeback) continue;
    const int code = prepare(config, {.node = coterie::to_hex(comeback->member)}, "");
    if (code != 0) return code;
    if (config.cluster.seeds.empty()) config.cluster.seeds = comeback->seeds;
  }
}

}  // namespace

int main(int argc, char** argv) {
  coterie::occupy_standard_streams();
  stretch_timeouts_for_tests();
  CLI::App app{"One node of a Coterie cluster.\n\nExample:\n  coterie-node --config node.toml"};
  std::string config_path;
  bool check_only = false;
  bool print = false;
  app.add_option("-c,--config", config_path, "the configuration file (TOML)")->take_last();
  std::vector<std::string> options;
  app.add_option("--set", options,
                 "a setting, as in node.zone=a; the variable COTERIE__NODE__ZONE=a does the same")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
  app.add_flag("--check-config", check_only, "check the settings and exit");
  app.add_flag("--print-settings", print, "print every setting, its default and meaning, and exit");
  std::string url_file;
  app.add_option("--url-file", url_file, "write the URL of the admin port to this file");
  app.add_option("--check-ready", url_file, "exit with 0 if the node with this URL file is ready");
  coterie::RecoverOrder recovery;
  add_recovery_options(app, recovery);
  app.set_version_flag("--version", coterie::version_line("coterie-node"));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : exit_usage;
  }
  if (print) {
    std::fputs(coterie::settings_table().c_str(), stdout);
    return 0;
  }
  if (app.count("--check-ready") > 0) return report_ready(url_file);
  if (const auto mistake = recovery_mistake(app, recovery); !mistake.empty()) {
    std::fprintf(stderr, "coterie-node: %s\n", mistake.c_str());
    return exit_usage;
  }
  auto config = settings_from(config_path, options, !recovery.node.empty());
  if (!config) {
    complain(config.error());
    return exit_usage;
  }
  if (auto tls = coterie::load_node_tls(*config, nullptr, check_only); !tls) {
    complain(tls.error());
    return exit_usage;
  }
  if (auto keys = coterie::load_storage_keys(*config); !keys) {
    complain(keys.error());
    return exit_usage;
  }
  if (auto fit = coterie::check_node_paths(*config); !fit) {
    const int code = complain(fit.error());
    return check_only ? exit_usage : code;
  }
  if (check_only) return report_check(*config, config_path);
  if (recovery.is_given()) {
    if (const int code = recover(*config, config_path, recovery); code != 0) return code;
  }
  tell_url(url_file, *config);
  if (recovery.only_prepares) {
    std::printf("the data directory is prepared; start the node: systemctl start coterie\n");
    return 0;
  }
  return run_and_restart(*std::move(config), config_path);
}
