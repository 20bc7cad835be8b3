#include <doctest/doctest.h>
#include <httplib.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <future>
#include <mutex>

#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/text.h"
#include "node/ports/admin/http/http_server.h"
#include "node/ports/admin/routes.h"
#include "tests/unit/admin/samples.h"
#include "tests/unit/admin/served_routes.h"
#include "tools/cluster_admin/fetch.h"

namespace coterie::http_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using Json = nlohmann::ordered_json;

namespace {

struct Door : AnyDoor {
  Json json(const std::string& path, int expected) const {
    const auto fetched = get(path);
    CHECK(fetched.status == expected);
    return Json::parse(fetched.body);
  }
};

int connected_to(std::uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(port);
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(::connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0);
  return fd;
}

/// Sends `bytes` to the door. Returns everything that the door answers until it closes the
/// connection.
std::string answer_to(const std::string& bytes, std::uint16_t port, bool is_end = false) {
  const int fd = connected_to(port);
  // The door may close the connection before it has read everything, so an error of send() is
  // ignored.
  (void)::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (is_end) (void)::shutdown(fd, SHUT_WR);
  std::string out;
  std::array<char, 4096> part{};
  for (auto n = ::recv(fd, part.data(), part.size(), 0); n > 0;
       n = ::recv(fd, part.data(), part.size(), 0)) {
    out.append(part.data(), static_cast<std::size_t>(n));
  }
  ::close(fd);
  return out;
}

}  // namespace

TEST_CASE("every path answers with its document") {
  Door door;
  CHECK(door.json("/healthz", 200)["ready"] == true);
  CHECK(door.json("/v1/status", 200)["verdict"]["level"] == "ok");
  CHECK(door.json("/v1/members", 200)["nodes"].size() == 3);
  CHECK(door.json("/v1/ring?partition=5", 200)["partitions"][0]["partition"] == 5);
  const auto config = door.json("/v1/config", 200);
  CHECK(config["settings"].size() > 10);
  // This W comes from the cluster's epoch, not from the configuration file.
  CHECK(config["buckets"][0]["w"] == 2);
  CHECK(door.json("/v1/explain?key_base64=" + percent_encoded("YQ=="), 200)["key"] == "a");
  CHECK(door.json("/v1/explain?key=" + percent_encoded("a b&c=d%"), 200)["key"] == "a b&c=d%");
  const auto metrics = door.get("/metrics");
  CHECK(metrics.status == 200);
  CHECK(metrics.body.starts_with("# HELP coterie_"));
}

TEST_CASE("what is wrong with a request is said in JSON") {
  Door door;
  const auto unknown = door.json("/v1/nothing", 404);
  CHECK(unknown["format"] == 1);
  CHECK(unknown["error"]["code"] == "not_found");
  CHECK(unknown["error"]["message"].get<std::string>().find("/v1/status") != std::string::npos);
  for (const char* wrong : {"-1", "64", "4294967296", "x", "", "1x", "99999999999999999999"}) {
    CAPTURE(wrong);
    const auto answer = door.json(std::string("/v1/ring?partition=") + wrong, 400);
    CHECK(answer["error"]["message"] == "partition should be a number from 0 to 63");
  }
  CHECK(door.json("/v1/explain", 400)["error"]["code"] == "invalid_argument");
  CHECK(door.json("/v1/explain?key=a&bucket=b", 404)["error"]["code"] == "unknown_bucket");
  CHECK(door.get("/" + std::string(10000, 'a')).status >= 400);

  httplib::Client other("127.0.0.1", door.http->address().port);
  const auto posted = other.Post("/v1/status", "x", "text/plain");
  REQUIRE(posted);
  CHECK(posted->status == 405);
  CHECK(Json::parse(posted->body)["error"]["message"] == "/v1/status accepts only GET");
  const auto deleted = other.Delete("/v1/status");
  REQUIRE(deleted);
  CHECK(deleted->status == 405);
  CHECK(Json::parse(deleted->body)["error"]["message"] ==
        "the admin port accepts only GET and POST");
}

