#include "tools/cluster_admin/session.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>
#include <utility>

#include "tools/cli/error_json.h"
#include "tools/cluster_admin/upgrade_advice.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"
#include "tools/cluster_admin/views/plan_views.h"
#include "tools/cluster_admin/views/status_merge.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

int unreachable(const Options& options, const std::string& why) {
  return complain(
      options, exit_unreachable,
      "cannot reach the node at " + options.node + ": " + why +
          "\nCheck that coterie-node is running there, and that this is its admin address "
          "(listen.admin): see its configuration file or its log."
          "\nTo ask another node: cluster-admin " +
          options.command + " --node HOST:PORT (or set COTERIE_ADMIN)");
}

/// Returns the error that a node's answer contains, or nullopt if it contains none.
std::optional<Error> error_in(const Fetched& answer) {
  const Json document = Json::parse(answer.body, nullptr, false);
  if (!document.is_object() || !document.contains("error")) return std::nullopt;
  const auto& error = document.at("error");
  if (!error.is_object()) return std::nullopt;
  Error out{.code = ErrorCode::internal, .message = error.value("message", "")};
  const auto code = error.value("code", "");
  for (auto i = static_cast<int>(ErrorCode::invalid_argument);
       i <= static_cast<int>(last_error_code); ++i) {
    if (name(static_cast<ErrorCode>(i)) == code) out.code = static_cast<ErrorCode>(i);
  }
  return out;
}

std::string no_admin_door(const Fetched& answer) {
  return "a web server answers there, but it is not the admin port of a node (HTTP status " +
         std::to_string(answer.status) + ")";
}

/// Returns true if the response is JSON from a Coterie node, not a page from an unrelated server.
bool is_document(const Fetched& answer) {
  const Json document = Json::parse(answer.body, nullptr, false);
  return answer.status == 200 && document.is_object() && document.contains("format");
}

bool is_usage(const Fetched& answer) {
  return answer.status == 400 || answer.status == 404;
}

/// Adds advice to the error of a wrong command, if the node that has refused it is old.
Error usage_refusal(const tool::Access& access, const Address& node, const std::string& path,
                    Error error) {
  bool lacks_path = false;
  if (error.code == ErrorCode::not_found) {  // this may also be about a node or a user
    const auto bare = fetch(access, node, path.substr(0, path.find('?')));
    lacks_path = bare && bare->status == 404;
  }
  const auto members = fetch(access, node, "/v1/members");
  if (members) error.message = with_upgrade_advice(error, lacks_path, members->body);
  return error;
}

template <class Keep>
void keep_if_any(std::vector<Json>& nodes, Keep keep) {
  if (std::ranges::any_of(nodes, keep)) std::erase_if(nodes, std::not_fn(keep));
}

std::string names_of(const auto& nodes) {
  std::string out;
  for (const Json& node : nodes) {
    out += (out.empty() ? "" : ", ") + node.at("id").get<std::string>().substr(0, 8);
  }
  return out;
}

std::vector<NodeAnswer> named(const Members& members, std::vector<Result<Fetched>> answers) {
  std::vector<NodeAnswer> out;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    out.push_back({members.ids[i], std::move(answers[i])});
  }
  return out;
}

}  // namespace

int complain(const Options& options, int code, const Error& error) {
  std::fprintf(stderr, "cluster-admin: %s\n", error.message.c_str());
  if (options.json && code != exit_well) std::printf("%s\n", tool::to_json(error).c_str());
  return code;
}

int complain(const Options& options, int code, const std::string& text) {
  ErrorCode kind = ErrorCode::refused;
  if (code == exit_usage) kind = ErrorCode::invalid_argument;
  if (code == exit_unreachable) kind = ErrorCode::unavailable;
  return complain(options, code, Error{.code = kind, .message = text});
}

int usage_error(const Options& options, const std::string& text) {
  return complain(options, exit_usage,
                  text + "\nSee: cluster-admin " + options.command + " --help");
}

int not_understood(const Options& options, const std::string& why) {
  return complain(
      options, exit_unreachable,
      "cannot read the answer of " + options.node + ": " + why +
          "\nCheck that this is the admin address (listen.admin) of a node, and that the node "
          "and cluster-admin have the same version.");
}

bool wants_color() {
  const char* no_color = std::getenv("NO_COLOR");
  return isatty(STDOUT_FILENO) == 1 && (no_color == nullptr || *no_color == '\0');
}

