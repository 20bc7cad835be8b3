#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "node/ports/s3/rights/actions.h"

/// The statements of a bucket's policy. They are stored (docs/reference/storage-formats.md, Files).
namespace coterie::s3 {

/// In resources and in the values of conditions, this text stands for the name of the sender.
inline constexpr std::string_view user_variable = "${aws:username}";
inline constexpr std::string_view user_key = "aws:username";
/// A request has this fact if it goes on with a multipart upload. The conditions on the headers of
/// an upload were checked at its beginning.
inline constexpr std::string_view begun_upload_key = "begun upload";

/// A condition of a statement. It holds if the request's value for `key` passes the test with any
/// of the `values`.
struct PolicyCondition {
  enum class Test : std::uint8_t {
    equals,
    is_like,  ///< `*` stands for any text, and `?` for one character
    is_null,  ///< the values are "true" or "false"
  };
  std::string key = {};  ///< in lower case
  Test test = Test::equals;
  bool is_negated = false;
  bool holds_if_absent = false;
  std::vector<std::string> values = {};

  static auto fields(auto& self) {
    return std::tie(self.key, self.test, self.is_negated, self.holds_if_absent, self.values);
  }
};

struct Statement {
  std::string id = {};  ///< the Sid, or the statement's number
  bool denies = false;
  std::vector<std::string> users = {};
  bool excepts_users = false;  ///< if true, it is for all senders but `users`, also unsigned ones
  std::uint64_t actions = 0;   ///< one bit for each Action
  bool covers_bucket = false;
  std::vector<std::string> names = {};  ///< patterns, as for PolicyCondition::Test::is_like
  bool excepts_names = false;
  std::vector<PolicyCondition> conditions = {};

  [[nodiscard]] bool has(Action action) const {
    return std::to_underlying(action) < 64 && (actions >> std::to_underlying(action) & 1) != 0;
  }
  static auto fields(auto& self) {
    return std::tie(self.id, self.denies, self.users, self.excepts_users, self.actions,
                    self.covers_bucket, self.names, self.excepts_names, self.conditions);
  }
};

}  // namespace coterie::s3