TEST_CASE("an order is a JSON object that says what to do, on all shards") {
  Door door;
  const auto order = [&](const std::string& body) {
    const auto answers = admin_tool::post_all({}, {door.http->address()}, "/v1/handoff", body);
    REQUIRE(answers[0]);
    return std::pair(answers[0]->status, Json::parse(answers[0]->body));
  };
  const std::string cancel = R"({"action":"cancel","target":")" + to_hex(node_id(2)) + "\"}";
  const auto [status, done] = order(cancel);
  CHECK(status == 200);
  CHECK(done.dump() == R"({"format":1,"action":"cancel","hints":5})");
  CHECK(order(R"({"action":"pause"})").first == 200);
  for (const char* wrong :
       {"", "x", "[]", "{}", R"({"action":"stop"})", R"({"action":"cancel"})",
        R"({"action":"cancel","target":"12"})", R"({"action":["pause"]})", R"({"action":-1})"}) {
    CAPTURE(wrong);
    const auto [code, answer] = order(wrong);
    CHECK(code == 400);
    CHECK(answer["error"]["code"] == "invalid_argument");
  }
  door.outcomes = std::vector<Result<std::uint64_t>>{1, fail(ErrorCode::not_found, "none of it")};
  CHECK(order(cancel).second["hints"] == 1);
  door.outcomes = std::vector<Result<std::uint64_t>>{1, fail(ErrorCode::overloaded, "busy")};
  CHECK(order(cancel).first == 503);
  // Any web page can make a browser send plain text to this door, so the door refuses it.
  httplib::Client other("127.0.0.1", door.http->address().port);
  const auto plain = other.Post("/v1/handoff", R"({"action":"pause"})", "text/plain");
  REQUIRE(plain);
  CHECK(plain->status == 400);
}

TEST_CASE("a request for another host's name, or by a page of another site, is refused") {
  Door door;
  const auto answer = [&](const std::string& method, const std::string& headers) {
    return answer_to(method + " /v1/members HTTP/1.1\r\n" + headers + "\r\n",
                     door.http->address().port);
  };
  CHECK(answer("GET", "Host: 10.0.0.1:7403\r\n").starts_with("HTTP/1.1 200"));
  CHECK(answer("GET", "").starts_with("HTTP/1.1 200"));
  const auto rebound = answer("GET", "Host: evil.example:7403\r\n");
  CHECK(rebound.starts_with("HTTP/1.1 403"));
  CHECK(rebound.find("admin.allowed_hosts") != std::string::npos);
  CHECK(answer("GET", "Host: 10.0.0.1\r\nOrigin: null\r\n").starts_with("HTTP/1.1 403"));
  CHECK(answer("OPTIONS", "Host: 10.0.0.1\r\nOrigin: http://evil.example\r\n")
            .starts_with("HTTP/1.1 403"));
  CHECK(answer("GET", "Host: 10.0.0.1\r\nHost: evil.example\r\n").starts_with("HTTP/1.1 400"));
  CHECK(answer("GET", "Host: 10.0.0.1\r\nOrigin: http://10.0.0.1\r\nOrigin: null\r\n")
            .starts_with("HTTP/1.1 400"));
  // httplib refuses the malformed Range header by itself. The foreign host must be refused before
  // that.
  CHECK(answer("GET", "Host: evil.example\r\nRange: x\r\n").starts_with("HTTP/1.1 403"));
  CHECK(answer_to("GET /healthz HTTP/1.0\r\n\r\n", door.http->address().port)
            .starts_with("HTTP/1.1 200"));
  const std::string drain = R"({"force":true})";
  CHECK(answer_to("POST /v1/drain HTTP/1.1\r\nHost: evil.example\r\nContent-Type: "
                  "application/json\r\nContent-Length: 14\r\n\r\n" +
                      drain,
                  door.http->address().port)
            .starts_with("HTTP/1.1 403"));
  CHECK(door.stops == 0);
}

