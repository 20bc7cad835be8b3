#include "node/ports/s3/rights/policy.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/limits/s3_limits.h"
#include "node/ports/s3/formats/json.h"
#include "node/ports/s3/rights/decision.h"

namespace coterie::s3 {
namespace {

using Json = nlohmann::json;
using Texts = std::vector<std::string>;

constexpr std::string_view resource_prefix = "arn:aws:s3:::";
constexpr std::string_view transport_key = "aws:securetransport";
constexpr std::string_view acl_key = "s3:x-amz-acl";
/// The Sid of the statements that only show an ACL.
constexpr std::string_view acl_statement = "ShowsTheACL";

/// The other keys of conditions. Each stands for a header, or for a parameter of a listing.
struct FactSource {
  std::string_view key;
  std::string_view name;
  bool is_parameter = false;
};
constexpr FactSource fact_sources[] = {
    {"s3:prefix", "prefix", true},
    {"s3:delimiter", "delimiter", true},
    {"aws:referer", "referer"},
    {acl_key, "x-amz-acl"},
    {"s3:x-amz-server-side-encryption", "x-amz-server-side-encryption"},
    {"s3:x-amz-storage-class", "x-amz-storage-class"},
};

std::unexpected<Failure> malformed(std::string why) {
  return refusal(Fault::malformed_policy, std::move(why));
}

std::unexpected<Failure> not_enforced(std::string_view kind, std::string_view part) {
  return malformed("Coterie does not enforce the " + std::string(kind) + " \"" + std::string(part) +
                   '"');
}

Outcome<Json> parse_policy(std::string_view text) {
  if (auto mistake = json_mistake(text)) return malformed(*std::move(mistake));
  Json policy = Json::parse(text, nullptr, false);
  if (!policy.is_object()) return malformed("a policy must be a JSON object");
  return policy;
}

/// Reads one text, or a list of them.
Outcome<Texts> texts_in(const Json& value, const std::string& element) {
  Texts out;
  const auto add = [&out](const Json& one) {
    if (one.is_string()) out.push_back(one.get<std::string>());
    if (one.is_boolean()) out.push_back(one.dump());
  };
  value.is_array() ? (void)std::ranges::for_each(value, add) : add(value);
  if (out.empty() || out.size() != value.size()) {
    return malformed(element + " must be a text, or a list of texts");
  }
  for (const std::string& text : out) {
    for (std::size_t at = 0; (at = text.find("${", at)) != std::string::npos; ++at) {
      if (std::string_view(text).substr(at).starts_with(user_variable)) continue;
      return not_enforced("variable", text.substr(at, text.find('}', at) - at + 1));
    }
  }
  return out;
}

Outcome<void> read_principal(const Json& value, bool is_negated, Statement& statement) {
  if (value.is_object()) {
    for (const auto& [kind, names] : value.items()) {
      if (kind != "AWS") return not_enforced("kind of principal", kind);
    }
  }
  const auto names = texts_in(value.contains("AWS") ? value.at("AWS") : value, "Principal");
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    const bool is_arn = name.starts_with("arn:aws:iam:") && name.contains(":user/");
    if (!is_arn && name.contains(':')) return not_enforced("principal", name);
    statement.users.push_back(is_arn ? name.substr(name.rfind('/') + 1) : name);
    if (name != "*" && (statement.users.back().empty() || statement.users.back().contains('*'))) {
      return not_enforced("principal", name);
    }
  }
  const bool is_anybody = std::ranges::count(statement.users, "*") > 0;
  if (is_anybody) statement.users.clear();
  statement.excepts_users = is_anybody != is_negated;
  if (is_negated && !statement.denies) return malformed("NotPrincipal needs the Effect Deny");
  return {};
}

Outcome<void> read_actions(const Json& value, bool is_negated, Statement& statement) {
  const auto patterns = texts_in(value, "Action");
  if (!patterns) return std::unexpected(patterns.error());
  for (const std::string& pattern : *patterns) {
    const std::string lower = lower_case(pattern);
    std::uint64_t named = 0;
    for (std::size_t number = 1; number < all_actions().size(); ++number) {
      const bool is_named = is_like("s3:" + lower_case(all_actions()[number].name), lower);
      if (is_named) named |= std::uint64_t{1} << number;
    }
    if (named == 0) return not_enforced("action", pattern);
    // A statement for all actions also covers those of later releases.
    statement.actions |= lower == "*" || lower == "s3:*" ? ~std::uint64_t{1} : named;
  }
  if (is_negated) statement.actions ^= ~std::uint64_t{1};
  return {};
}

Outcome<void> read_resources(const Json& value, bool is_negated, std::string_view bucket,
                             Statement& statement) {
  const auto resources = texts_in(value, "Resource");
  if (!resources) return std::unexpected(resources.error());
  for (const std::string& resource : *resources) {
    std::string_view path = resource;
    if (path.starts_with(resource_prefix)) path.remove_prefix(resource_prefix.size());
    const auto [first, name] = cut_at(path, '/');
    const bool has_star = first.ends_with('*') && bucket.starts_with(cut_at(first, '*').first) &&
                          first.find('*') + 1 == first.size();
    const bool is_arn = path.size() < resource.size() || resource == "*";
    if (!is_arn || (first != bucket && !(has_star && (!path.contains('/') || name == "*")))) {
      return malformed("the resource \"" + resource + "\" is not " + std::string(resource_prefix) +
                       std::string(bucket) + ", and does not lie in it");
    }
    statement.covers_bucket = statement.covers_bucket || !path.contains('/');
    if (has_star || path.contains('/')) statement.names.emplace_back(has_star ? "*" : name);
  }
  statement.covers_bucket = statement.covers_bucket != is_negated;
  statement.excepts_names = is_negated;
  return {};
}

Outcome<PolicyCondition> operator_named(const std::string& written) {
  using Test = PolicyCondition::Test;
  constexpr std::string_view suffix = "IfExists";
  PolicyCondition out{.holds_if_absent = written.ends_with(suffix)};
  const std::string name = written.substr(0, written.size() - (out.holds_if_absent ? 8 : 0));
  out.is_negated = name.starts_with("StringNot");
  if (name == "StringLike" || name == "StringNotLike") {
    out.test = Test::is_like;
  } else if (written == "Null") {
    out.test = Test::is_null;
  } else if (name != "StringEquals" && name != "StringNotEquals" && name != "Bool") {
    return not_enforced("operator", written);
  }
  return out;
}

Outcome<void> read_conditions(const Json& value, Statement& statement) {
  if (!value.is_object()) return malformed("Condition must be an object");
  for (const auto& [name, keys] : value.items()) {
    auto condition = operator_named(name);
    if (!condition) return std::unexpected(condition.error());
    if (!keys.is_object()) return malformed(name + " must be an object");
    for (const auto& [key, listed] : keys.items()) {
      condition->key = lower_case(key);
      if (condition->key != user_key && condition->key != transport_key &&
          std::ranges::count(fact_sources, condition->key, &FactSource::key) == 0) {
        return not_enforced("condition on", key);
      }
      auto values = texts_in(listed, key);
      if (!values) return std::unexpected(values.error());
      for (std::string& each : *values) {
        if (name.starts_with("String") && condition->key != transport_key) continue;
        each = lower_case(each);
        if (each != "true" && each != "false") return malformed(key + " must be true or false");
      }
      condition->values = *std::move(values);
      statement.conditions.push_back(*condition);
    }
  }
  return {};
}

/// Returns true if the requests of some action of the statement can have this key.
bool may_have(const Statement& statement, std::string_view key) {
  const auto has = [&statement](std::initializer_list<Action> actions) {
    return std::ranges::any_of(actions, [&](Action each) { return statement.has(each); });
  };
  if (!key.starts_with("s3:")) return true;
  if (!key.starts_with("s3:x-amz-"))
    return has({Action::list_objects, Action::list_versions, Action::list_multiparts});
  return has({Action::put_object}) ||
         (key == acl_key &&
          has({Action::put_object_acl, Action::put_version_acl, Action::put_bucket_acl}));
}

/// A statement that denies nothing by mistake would leave its author feeling safe.
Outcome<void> check_applies(const Statement& statement) {
  for (const PolicyCondition& each : statement.conditions) {
    if (!may_have(statement, each.key))
      return malformed("in Condition: none of its actions has the key " + each.key);
  }
  const bool covers_objects = !statement.names.empty() || statement.excepts_names;
  for (std::size_t number = 1; number < all_actions().size(); ++number) {
    const bool is_of_object = all_actions()[number].resource == Resource::object;
    if (!statement.has(static_cast<Action>(number))) continue;
    if (is_of_object ? covers_objects : statement.covers_bucket) return {};
  }
  return malformed(
      "in Resource: no action applies to a resource; actions on objects need a resource such as "
      "BUCKET/*, and the others need the bucket itself");
}

Outcome<void> read_statement(const Json& value, std::string_view bucket, Statement& statement) {
  if (!value.is_object()) return malformed("it must be an object");
  const auto effect = value.find("Effect");
  if (effect == value.end() || (*effect != "Allow" && *effect != "Deny")) {
    return malformed("Effect must be Allow or Deny");
  }
  statement.denies = *effect == "Deny";
  if (statement.id.starts_with(acl_statement)) {
    return malformed(
        "it only shows the bucket's public ACL, and in a policy it would also open the objects "
        "with the ACL `private`; leave it out, or first make the ACL private (`mc anonymous set "
        "none`)");
  }
  for (const std::string name : {"Principal", "Action", "Resource"}) {
    if (value.contains(name) != value.contains("Not" + name)) continue;
    return malformed(std::string("it needs either ").append(name).append(" or Not").append(name));
  }
  for (const auto& [name, part] : value.items()) {
    const bool is_negated = name.starts_with("Not");
    const std::string plain = name.substr(is_negated ? 3 : 0);
    Outcome<void> fine;
    if (plain == "Principal") {
      fine = read_principal(part, is_negated, statement);
    } else if (plain == "Action") {
      fine = read_actions(part, is_negated, statement);
    } else if (plain == "Resource") {
      fine = read_resources(part, is_negated, bucket, statement);
    } else if (name == "Condition") {
      fine = read_conditions(part, statement);
    } else if (name != "Sid" && name != "Effect") {
      return not_enforced("element", name);
    }
    if (!fine) return malformed("in " + name + ": " + fine.error().message);
  }
  return check_applies(statement);
}

}  // namespace

