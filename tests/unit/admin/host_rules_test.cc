#include "node/config/host_rules.h"

#include <doctest/doctest.h>

using namespace coterie;
using coterie::host_rules;
using coterie::HostRules;

TEST_CASE("who asks for an IP address, localhost or a known name is answered") {
  const HostRules rules({"node1.example.org", "*.Pods.example.org", "::1", "0.0.0.0"});
  for (const char* host :
       {"", "127.0.0.1", "10.0.0.1:7403", "[::1]:7403", "[fe80::1%eth0]:7403", "localhost",
        "LOCALHOST:7403", "a.localhost:1", "node1.example.org", "Node1.Example.org.:7403",
        "coterie-0.pods.example.org:7403", "a.b.pods.example.org"}) {
    CAPTURE(host);
    CHECK(rules.check(host, "").has_value());
  }
  for (const char* host :
       {"evil.example", "evil.example:7403", "node1.example.org.evil.example", "pods.example.org",
        "evilpods.example.org", "127.0.0.1.evil.example", "localhost.evil.example", "node1",
        ":7403", "[", "[]", "127.0.0.1/", "127.0.0.1 "}) {
    CAPTURE(host);
    const auto refused = rules.check(host, "");
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == ErrorCode::refused);
    CHECK(refused.error().message.find("admin.allowed_hosts") != std::string::npos);
  }
}

TEST_CASE("only pages of the same site, or of a known one, may ask") {
  const HostRules rules({"console.example.org"});
  for (const char* origin : {"", "http://10.0.0.1:7403", "https://10.0.0.1", "http://10.0.0.1:3000",
                             "https://console.example.org"}) {
    CAPTURE(origin);
    CHECK(rules.check("10.0.0.1:7403", origin).has_value());
  }
  for (const char* origin : {"null", "http://evil.example", "http://10.0.0.2:7403", "10.0.0.1",
                             "http://10.0.0.1.evil.example", "http://localhost", "http://"}) {
    CAPTURE(origin);
    CHECK_FALSE(rules.check("10.0.0.1:7403", origin).has_value());
    CHECK_FALSE(rules.check("", origin).has_value());
  }
}

TEST_CASE("a node is known by its announced names, its machine's and those of the setting") {
  Config config;
  config.doors.client.host = "db.example.org";
  config.admin.allowed_hosts = {"prometheus-sees.example.org"};
  const HostRules rules = host_rules(config, "machine7");
  for (const char* host : {"db.example.org", "prometheus-sees.example.org", "machine7:7403"}) {
    CAPTURE(host);
    CHECK(rules.check(host, "").has_value());
  }
  CHECK_FALSE(rules.check("machine8", "").has_value());
}