TEST_CASE("a Range header changes no answer") {
  Door door;
  httplib::Client client("127.0.0.1", door.http->address().port);
  const std::string whole = door.get("/v1/members").body;
  for (const char* range :
       {"bytes=0-9", "bytes=0-1,5-6", "bytes=999999-", "bytes=0-1,x", "lines=1"}) {
    CAPTURE(range);
    const auto answer = client.Get("/v1/members", {{"Range", range}});
    REQUIRE(answer);
    CHECK(answer->status == 200);
    CHECK(answer->body == whole);
  }
}

TEST_CASE("the size limit of an order holds however its body is sent") {
  Door door;
  const auto post = [&](std::size_t padding, bool is_chunked) {
    const std::string body = R"({"action":"pause"})" + std::string(padding, ' ');
    httplib::Client client("127.0.0.1", door.http->address().port);
    const auto chunks = [&body](std::size_t offset, httplib::DataSink& sink) {
      const std::size_t size = std::min<std::size_t>(body.size() - offset, 10000);
      if (size == 0) {
        sink.done();
        return true;
      }
      return sink.write(body.data() + offset, size);
    };
    const auto answer = is_chunked ? client.Post("/v1/handoff", chunks, "application/json")
                                   : client.Post("/v1/handoff", body, "application/json");
    REQUIRE(answer);
    return std::pair(answer->status, Json::parse(answer->body));
  };
  for (const bool is_chunked : {false, true}) {
    CAPTURE(is_chunked);
    CHECK(post(limits::admin_request_bytes - 18, is_chunked).first == 200);
    const auto [status, answer] = post(limits::admin_request_bytes - 17, is_chunked);
    CHECK(status == 413);
    CHECK(answer["error"]["code"] == "too_large");
  }
}

TEST_CASE("names that are not UTF-8 are refused; keys may be any bytes") {
  Door door;
  const auto wrong = door.json("/v1/explain?key=a&bucket=caf%E9", 400);
  CHECK(wrong["error"]["message"] == "the parameter \"bucket\" is not UTF-8");
  CHECK(door.json("/v1/explain?key=caf%E9", 200)["key_base64"] == "Y2Fm6Q==");
  CHECK(door.json("/caf%E9", 404)["error"]["code"] == "not_found");
  const auto posted = admin_tool::post_patiently({}, door.http->address(), "/v1/handoff",
                                                 "{\"action\":\"caf\xE9\"}");
  REQUIRE(posted);
  CHECK(posted->status == 400);
}

TEST_CASE("not ready: 503 and why") {
  Door door;
  door.change([](auto& status) {
    status->shards[1].store.state = StoreState::stopped;
    status->shards[1].store.reason = "a sync failed";
  });
  CHECK(door.json("/healthz", 503)["error"]["message"] == "shard 1 has stopped: a sync failed");
  CHECK(door.json("/v1/status", 200)["verdict"]["level"] == "critical");
  // Reads still work when the disk is full, so the node stays ready.
  door.change([](auto& status) { status->shards[1].store.state = StoreState::read_only; });
  CHECK(door.json("/healthz", 200)["ready"] == true);
  door.change([](auto& status) { status->shards.pop_back(); });
  CHECK(door.json("/healthz", 503)["error"]["message"].get<std::string>().starts_with("1 of 2"));
  door.change([](auto& status) { status->blockers = {"this node is being removed for dead"}; });
  CHECK(door.json("/healthz", 503)["error"]["message"] == "this node is being removed for dead");
  door.change([](auto& status) {
    status->view = nullptr;
    status->blockers = {"the cluster is forming: two is missing"};
  });
  for (const char* path : {"/healthz", "/v1/ring", "/v1/explain?key=a"}) {
    CHECK(door.json(path, 503)["error"]["message"] == "the cluster is forming: two is missing");
  }
  CHECK(door.get("/metrics").status == 200);
  door.change([](auto& status) { status = fail(ErrorCode::unavailable, "the node is stopping"); });
  for (const char* path : {"/healthz", "/metrics", "/v1/status"}) {
    CHECK(door.json(path, 503)["error"]["message"] == "the node is stopping");
  }
}