Outcome<std::vector<Statement>> read_policy(std::string_view json, std::string_view bucket) {
  if (json.size() > limits::s3_policy_bytes) return malformed("a policy may have 20 KiB");
  const auto policy = parse_policy(json);
  if (!policy) return std::unexpected(policy.error());
  for (const auto& [name, part] : policy->items()) {
    const bool is_version = name == "Version" && (part == "2012-10-17" || part == "2008-10-17");
    if (name == "Version" && !is_version) return malformed("Version must be 2012-10-17");
    if (!is_version && name != "Statement" && lower_case(name) != "id")
      return not_enforced("element", name);
  }
  const auto listed = policy->find("Statement");
  if (listed == policy->end() || listed->empty()) return malformed("a policy needs a Statement");
  std::vector<Statement> out(listed->is_array() ? listed->size() : 1);
  for (std::size_t i = 0; i < out.size(); ++i) {
    const Json& value = listed->is_array() ? listed->at(i) : *listed;
    if (value.contains("Sid") && value.at("Sid").is_string()) value.at("Sid").get_to(out[i].id);
    if (out[i].id.empty()) out[i].id = std::to_string(i + 1);
    if (auto fine = read_statement(value, bucket, out[i]); !fine) {
      return malformed(place_of(out[i], i) + ": " + fine.error().message);
    }
  }
  return out;
}

