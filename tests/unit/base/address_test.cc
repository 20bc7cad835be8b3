#include "base/address.h"

#include <doctest/doctest.h>

#include "base/host.h"

using namespace coterie;

TEST_CASE("an address survives its text") {
  for (const auto* text : {"127.0.0.1:7101", "[::1]:7101", "node-1.example:0", "my_service:7400",
                           "[fe80::1%eth0]:7400", "a.b.c.:1"}) {
    const auto address = Address::parse(text);
    REQUIRE(address);
    CHECK(address->text() == text);
  }
}

TEST_CASE("an address may have blanks around it") {
  const auto address = Address::parse(" \t10.0.0.1:7400\r\n");
  REQUIRE(address);
  CHECK(address->text() == "10.0.0.1:7400");
}

TEST_CASE("hosts are numbers or names") {
  for (const auto* host : {"127.0.0.1", "::1", "::ffff:127.0.0.1", "localhost", "db.localhost"}) {
    CHECK_MESSAGE(is_loopback_host(host), host);
  }
  for (const auto* host : {"0.0.0.0", "::", "0:0::0", "::ffff:0.0.0.0"}) {
    CHECK_MESSAGE(is_wildcard_host(host), host);
    CHECK_MESSAGE(is_numeric_host(host), host);
    CHECK_MESSAGE(!is_loopback_host(host), host);
  }
  for (const auto* host : {"10.0.0.1", "127", "localhost.example", "::2"}) {
    CHECK_MESSAGE(!is_loopback_host(host), host);
    CHECK_MESSAGE(!is_wildcard_host(host), host);
  }
  const std::string label(64, 'a');
  for (const std::string& host :
       {std::string("10.0.0"), std::string("10.0.0.256"), std::string("a..b"), std::string("-a"),
        std::string("a b"), std::string("caf\xc3\xa9"), label, std::string()}) {
    CHECK_MESSAGE(!is_host_name(host), host);
    CHECK_MESSAGE(!is_numeric_host(host), host);
  }
  CHECK(is_host_name("3com.example"));
}

TEST_CASE("an address with a scheme is told to leave it out") {
  for (const auto* text : {"https://127.0.0.1:7101", "http://a", "http://[::1]:7101/"}) {
    const auto address = Address::parse(text);
    REQUIRE_FALSE(address);
    CHECK(address.error().message.contains("leave out the scheme"));
  }
}

TEST_CASE("what is no address says why") {
  for (const auto* text : {"", "127.0.0.1", ":7101", "host:", "host:65536", "host:7x", "::1:7101",
                           "10.0.0.300:1", "a b:1", "http://a:1", "*:1"}) {
    const auto address = Address::parse(text);
    REQUIRE_FALSE(address);
    CHECK(address.error().message.find("host:port") != std::string::npos);
  }
}