TEST_CASE("garbage gets an error, and the door lives on") {
  Door door;
  for (const std::string& garbage :
       {std::string("\0\0\0\0\r\n\r\n", 8), std::string("GET\r\n\r\n"), std::string(70000, 'x')}) {
    const auto answer = answer_to(garbage, door.http->address().port, true);
    const bool is_refused = answer.empty() || answer.starts_with("HTTP/1.1 4");
    CHECK_MESSAGE(is_refused, answer);
  }
  CHECK(door.json("/healthz", 200)["ready"] == true);
}

TEST_CASE("every version of httplib reads a query and an empty header alike") {
  Door door;
  CHECK(door.json("/v1/explain?key=a=b=", 200)["key"] == "a=b=");
  CHECK(door.json("/v1/explain?&key=first&key=second", 200)["key"] == "first");
  CHECK(answer_to("GET /v1/explain?key=a+b HTTP/1.1\r\nHost:\r\nHost: 127.0.0.1\r\n\r\n",
                  door.http->address().port)
            .contains("\"a b\""));
}

TEST_CASE("who connects and says nothing keeps nobody else waiting") {
  Door door;
  std::array<int, 20> silent{};
  for (int& fd : silent) fd = connected_to(door.http->address().port);
  CHECK(door.json("/healthz", 200)["ready"] == true);
  for (const int fd : silent) ::close(fd);
}

TEST_CASE("a taken port is said at the start, with what to do") {
  Door door;
  const auto second =
      HttpServer::open(door.http->address(), [](const HttpRequest&) { return HttpAnswer{}; });
  REQUIRE_FALSE(second);
  CHECK(second.error().code == ErrorCode::io);
  CHECK(
      second.error().message ==
      "listen.admin: cannot listen on " + door.http->address().text() +
          ": Address already in use; stop the process that uses this address, or set another one");
  CHECK_FALSE(HttpServer::open({.host = "256.1.1.1", .port = 1}, [](const HttpRequest&) {
                return HttpAnswer{};
              }).has_value());
}

TEST_CASE("more requests than threads all get their answer; closing waits for those in progress") {
  std::atomic<int> running = 0;
  std::promise<void> may_end;
  const auto ended = may_end.get_future().share();
  auto door = HttpServer::open(any_port, [&](const HttpRequest&) {
    ++running;
    running.notify_all();
    ended.wait();
    return HttpAnswer{.body = "done"};
  });
  REQUIRE(door);
  const auto most = static_cast<int>(limits::admin_threads);
  std::vector<std::future<Result<admin_tool::Fetched>>> asked;
  for (int i = 0; i < most + 4; ++i) {
    asked.push_back(std::async(std::launch::async, [address = (*door)->address()] {
      return admin_tool::fetch({}, address, "/");
    }));
  }
  for (int now = running; now < most; now = running) running.wait(now);
  CHECK(running == most);
  may_end.set_value();
  for (auto& one : asked) {
    const auto fetched = one.get();
    REQUIRE(fetched);
    CHECK(fetched->body == "done");
  }
  CHECK(running == most + 4);
  door->reset();
}

TEST_CASE("nobody at home: why, not a wait") {
  // The test takes a port and does not listen on it, so nothing else can answer there.
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in bound{};
  bound.sin_family = AF_INET;
  bound.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(bound);
  REQUIRE(::bind(fd, reinterpret_cast<const sockaddr*>(&bound), size) == 0);
  REQUIRE(::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) == 0);
  const auto fetched =
      admin_tool::fetch({}, {.host = "127.0.0.1", .port = ntohs(bound.sin_port)}, "/healthz");
  ::close(fd);
  REQUIRE_FALSE(fetched);
  CHECK(fetched.error().code == ErrorCode::unavailable);
  CHECK(fetched.error().message == "no program listens there, or the host does not exist");
}

}  // namespace coterie::http_test