std::string place_of(const Statement& statement, std::size_t index) {
  const std::string number = std::to_string(index + 1);
  return "statement " + number + (statement.id == number ? "" : " (\"" + statement.id + "\")");
}

// mc recognizes this form, and calls it `download` or `public`.
std::string policy_like(Acl acl, std::string_view bucket) {
  Json of_bucket = {"s3:GetBucketLocation", "s3:ListBucket"};
  Json of_objects = {"s3:GetObject"};
  if (acl == Acl::public_read_write) {
    of_bucket.push_back("s3:ListBucketMultipartUploads");
    of_objects = {"s3:AbortMultipartUpload", "s3:DeleteObject", "s3:GetObject",
                  "s3:ListMultipartUploadParts", "s3:PutObject"};
  }
  const auto statement = [bucket](const Json& actions, std::string_view objects) {
    const std::string resource = std::string(resource_prefix).append(bucket).append(objects);
    return Json{{"Sid", std::string(acl_statement) + (objects.empty() ? "1" : "2")},
                {"Effect", "Allow"},
                {"Principal", {{"AWS", {"*"}}}},
                {"Action", actions},
                {"Resource", {resource}}};
  };
  return Json{{"Version", "2012-10-17"},
              {"Statement", {statement(of_bucket, ""), statement(of_objects, "/*")}}}
      .dump();
}

Pairs facts_in(const Request& request, const Pairs& form, Action action, bool is_encrypted) {
  Pairs out = {{std::string(transport_key), is_encrypted ? "true" : "false"}};
  if (action == Action::put_object && request.has_parameter("uploadId"))
    out.emplace_back(begun_upload_key, "");
  for (const auto& [key, name, is_parameter] : fact_sources) {
    const Pairs& headers = !form.empty() && name.starts_with("x-amz-") ? form : request.headers;
    const std::string* value = find_value(is_parameter ? request.query : headers, name);
    if (value == nullptr || (is_parameter && facts_of(action).resource != Resource::listing))
      continue;
    out.emplace_back(key, value->substr(0, limits::s3_fact_bytes));
  }
  return out;
}

void add_acl(Pairs& facts, Acl acl) {
  constexpr std::string_view names[] = {"private", "public-read", "public-read-write"};
  facts.emplace(facts.begin(), acl_key, names[std::to_underlying(acl)]);
}

}  // namespace coterie::s3
