#include <filesystem>
#include <string>
#include <utility>

#include "bench/compare/systems.h"
#include "bench/protocols/mongo_message.h"

namespace coterie::bench {
namespace {

constexpr std::size_t mongo_members = 3;

/// Sends a command to the database "admin". Returns true if `field` of the reply is true.
bool ask_mongo(std::uint16_t port, BsonDocument command, std::string_view field) {
  const auto is_whole = [](std::string_view bytes) {
    const auto reply = first_mongo_reply(bytes);
    return !reply || reply->has_value();
  };
  const std::string answer =
      ask_server(port, mongo_message(command.text("$db", "admin")), is_whole);
  const auto reply = first_mongo_reply(answer);
  return reply && *reply && (*reply)->body[field].is_true();
}

/// Takes the next step towards a replica set whose primary is at the first port. Returns true once
/// the set is complete.
bool form_replica_set(const std::vector<std::uint16_t>& ports) {
  if (!all_accept(ports)) return false;
  const auto is = [&ports](std::size_t member, std::string_view role) {
    return ask_mongo(ports[member], BsonDocument().number("hello", 1), role);
  };
  if (is(0, "isreplicaset")) {  // the server has no configuration yet
    std::vector<BsonDocument> members(ports.size());
    for (std::uint32_t i = 0; i < ports.size(); ++i) {
      members[i].number("_id", i).text("host", "127.0.0.1:" + std::to_string(ports[i]));
    }
    const auto set = BsonDocument().text("_id", "bench").array("members", members);
    ask_mongo(ports[0], BsonDocument().document("replSetInitiate", set), "ok");
  } else if (is(0, "secondary")) {
    ask_mongo(ports[0], BsonDocument().number("replSetStepUp", 1), "ok");
  }
  return is(0, "isWritablePrimary") && is(1, "secondary") && is(2, "secondary");
}

}  // namespace

Result<RunningSystem> start_mongodb(const System& system, const Place& place) {
  const auto ports = free_ports(mongo_members);
  if (!ports) return std::unexpected(ports.error());
  RunningSystem running;
  for (const std::uint16_t port : *ports) {
    const std::string data = place.directory + "/mongo" + std::to_string(port);
    std::error_code ignored;  // mongod reports a missing directory itself
    std::filesystem::create_directory(data, ignored);
    auto added =
        running.add({find_program(std::string(system.program)).value_or(""), "--replSet=bench",
                     "--bind_ip=127.0.0.1", "--port=" + std::to_string(port), "--nounixsocket",
                     "--dbpath=" + data, "--setParameter=diagnosticDataCollectionEnabled=false",
                     // By default, a member waits 15 s for its clients before it stops.
                     "--setParameter=shutdownTimeoutMillisForSignaledShutdown=0",
                     // With hundreds of requests in progress, most would be logged as slow.
                     "--slowms=60000"},
                    place);
    if (!added) return std::unexpected(added.error());
  }
  running.sessions = pooled_sessions_to({.servers = {{.host = "127.0.0.1", .port = ports->front()}},
                                         .make_protocol = mongo_protocol,
                                         .route = {}});
  return when_ready(std::move(running), [&ports] { return form_replica_set(*ports); });
}

}  // namespace coterie::bench
