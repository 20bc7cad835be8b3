#include <csignal>
#include <variant>

#include "base/env/posix/descriptors.h"
#include "client/client.h"
#include "tools/cli/profile.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/connect.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

Exit run_feed_command(Arguments arguments) {
  const bool analyzes = arguments.command == Command::analyze;
  FeedChoice& feed = arguments.feed;
  if (analyzes) feed.follows = feed.every_ms != 0;
  const Interruption interruption;
  if (feed.follows) Interruption::guard_against_stalled_errors();
  auto client = feed.follows ? wait_for_cluster(arguments, {interruption, true, 0})
                             : client::Client::connect(client_options(arguments));
  if (interruption.signal() != 0) {
    if (!feed.follows) Interruption::end_by(interruption.signal());
    return Exit::success;
  }
  if (!client) return complain(arguments, client.error());
  return (analyzes ? run_analyze : run_changes)(arguments, *client, interruption);
}

Exit run(Arguments arguments) {
  if (arguments.has_usual_seeds) arguments.seeds = usual_addresses(NodePort::client);
  if (is_collecting(arguments)) return run_collect(arguments);
  if (arguments.is_dry_run) return run_dry_import(arguments);
  if (arguments.command == Command::lock || arguments.command == Command::elect) {
    return run_with_lock(arguments);
  }
  if (arguments.command == Command::changes || arguments.command == Command::analyze) {
    return run_feed_command(arguments);
  }
  const bool follows =
      arguments.command == Command::watch && !arguments.coordination.known_revision;
  auto client = follows ? wait_for_cluster(arguments, {})
                        : client::Client::connect(client_options(arguments));
  if (!client) return complain(arguments, client.error());
  switch (arguments.command) {
    case Command::get:
      return run_get(arguments, *client);
    case Command::put:
      return run_put(arguments, *client);
    case Command::remove:
      return (arguments.removes_range ? run_remove_range : run_remove)(arguments, *client);
    case Command::add:
      return run_add(arguments, *client);
    case Command::typed:
      return run_typed(arguments, *client);
    case Command::watch:
      return run_watch(arguments, *client);
    case Command::changes:
    case Command::analyze:
    case Command::lock:
    case Command::elect:
      break;
    case Command::import:
    case Command::compare:
      return run_import_or_compare(arguments, *client);
    case Command::export_:
      warn_of_empty_range(arguments);
      return run_export(arguments, *client);
    case Command::find:
      return run_find(arguments, *client);
  }
  return Exit::usage;
}

}  // namespace
}  // namespace coterie::tool

int main(int argc, char** argv) {
  coterie::occupy_standard_streams();
  // Ignore SIGPIPE, which would end the program. Sockets and standard output then report an error
  // instead, which finish_output() handles.
  std::signal(SIGPIPE, SIG_IGN);
  const auto parsed = coterie::tool::parse_arguments(argc, argv);
  if (const int* code = std::get_if<int>(&parsed)) return *code;
  const auto exit = coterie::tool::run(std::get<coterie::tool::Arguments>(parsed));
  return static_cast<int>(coterie::tool::finish_output(exit));
}
