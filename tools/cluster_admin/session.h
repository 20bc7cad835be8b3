#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "ring/node_names.h"
#include "tools/cluster_admin/fetch.h"
#include "tools/cluster_admin/views/views.h"

/// Functions that all commands of cluster-admin use to ask nodes and to print results.
namespace coterie::admin_tool {

inline constexpr int exit_well = 0;
inline constexpr int exit_degraded = 1;
inline constexpr int exit_usage = 2;
inline constexpr int exit_unreachable = 5;

/// The URL path of a short document with the cluster's id, number of replicas and buckets. It
/// describes only one partition.
inline constexpr const char* buckets_path = "/v1/ring?partition=0";

/// The options that all commands share. Other options are declared beside the command that uses
/// them.
struct Options {
  std::string command;  ///< the name of the command being run
  std::string node = "127.0.0.1:7403";
  /// The node that a command without --node asks first. Empty if that is unknown.
  std::string usual_node = node;
  /// " --profile FILE" if the user has typed that option, for suggested commands.
  std::string profile_option = {};
  bool json = false;
  tool::Access access = {};
};

using View = Result<Rendered> (*)(const std::string&, bool);

/// Prints an error on standard error. With --json, also prints it as JSON on standard output,
/// unless `code` is exit_well. Returns `code`.
int complain(const Options& options, int code, const Error& error);
/// Prints the error message `text` on standard error, and returns the exit code `code`. With
/// --json, also prints the message as JSON on standard output, with an ErrorCode that fits the exit
/// code.
int complain(const Options& options, int code, const std::string& text);
/// Prints what is wrong with the command line, and which --help explains it. Returns exit_usage.
int usage_error(const Options& options, const std::string& text);

/// Prints an error saying that the node's answer could not be parsed, and why. Returns
/// exit_unreachable.
int not_understood(const Options& options, const std::string& why);

/// Returns true if standard output is a terminal and NO_COLOR is not set.
[[nodiscard]] bool wants_color();

/// Sends GET `path` to the node that --node names, and returns its answer. If that fails, prints
/// the error and returns the exit code.
[[nodiscard]] std::expected<Fetched, int> ask(const Options& options, const std::string& path);
/// Like ask(), but returns the parsed document.
[[nodiscard]] std::expected<Json, int> ask_json(const Options& options, const std::string& path);
/// Sends a GET to the same node as ask(), but prints nothing and accepts any answer.
[[nodiscard]] Result<Fetched> ask_quietly(const Options& options, const std::string& path);
/// Returns " --node HOST:PORT" for the current node, or an empty string if it is the default node.
/// Append this to commands suggested to the user, so that they go to the same node.
[[nodiscard]] std::string again(const Options& options);
/// Called after a refusal. Returns the order or plan hash to try next, or nullopt to give up.
using Retry = std::function<std::optional<std::string>()>;
/// Sends one node an order that may take a long time, and returns the answer. On failure, prints
/// the error and returns the exit code.
[[nodiscard]] std::expected<std::string, int> tell_one(const Options& options, const Address& door,
                                                       const std::string& path,
                                                       const std::string& order,
                                                       const Retry& next_order = {});
/// Like tell_one(), for the node that --node names.
[[nodiscard]] std::expected<std::string, int> tell_node(const Options& options,
                                                        const std::string& path,
                                                        const std::string& order,
                                                        const Retry& next_order = {});
/// What a command has done. With --json, show_done() prints it like this: {"format": 1, "action":
/// "cancel", "shards": 4}, where `what` is "shards" and `count` is 4. Without --json, it prints
/// only `words`.
struct Done {
  std::string action;
  std::string what;
  std::uint64_t count = 0;
};
int show_done(const Options& options, const Done& done, const std::string& words);
/// Asks the node for the names of all nodes. Returns none if it does not tell them.
[[nodiscard]] NodeNames ask_names(const Options& options);
/// Replaces the node ids in a JSON document by the nodes' names, for display. See with_names().
[[nodiscard]] std::string for_people(const Options& options, const std::string& document);
/// Prints a document. `view` formats it for people; with --json, it is printed unchanged. Returns
/// the exit code.
int show(const Options& options, const std::string& document, View view);
int show(const Options& options, const std::string& document, const Result<Rendered>& rendered);

/// The nodes that a command queries: first the node given by --node, then the other members that
/// this node sees as alive or suspect. Nodes that have left or are waiting to join hold no data, so
/// members_of() includes them only if `with_others` is true.
struct Members {
  std::string status;  // the /v1/status document of the node that --node names
  std::vector<std::string> ids;
  std::vector<Address> doors;  // the admin door of each node
  tool::Access access = {};
};
[[nodiscard]] std::expected<Members, int> members_of(const Options& options,
                                                     bool with_others = false);
/// Like members_of(), but reads a /v1/status document, and prints nothing.
[[nodiscard]] Result<Members> members_in_status(const Options& options, const std::string& status,
                                                bool with_others = false);
/// Queries all nodes and returns the JSON that `cluster-admin status --json` prints. If the node
/// given with --node does not answer, prints the error and returns an exit code instead.
[[nodiscard]] std::expected<std::string, int> status_of_all(const Options& options);
/// Sends GET `path` to all members. Returns their answers, merged into one document by
/// merge_answers().
[[nodiscard]] std::string answers_of(const Members& members, const std::string& path);
/// The result of tell(), which sends a JSON order to every member and prints the members that
/// failed. Each member answers with a count, such as how many partitions it will repair. The
/// parameter `what` names the JSON field with that count.
struct Told {
  std::vector<std::string> ids;  // the members whose count was not 0
  // The counts of all members, added up.
  std::uint64_t sum = 0;
  int code = exit_well;  // the exit code for the command
};
[[nodiscard]] Told tell(const Options& options, const Members& members, const std::string& path,
                        const std::string& order, const std::string& what);
/// Tells the members to stop their `work`, such as "scrub", and prints whether any was in progress.
/// `what` is as for tell(). Returns the exit code.
int cancel_work(const Options& options, const Members& members, const std::string& path,
                const std::string& what, const std::string& work);
/// Returns the id of a node. `text` is its name, its address or the beginning of its id. If several
/// nodes have had this address, members are preferred, and then live nodes. If it is still unclear
/// which node is meant, prints an error and returns the exit code.
[[nodiscard]] std::expected<std::string, int> member_named(const Options& options,
                                                           const Members& members,
                                                           const std::string& text);
/// Returns the id of the node that `text` names, like member_named(). `status` is a /v1/status or
/// /v1/members document. If it is unclear which node is meant, returns a message for the user.
/// Unlike member_named(), this prints nothing.
[[nodiscard]] std::expected<std::string, std::string> node_named(const std::string& status,
                                                                 const std::string& text);

}  // namespace coterie::admin_tool
