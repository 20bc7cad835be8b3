#include <array>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/streams/entry_commands.h"
#include "node/ports/redis/commands/streams/group_commands.h"
#include "node/ports/redis/commands/streams/info_command.h"
#include "node/ports/redis/commands/streams/read_commands.h"

namespace coterie::redis {

Group stream_commands() {
  constexpr Keys after_subcommand{.first = 2, .last = 2};
  constexpr Keys after_options{.find = keys_of_xread};
  static constexpr std::array commands = {
      data_row("xadd", -5, write | fast, xadd, "Adds an entry to a stream, and may trim it."),
      data_row("xtrim", -4, write, xtrim, "Removes the oldest entries of a stream."),
      data_row("xdel", -3, write | fast, xdel, "Removes entries by their ids."),
      data_row("xlen", 2, readonly | fast, xlen, "Counts the entries of a stream."),
      data_row("xrange", -4, readonly, with<xrange, End::front>,
               "Returns the entries in a range of ids."),
      data_row("xrevrange", -4, readonly, with<xrange, End::back>,
               "Returns the entries in a range of ids, the newest first."),
      data_row("xsetid", -3, write | fast, xsetid, "Sets the last id of a stream."),
      data_row("xread", -4, readonly | blocking, xread,
               "Returns the entries after an id, and may wait for one.", after_options),
      data_row("xreadgroup", -7, write | blocking, xread,
               "Gives a consumer entries that its group has not had, and may wait for one.",
               after_options),
      data_row("xgroup", -2, write, xgroup,
               "Manages groups: CREATE, SETID, DESTROY, CREATECONSUMER, DELCONSUMER.",
               after_subcommand),
      data_row("xack", -4, write | fast, xack, "Acknowledges pending entries of a group."),
      data_row("xpending", -3, readonly, xpending, "Describes the pending entries of a group."),
      data_row("xclaim", -6, write | fast, xclaim, "Gives pending entries to another consumer."),
      data_row("xautoclaim", -6, write | fast, xautoclaim,
               "Gives the entries that have been pending for long to another consumer."),
      data_row("xinfo", -2, readonly, xinfo, "Describes a stream: STREAM, GROUPS, CONSUMERS.",
               after_subcommand),
  };
  return {.name = "stream", .commands = commands};
}

}  // namespace coterie::redis