std::expected<Fetched, int> ask(const Options& options, const std::string& path) {
  const auto door = Address::parse(options.node);
  if (!door) return std::unexpected(usage_error(options, "--node: " + door.error().message));
  auto fetched = fetch(options.access, *door, path);
  if (!fetched) return std::unexpected(unreachable(options, fetched.error().message));
  if (is_document(*fetched)) return *std::move(fetched);
  auto error = error_in(*fetched);
  if (!error) return std::unexpected(unreachable(options, no_admin_door(*fetched)));
  if (is_usage(*fetched)) {
    return std::unexpected(
        complain(options, exit_usage, usage_refusal(options.access, *door, path, *error)));
  }
  if (error->code == ErrorCode::unauthenticated || error->code == ErrorCode::forbidden) {
    return std::unexpected(complain(options, exit_degraded, *error));
  }
  error->message = "the node at " + options.node + " cannot answer this now: " + error->message;
  if (path != "/v1/status") {
    error->message += "\nTo see why: cluster-admin status --node " + options.node;
  }
  return std::unexpected(complain(options, exit_unreachable, *error));
}

std::expected<Json, int> ask_json(const Options& options, const std::string& path) {
  const auto asked = ask(options, path);
  if (!asked) return std::unexpected(asked.error());
  return Json::parse(asked->body);
}

Result<Fetched> ask_quietly(const Options& options, const std::string& path) {
  const auto address = Address::parse(options.node);
  return address ? fetch(options.access, *address, path) : std::unexpected(address.error());
}

std::string again(const Options& options) {
  return options.profile_option +
         (options.node == options.usual_node ? "" : " --node " + options.node);
}

std::expected<std::string, int> tell_one(const Options& options, const Address& door,
                                         const std::string& path, const std::string& order,
                                         const Retry& next_order) {
  auto answer = post_patiently(options.access, door, path, order);
  while (next_order && answer && !is_document(*answer)) {
    const auto error = error_in(*answer);
    const auto next = error && error->code == ErrorCode::refused ? next_order() : std::nullopt;
    if (!next) break;
    answer = post_patiently(options.access, door, path, *next);
  }
  if (!answer) {
    Error error = answer.error();
    error.message = "cannot reach the node at " + door.text() + ": " + error.message;
    if (error.code == ErrorCode::unknown_outcome) {
      error.message +=
          "\nThe node may have carried out the command all the same. To find out: cluster-admin "
          "plan, and cluster-admin transfers";
    }
    return std::unexpected(complain(options, exit_unreachable, error));
  }
  if (is_document(*answer)) return answer->body;
  auto error = error_in(*answer);
  if (!error) {
    return std::unexpected(
        complain(options, exit_unreachable,
                 "cannot reach the node at " + door.text() + ": " + no_admin_door(*answer)));
  }
  error->message = ask_names(options).added_to(with_short_ids(error->message));
  if (!is_usage(*answer)) return std::unexpected(complain(options, exit_degraded, *error));
  return std::unexpected(
      complain(options, exit_usage, usage_refusal(options.access, door, path, *error)));
}

std::expected<std::string, int> tell_node(const Options& options, const std::string& path,
                                          const std::string& order, const Retry& next_order) {
  const auto address = Address::parse(options.node);
  if (!address) return std::unexpected(usage_error(options, "--node: " + address.error().message));
  return tell_one(options, *address, path, order, next_order);
}

int show_done(const Options& options, const Done& done, const std::string& words) {
  const Json document = {{"format", 1}, {"action", done.action}, {done.what, done.count}};
  std::printf("%s\n", options.json ? document.dump().c_str() : words.c_str());
  return exit_well;
}

NodeNames ask_names(const Options& options) {
  const auto members = ask_quietly(options, "/v1/members");
  return members ? names_in(members->body) : NodeNames();
}

std::string for_people(const Options& options, const std::string& document) {
  const bool has_ids = with_short_ids(document).size() != document.size();
  if (options.json || !has_ids) return document;
  const bool has_names = document.contains(R"("node_name":)");
  return with_names(document, has_names ? names_in(document) : ask_names(options));
}

int show(const Options& options, const std::string& document, View view) {
  return show(options, document, view(for_people(options, document), wants_color()));
}

int show(const Options& options, const std::string& document, const Result<Rendered>& rendered) {
  if (!rendered) return not_understood(options, rendered.error().message);
  const std::string& text = options.json ? document : rendered->text;
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
  return rendered->is_well ? exit_well : exit_degraded;
}

std::expected<Members, int> members_of(const Options& options, bool with_others) {
  const auto asked = ask(options, "/v1/status");
  if (!asked) return std::unexpected(asked.error());
  auto members = members_in_status(options, asked->body, with_others);
  if (!members) return std::unexpected(not_understood(options, members.error().message));
  return *std::move(members);
}

