#include "node/ports/s3/rights/decision.h"

#include <algorithm>
#include <optional>

namespace coterie::s3 {
namespace {

/// Returns true if the text fits a pattern of a policy. A pattern with the user's name fits nothing
/// if there is no user.
bool fits(std::string_view text, std::string_view pattern, const Sender& sender,
          PolicyCondition::Test test) {
  std::string filled;
  for (std::size_t at = 0; (at = pattern.find(user_variable)) != std::string_view::npos;) {
    if (sender.user.empty()) return false;
    filled.append(pattern.substr(0, at)).append(sender.user);
    pattern.remove_prefix(at + user_variable.size());
  }
  if (!filled.empty()) pattern = filled.append(pattern);
  return test == PolicyCondition::Test::is_like ? is_like(text, pattern) : text == pattern;
}

bool holds(const PolicyCondition& condition, const Sender& sender) {
  const std::string* fact = find_value(sender.facts, condition.key);
  if (condition.key == user_key && !sender.user.empty()) fact = &sender.user;
  if (condition.test == PolicyCondition::Test::is_null) {
    return std::ranges::count(condition.values, fact == nullptr ? "true" : "false") > 0;
  }
  if (fact == nullptr) return condition.holds_if_absent || condition.is_negated;
  const auto passes = [&](const std::string& value) {
    return fits(*fact, value, sender, condition.test);
  };
  return std::ranges::any_of(condition.values, passes) != condition.is_negated;
}

bool applies(const Statement& statement, const Sender& sender, const Wish& wish) {
  if (!statement.has(wish.action)) return false;
  const bool is_named = std::ranges::count(statement.users, sender.user) > 0;
  const auto names_it = [&](const std::string& pattern) {
    return fits(wish.name, pattern, sender, PolicyCondition::Test::is_like);
  };
  const bool covers =
      facts_of(wish.action).resource == Resource::object
          ? std::ranges::any_of(statement.names, names_it) != statement.excepts_names
          : statement.covers_bucket;
  const auto is_met = [&](const PolicyCondition& each) {
    const bool was_checked = each.key.starts_with("s3:x-amz-") &&
                             find_value(sender.facts, each.key) == nullptr &&
                             find_value(sender.facts, begun_upload_key) != nullptr;
    return was_checked ? !statement.denies : holds(each, sender);
  };
  return is_named != statement.excepts_users && covers &&
         std::ranges::all_of(statement.conditions, is_met);
}

bool is_granted(const Sender& sender, const Wish& wish) {
  const ActionFacts& facts = facts_of(wish.action);
  const std::string_view name = facts.resource == Resource::bucket ? "" : wish.name;
  return std::ranges::any_of(sender.grants, [&](const auto& grant) {
    return facts.role == Role::sees ||
           (grant.first >= facts.role && name.starts_with(grant.second));
  });
}

/// Returns true if an administrator manages the policy or blocks public access. A policy cannot
/// deny that, because it could otherwise lock everybody out for ever.
bool mends_policy(const Sender& sender, Action action) {
  return (action == Action::get_policy || action == Action::put_policy ||
          action == Action::delete_policy || action == Action::put_access_block) &&
         is_granted(sender, {Action::put_policy});
}

Outcome<void> decide_by_acl(const Wish& wish, const BucketRights& bucket) {
  const ActionFacts& facts = facts_of(wish.action);
  const bool reads_object = facts.resource == Resource::object && facts.acl == Acl::public_read;
  const bool is_open = facts.acl != Acl::none && bucket.acl >= facts.acl;
  if (!is_open && !(reads_object && wish.visibility == Visibility::published)) {
    return refusal(Fault::access_denied);
  }
  if (bucket.block.ignores_acls) return refusal(Fault::access_denied);
  if (!reads_object || wish.visibility != Visibility::hidden) return {};
  return refusal(Fault::access_denied,
                 "the object was stored with the ACL `private`; `aws s3api put-object-acl --acl "
                 "public-read` changes that");
}

bool is_continuation(char byte) {
  return (byte & 0xc0) == 0x80;
}

}  // namespace

bool is_beyond_policy(const Sender& sender, Action action) {
  return sender.user.empty() && action != Action::none && facts_of(action).role == Role::admin;
}

Outcome<void> decide(const Sender& sender, const Wish& wish, const BucketRights& bucket) {
  bool is_allowed = is_granted(sender, wish);
  if (!is_allowed && is_beyond_policy(sender, wish.action)) return refusal(Fault::access_denied);
  for (const Statement& statement : bucket.policy) {
    if (!statement.denies && (is_allowed || (bucket.block.ignores_policy && is_public(statement))))
      continue;
    if (!applies(statement, sender, wish)) continue;
    if (statement.denies && !mends_policy(sender, wish.action)) {
      return refusal(Fault::access_denied, "the statement " + statement.id +
                                               " of the bucket's policy denies s3:" +
                                               std::string(facts_of(wish.action).name));
    }
    is_allowed = true;
  }
  return is_allowed ? Outcome<void>() : decide_by_acl(wish, bucket);
}

bool is_public(const Statement& statement) {
  const auto needs_user = [](const PolicyCondition& each) {
    return each.key == user_key && !holds(each, Sender());
  };
  const auto has_user = [](const std::string& name) { return name.contains(user_variable); };
  const bool is_personal = !statement.covers_bucket && !statement.excepts_names &&
                           std::ranges::all_of(statement.names, has_user);
  return !statement.denies && statement.excepts_users && !is_personal &&
         std::ranges::none_of(statement.conditions, needs_user);
}

// After a mismatch, only the last star takes one more byte. That bounds the time by the product of
// the two lengths.
bool is_like(std::string_view text, std::string_view pattern) {
  std::optional<std::pair<std::size_t, std::size_t>> behind_star;
  std::size_t in_pattern = 0;
  for (std::size_t in_text = 0; in_text < text.size();) {
    const bool has_more = in_pattern < pattern.size();
    if (has_more && pattern[in_pattern] == '*') {
      behind_star = {in_text, ++in_pattern};
    } else if (has_more && pattern[in_pattern] == '?' && !is_continuation(text[in_text])) {
      ++in_pattern;
      ++in_text;
      while (in_text < text.size() && is_continuation(text[in_text])) ++in_text;
    } else if (has_more && pattern[in_pattern] == text[in_text]) {
      ++in_pattern;
      ++in_text;
    } else if (behind_star) {
      in_text = ++behind_star->first;
      in_pattern = behind_star->second;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == std::string_view::npos;
}

}  // namespace coterie::s3
