#include "node/config/overrides.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "node/config/config.h"

namespace coterie {
namespace {

/// Entries that begin with COTERIE are variables, and the others are options.
Result<Config> overridden(const std::vector<std::string>& entries, const std::string& file = "") {
  Overrides overrides;
  for (const std::string& entry : entries) {
    if (entry.starts_with("COTERIE")) {
      overrides.add_variable(entry);
    } else {
      REQUIRE(overrides.add_option(entry));
    }
  }
  return parse_config("[node]\ndata_directory = \"d\"\n" + file, "n.toml", {.host_name = "db-3"},
                      overrides);
}

std::string refusal_of_overrides(const std::vector<std::string>& entries) {
  const auto config = overridden(entries);
  REQUIRE_FALSE(config);
  return config.error().message;
}

}  // namespace

TEST_CASE("options replace variables, which replace the file, and each value knows its source") {
  const Config config = overridden({"COTERIE__NODE__ZONE=1", "COTERIE__NODE__WEIGHT=3",
                                    "node.weight=4", "listen.client=127.0.0.1:2"},
                                   "zone = \"z\"\nweight = 2\n[doors]\nclient = \"127.0.0.1:1\"\n")
                            .value();
  CHECK(config.node.zone == "1");
  CHECK(config.node.weight == 4);
  CHECK(config.doors.client.port == 2);
  CHECK(config.stated == decltype(config.stated){{"listen.client", "--set"},
                                                 {"node.data_directory", "n.toml:2"},
                                                 {"node.weight", "--set"},
                                                 {"node.zone", "COTERIE__NODE__ZONE"}});
}

TEST_CASE("every setting can come from a variable") {
  for (auto [name, value, unit, meaning] : settings_of(overridden({}).value())) {
    INFO(variable_of(name));
    if (value.starts_with('"')) value = value.substr(1, value.size() - 2);
    const auto config = overridden(
        {variable_of(name) + "=" + value},
        name == "tls.mode" ? "[tls]\ncertificate = 'c'\nkey = 'k'\nauthority = 'a'\n" : "");
    REQUIRE(config);
    if (!value.empty()) CHECK(config->stated.at(name) == variable_of(name));
  }
}

TEST_CASE("an empty variable removes no setting, and an error shows no secret") {
  const std::string file = "zone = 'a'\n[storage]\nkey_file = 'k'\n";
  const Config kept =
      overridden(
          {"COTERIE__NODE__ZONE=", "COTERIE__STORAGE__KEY_FILE=", "COTERIE__BUCKET__CARTS__KIND="},
          file)
          .value();
  CHECK(kept.node.zone == "a");
  CHECK(kept.storage.key_file == "k");
  CHECK(kept.buckets.at(0).name == "default");
  CHECK(overridden({"storage.key_file="}, file).value().storage.key_file.empty());
  const std::string key(32, 'a');
  CHECK(overridden({"COTERIE__CLUSTER__GOSSIP_KEY=" + key, "COTERIE__CLUSTER__GOSSIP_KEY_FILE="})
            .value()
            .cluster.gossip_key == key);
  CHECK_FALSE(refusal_of_overrides({"cluster.gossip_key_file=" + key}).contains(key));
}

TEST_CASE("the text of an override stays text, and lists have two forms") {
  const std::string odd = "\"a\" # =\\\n[listen]\ninsecure = true";
  CHECK(overridden({"log.file=" + odd}).value().log.file == odd);
  CHECK(refusal_of_overrides({"node.weight=1\nzone = 2"}).contains("a whole number"));
  CHECK(overridden({"tls.oldest_version=1.2"}).value().tls.oldest_version == TlsVersion::v1_2);
  for (const std::string list : {"1, b", R"(["1", "b"])"}) {
    CHECK(overridden({"redis.databases=" + list}).value().redis.databases ==
          std::vector<std::string>{"1", "b"});
  }
  CHECK(overridden({"cluster.initial_members=[::1]:1,127.0.0.1:7402"}).value().cluster.replicas ==
        2);
}

TEST_CASE("overrides change the buckets of the file, and add others") {
  const Config config = overridden({"COTERIE__BUCKET__X__NAME=My-Locks",
                                    "COTERIE__BUCKET__X__KIND=linearizable", "bucket.a.b.w=3"},
                                   "[[bucket]]\nname = \"a.b\"\nr = 1\n")
                            .value();
  REQUIRE(config.buckets.size() == 2);
  CHECK(config.buckets[0].name == "My-Locks");
  CHECK(config.buckets[0].is_linearizable());
  CHECK(config.buckets[1].r == 1);
  CHECK(config.buckets[1].w == 3);
}

TEST_CASE("a mistake in an override names its source, and what was meant") {
  CHECK(refusal_of_overrides({"node.zoen=a"}) ==
        "--set: node.zoen: this setting does not exist; did you mean node.zone?");
  CHECK(refusal_of_overrides({"COTERIE__NODE_ZONE=a"}).ends_with("mean COTERIE__NODE__ZONE?"));
  CHECK(refusal_of_overrides({"COTERIE__=a"}).ends_with("--print-settings"));
  CHECK(refusal_of_overrides({"COTERIE__REDIS__PORT=6379"}).contains("does not exist"));
  CHECK(refusal_of_overrides({"bucket.kind=a"}).contains("bucket.carts.kind"));
  CHECK(refusal_of_overrides({"bucket.a.knd=a"}).ends_with("did you mean kind?"));
  CHECK(refusal_of_overrides({"COTERIE__NODE__WITNESS=yes"}) ==
        "COTERIE__NODE__WITNESS: node.witness: should be true or false");
  CHECK(refusal_of_overrides({"COTERIE__DOORS__INSECURE=true", "COTERIE__LISTEN__INSECURE=false"})
            .contains("sets this too"));
}

TEST_CASE("the variables of Kubernetes and of the tools are no settings") {
  const Config config =
      overridden({"COTERIE_PORT=tcp://10.0.0.1:7400", "COTERIE_SERVICE_HOST=10.0.0.1",
                  "COTERIE__A_SERVICE_PORT_S3=9000", "COTERIE__A_PORT_7402_UDP_PROTO=udp",
                  "COTERIE__A_PORT=tcp://10.0.0.1:1", "COTERIE_TLS_KEY=k", "COTERIE_SITE=east"})
          .value();
  CHECK(config.stated.size() == 1);
  CHECK(config.warnings.empty());
}

TEST_CASE("likely mistakes that a node can run with give a warning") {
  const auto warning = [](const std::string& entry) {
    return overridden({entry}).value().warnings.at(0);
  };
  CHECK(warning("COTERIE_NODE_ZONE=a").ends_with("did you mean COTERIE__NODE__ZONE?"));
  CHECK(warning("node.data_directory=/data/${POD}").contains("does not expand"));
  CHECK(warning("cluster.gossip_key=" + std::string(32, 'a')).ends_with("cluster.gossip_key_file"));
}

TEST_CASE("founders and later nodes can have the same settings") {
  const auto with = [](const std::string& members) {
    return overridden({"advertise.host={hostname}.peers", "cluster.others_wait=true",
                       "cluster.initial_members=" + members})
        .value();
  };
  CHECK(with("db-2.peers:7402,{hostname}.peers:7402").cluster.initial_members.size() == 2);
  CHECK(with("db-1.peers:7402,db-2.peers:7402").cluster.initial_members.empty());
  CHECK(refusal_of_overrides({"cluster.initial_members=a:1"}).contains("cluster.others_wait"));
  CHECK(with("db-1.peers:7402,db-2.peers:7402").cluster.seeds.size() == 2);
  CHECK(with("db-2.peers:7402,{hostname}.peers:7402").cluster.seeds.empty());
}

TEST_CASE("an empty node with seeds is no founder, whatever its initial members are") {
  for (const std::string members : {"127.0.0.1:7402", "a:1"}) {
    const Config config =
        overridden({"cluster.seeds=b:2", "cluster.initial_members=" + members}).value();
    CHECK(config.cluster.initial_members.empty());
    CHECK(config.cluster.seeds == std::vector{Address{.host = "b", .port = 2}});
  }
  CHECK(refusal_of_overrides({"cluster.seeds=0.0.0.0:7402"}).contains("nobody can connect"));
  CHECK(refusal_of_overrides({"cluster.seeds=127.0.0.1:7400"}).contains("gossip addresses"));
}

}  // namespace coterie