Result<Members> members_in_status(const Options& options, const std::string& status,
                                  bool with_others) {
  const auto others = other_doors(status);
  if (!others) return std::unexpected(others.error());
  Members out{.status = status,
              .ids = {},
              .doors = {},
              .access = with_advertised_nodes(options.access, options.node, status)};
  const auto document = Json::parse(status);
  bool is_member = true;
  for (const auto& node : document.at("nodes")) {
    if (!node.at("self").get<bool>()) continue;
    out.ids.push_back(node.at("id").get<std::string>());
    is_member = node.at("member").get<bool>();
  }
  out.ids.resize(1);
  out.doors.push_back(*Address::parse(options.node));
  if (!is_member && !with_others && std::ranges::any_of(*others, &OtherDoor::is_member)) {
    out.ids.clear();
    out.doors.clear();
  }
  for (const auto& other : *others) {
    if (!other.is_member && !with_others) continue;
    out.ids.push_back(other.id);
    out.doors.push_back(other.door);
  }
  return out;
}

std::expected<std::string, int> member_named(const Options& options, const Members& members,
                                             const std::string& text) {
  auto named = node_named(members.status, text);
  if (!named) return std::unexpected(complain(options, exit_usage, named.error()));
  return *std::move(named);
}

std::expected<std::string, std::string> node_named(const std::string& status,
                                                   const std::string& text) {
  const auto document = Json::parse(status);
  std::vector<Json> at_address;
  for (const auto& node : document.at("nodes")) {
    const bool is_at = std::ranges::any_of(node.at("addresses"), [&text](const Json& address) {
      return address.is_string() && address.get<std::string>() == text;
    });
    if (is_at) at_address.push_back(node);
  }
  // Several nodes may be listed with this address, because a new node can reuse the address of one
  // that has left. Prefer members, and then live nodes.
  keep_if_any(at_address, [](const Json& node) { return node.at("member").get<bool>(); });
  keep_if_any(at_address, [](const Json& node) { return node.at("state") == "alive"; });
  if (at_address.size() == 1) return at_address.front().at("id").get<std::string>();
  if (!at_address.empty()) {
    return std::unexpected("several nodes have the address " + text +
                           ". Give the id of one instead: " + names_of(at_address));
  }
  const auto found = names_in(status).find(text);
  if (!found) return std::unexpected(found.error().message);
  return found->id;
}

std::expected<std::string, int> status_of_all(const Options& options) {
  const std::string path = "/v1/status";
  const auto asked = ask(options, path);
  if (!asked) return std::unexpected(asked.error());
  const auto doors = other_doors(asked->body);
  // The answer is not a valid /v1/status document. Return it anyway: the caller will fail to parse
  // it too, and report the error.
  if (!doors) return asked->body;
  std::vector<Address> addresses;
  for (const auto& other : *doors) addresses.push_back(other.door);
  auto answers =
      fetch_all(with_advertised_nodes(options.access, options.node, asked->body), addresses, path);
  std::vector<OtherAnswer> others;
  for (std::size_t i = 0; i < doors->size(); ++i) {
    others.push_back({(*doors)[i].id, std::move(answers[i])});
  }
  return merge_status(*asked, others).value_or(asked->body);
}

std::string answers_of(const Members& members, const std::string& path) {
  return merge_answers(named(members, fetch_all(members.access, members.doors, path)));
}

Told tell(const Options& options, const Members& members, const std::string& path,
          const std::string& order, const std::string& what) {
  Told out;
  Error wrong;
  for (const auto& [id, answer] :
       named(members, post_all(members.access, members.doors, path, order))) {
    const auto document = answer ? Json::parse(answer->body, nullptr, false) : Json();
    if (answer && answer->status == 200 && document.is_object() && document.contains(what)) {
      const auto count = document.at(what).get<std::uint64_t>();
      out.sum += count;
      if (count > 0) out.ids.push_back(id);
      continue;
    }
    const auto said = answer ? error_in(*answer) : std::optional(answer.error());
    out.code = answer && is_usage(*answer) ? exit_usage : exit_degraded;
    wrong.code = said ? said->code : ErrorCode::internal;
    const auto why = said ? said->message : no_admin_door(*answer);
    // The order itself is invalid, so the other nodes would refuse it too.
    if (out.code == exit_usage) {
      const auto at =
          static_cast<std::size_t>(std::ranges::find(members.ids, id) - members.ids.begin());
      wrong = usage_refusal(members.access, members.doors.at(at), path, {wrong.code, why});
      break;
    }
    wrong.message += (wrong.message.empty() ? "" : "\n");
    wrong.message += "node " + id.substr(0, 8) + " did not carry out the command: " + why;
  }
  if (out.code == exit_well) return out;
  wrong.message = names_in(members.status).added_to(wrong.message);
  complain(options, out.code, wrong);
  return out;
}

int cancel_work(const Options& options, const Members& members, const std::string& path,
                const std::string& what, const std::string& work) {
  const Told told = tell(options, members, path, R"({"action":"cancel"})", what);
  if (told.code != exit_well) return told.code;
  return show_done(
      options, {.action = "cancel", .what = what, .count = told.sum},
      told.sum > 0 ? "the " + work + " is being stopped" : "no " + work + " is in progress");
}

}  // namespace coterie::admin_tool
