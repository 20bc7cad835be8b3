#include "tools/cli/profile.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

namespace coterie::tool::profile_test {
namespace {

constexpr const char* whole = R"(
seeds = ["a:1", "b:1"]
admin = "a:4, b:4"
tls_authority = "authority.crt"
user = "root"
password_file = "/secret"
)";

struct Written {
  std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("coterie-profile-" + std::to_string(::getpid()));
  Access access;

  explicit Written(const std::string& text) {
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }
  Written(const Written&) = delete;
  Written& operator=(const Written&) = delete;
  ~Written() {
    std::error_code ignored;
    std::filesystem::remove(path, ignored);
    for (const char* name : {"COTERIE_SEEDS", "COTERIE_PASSWORD"}) ::unsetenv(name);
  }

  Result<AddressTexts> apply(const AddressTexts& typed = {}, NodePort port = NodePort::client) {
    const auto profile = read_profile(path);
    if (!profile) return std::unexpected(profile.error());
    return apply_profile(*profile, port, typed, access);
  }
};

}  // namespace

TEST_CASE("a profile gives the addresses and the log-in, with paths that begin at the profile") {
  Written file(whole);
  CHECK(file.apply().value() == AddressTexts{"a:1", "b:1"});
  CHECK(file.apply({}, NodePort::admin).value() == AddressTexts{"a:4", "b:4"});
  CHECK(file.access.tls.authority == (file.path.parent_path() / "authority.crt").string());
  CHECK(file.access.account.user == "root");
  CHECK(file.access.password_file == "/secret");
}

TEST_CASE("options come before variables, and variables before the profile") {
  Written file(whole);
  ::setenv("COTERIE_SEEDS", "b:1", 1);
  ::setenv("COTERIE_PASSWORD", "other", 1);
  file.access.tls.authority = "typed";
  CHECK(file.apply().value() == AddressTexts{"b:1"});
  CHECK(file.apply({"a:1"}).value() == AddressTexts{"a:1"});
  CHECK(file.access.tls.authority == "typed");
  CHECK(file.access.account.user == "root");
  CHECK(file.access.password_file.empty());
}

TEST_CASE("the password of a profile goes to no other cluster, and to no other user") {
  Written file(whole);
  AddressTexts typed;
  SUBCASE("one seed is foreign") {
    typed = {"a:1", "c:1"};
  }
  SUBCASE("another port") {
    ::setenv("COTERIE_SEEDS", "a:2", 1);
  }
  SUBCASE("another user") {
    file.access.account.user = "app";
  }
  REQUIRE(file.apply(typed));
  CHECK(file.access.account.user != "root");
  CHECK(file.access.password_file.empty());
}

TEST_CASE("a mistake in a profile is named with its place") {
  const auto error = [](const char* text) {
    const auto applied = Written(text).apply();
    return applied ? "" : applied.error().message;
  };
  CHECK(error("\npassword = 'x'").contains(":2: password: there is no such setting"));
  CHECK(error("seeds = ['a']").contains(":1: seeds: "));
  CHECK(error("seeds = [7400]").contains(":1: seeds: "));
  CHECK(error("user = 3").contains(":1: user: write a text"));
  CHECK(error("export A=b").contains(":1: a profile must be TOML"));
  CHECK(error("user = 'root'").contains("add the line seeds"));
  CHECK(error("admin = ['a:4']").contains("add the line seeds"));
  CHECK(error("").empty());
  CHECK_FALSE(chosen_profile("/nowhere/profile.toml"));
}

}  // namespace coterie::tool::profile_test
