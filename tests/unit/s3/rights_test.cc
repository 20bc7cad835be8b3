#include <doctest/doctest.h>

#include <string>

#include "node/ports/s3/rights/decision.h"
#include "node/ports/s3/rights/policy.h"

namespace coterie::s3::rights_test {
namespace {

/// Builds one statement of a policy. In the arguments, ' stands for ", and B for the bucket's ARN.
std::string statement(std::string_view effect, const std::string& who, const std::string& actions,
                      const std::string& resources, const std::string& more = "") {
  std::string out = "{'Effect':'" + std::string(effect) + "'," + who + ",'Action':[" + actions +
                    "],'Resource':[" + resources + ']' + (more.empty() ? "" : ",") + more + '}';
  for (std::size_t at = 0; (at = out.find("'B", at)) != std::string::npos; ++at) {
    if (!out.substr(at).starts_with("'Bool")) out.replace(at + 1, 1, "arn:aws:s3:::site");
  }
  std::ranges::replace(out, '\'', '"');
  return out;
}

Outcome<std::vector<Statement>> policy_of(const std::string& statements) {
  if (statements.empty()) return {};
  return read_policy(R"({"Version":"2012-10-17","Statement":[)" + statements + "]}", "site");
}

const std::string anybody = "'Principal':'*'";
const std::string only_ann = "'Principal':{'AWS':'arn:aws:iam::123456789012:user/ann'}";

struct Row {
  const char* story;
  std::string statements;
  Sender sender;
  Wish wish;
  bool is_allowed;
  Acl acl = Acl::none;
  AccessBlock block = {};
};

void check_rows(std::initializer_list<Row> rows) {
  for (const Row& row : rows) {
    CAPTURE(std::string(row.story));
    const auto policy = policy_of(row.statements).value();
    CHECK(decide(row.sender, row.wish, {row.acl, row.block, policy}).has_value() == row.is_allowed);
  }
}

using enum Action;
const Sender stranger;
const Sender ann{"ann"};
const Sender bob{"bob"};
const Sender tenant{"tenant", {{Role::write, "mine/"}}};
const Sender reader{"reader", {{Role::read, ""}}};
const Sender root{"root", {{Role::admin, ""}}};

}  // namespace

TEST_CASE("grants and ACLs") {
  constexpr Acl readable = Acl::public_read;
  constexpr Acl writable = Acl::public_read_write;
  constexpr AccessBlock ignored{.ignores_acls = true};
  check_rows({
      {"a private object", "", stranger, {get_object, "a"}, false},
      {"within a prefix", "", tenant, {put_object, "mine/a"}, true},
      {"beyond a prefix", "", tenant, {put_object, "mine"}, false},
      {"a listing within it", "", tenant, {list_versions, "mine/"}, true},
      {"a listing of all", "", tenant, {list_objects, ""}, false},
      {"a setting that all see", "", tenant, {get_location}, true},
      {"a setting for readers", "", tenant, {get_lifecycle, "mine/"}, false},
      {"a writer lifts no lock", "", tenant, {bypass_governance, "mine/a"}, false},
      {"a reader writes", "", reader, {delete_object, "a"}, false},
      {"a public object", "", stranger, {get_object, "a"}, true, readable},
      {"a public listing", "", bob, {list_objects}, true, readable},
      {"an old version", "", stranger, {get_object_version, "a"}, false, writable},
      {"its deletion", "", stranger, {delete_version, "a"}, false, writable},
      {"a public upload", "", stranger, {put_object, "a"}, true, writable},
      {"no public upload", "", stranger, {put_object, "a"}, false, readable},
      {"a hidden object", "", stranger, {get_object, "a", Visibility::hidden}, false, readable},
      {"a bucket that was public", "", stranger, {get_object, "a", Visibility::shown}, false},
      {"a published object", "", stranger, {get_object, "a", Visibility::published}, true},
      {"its deletion", "", stranger, {delete_object, "a", Visibility::published}, false},
      {"an ignored ACL", "", stranger, {list_objects}, false, readable, ignored},
      {"that of an object",
       "",
       stranger,
       {get_object, "a", Visibility::published},
       false,
       {},
       ignored},
      {"grants beside it", "", reader, {get_object, "a"}, true, readable, ignored},
  });
}

TEST_CASE("statements that allow") {
  const auto open = statement("Allow", anybody, "'s3:GetObject'", "'B/open/*'");
  const auto for_ann = statement("Allow", only_ann, "'s3:*Object'", "'B/?/*'");
  const auto homes = statement("Allow", anybody, "'s3:*'", "'B/${aws:username}/*'");
  const auto listing = statement("Allow", anybody, "'s3:listbucket'", "'B'",
                                 "'Condition':{'StringLike':{'s3:prefix':['open/*']}}");
  constexpr AccessBlock restricted{.ignores_policy = true};
  check_rows({
      {"an open name", open, stranger, {get_object, "open/a/b"}, true},
      {"the ACL of the object", open, stranger, {get_object, "open/a", Visibility::hidden}, true},
      {"another name", open, stranger, {get_object, "opened"}, false},
      {"the names", open, stranger, {list_objects, "open/"}, false},
      {"old versions", open, stranger, {get_object_version, "open/a"}, false},
      {"a block", open, bob, {get_object, "open/a"}, false, {}, restricted},
      {"the named user", for_ann, ann, {put_object, "ü/a"}, true, {}, restricted},
      {"two characters", for_ann, ann, {put_object, "ab/a"}, false},
      {"another user", for_ann, bob, {put_object, "a/a"}, false},
      {"no user", for_ann, stranger, {get_object, "a/a"}, false},
      {"a home", homes, bob, {put_object, "bob/a"}, true, {}, restricted},
      {"another's home", homes, bob, {put_object, "ann/a"}, false},
      {"no home", homes, stranger, {put_object, "/a"}, false},
      {"the bucket of the homes", homes, bob, {delete_bucket}, false},
      {"a prefix", listing, {.facts = {{"s3:prefix", "open/a"}}}, {list_objects, "open/a"}, true},
      {"a shorter one", listing, {.facts = {{"s3:prefix", "op"}}}, {list_objects, "op"}, false},
      {"none", listing, stranger, {list_objects}, false},
  });
}

TEST_CASE("a policy gives the role admin only to users") {
  const auto all = statement("Allow", anybody, "'s3:*'", "'B','B/*'");
  for (const Action action : {put_policy, delete_policy, put_access_block, put_bucket_acl,
                              put_lifecycle, put_versioning, delete_bucket, bypass_governance}) {
    CAPTURE(std::string(facts_of(action).name));
    check_rows({
        {"no signature", all, stranger, {action, "a"}, false},
        {"a web page", all, {"", {{Role::write, ""}}}, {action, "a"}, false},
        {"no accounts", all, {"", root.grants}, {action, "a"}, true},
        {"a user", all, bob, {action, "a"}, true},
    });
  }
  check_rows({{"an upload", all, stranger, {put_object, "a"}, true}});
}

TEST_CASE("statements that deny") {
  const auto keep = statement("Deny", anybody, "'s3:Delete*'", "'B/keep/*'");
  const auto all = statement("Deny", anybody, "'s3:*'", "'B','B/*'");
  const auto others = statement("Deny", "'NotPrincipal':{'AWS':'root'}", "'*'", "'*'");
  const auto plain = statement("Deny", anybody, "'s3:*'", "'B*'",
                               "'Condition':{'Bool':{'aws:SecureTransport':'False'}}");
  const auto elsewhere = statement("Deny", anybody, "'s3:GetObject'", "'B/*'",
                                   "'Condition':{'StringNotLike':{'aws:Referer':'https://a/*'}}");
  const auto only_private = statement("Deny", anybody, "'s3:PutObject'", "'B/*'",
                                      "'Condition':{'StringNotEquals':{'s3:x-amz-acl':'private'}}");
  const auto both = statement("Allow", anybody, "'s3:*'", "'B/*'") + ',' + keep;
  check_rows({
      {"above a grant", keep, root, {delete_version, "keep/a"}, false},
      {"above an ACL", keep, stranger, {delete_object, "keep/a"}, false, Acl::public_read_write},
      {"above a statement", both, stranger, {delete_object, "keep/a"}, false},
      {"beside it", both, stranger, {delete_object, "a"}, true},
      {"in spite of a block",
       keep,
       root,
       {delete_object, "keep/a"},
       false,
       {},
       {true, true, true, true}},
      {"all", all, root, {get_object, "a"}, false},
      {"the way back", all, root, {delete_policy}, true},
      {"only for administrators", all, reader, {get_policy}, false},
      {"an exception", others, root, {put_object, "a"}, true},
      {"no exception", others, reader, {get_object, "a"}, false},
      {"without TLS",
       plain,
       {"root", root.grants, {{"aws:securetransport", "false"}}},
       {list_objects},
       false},
      {"with TLS",
       plain,
       {"root", root.grants, {{"aws:securetransport", "true"}}},
       {list_objects},
       true},
      {"an upload without the ACL", only_private, root, {put_object, "a"}, false},
      {"a part",
       only_private,
       {"root", root.grants, {{Bytes(begun_upload_key), ""}}},
       {put_object, "a"},
       true},
      {"no referer", elsewhere, reader, {get_object, "a"}, false},
      {"the referer",
       elsewhere,
       {.facts = {{"aws:referer", "https://a/b"}}},
       {get_object, "a"},
       true,
       Acl::public_read},
  });
}

TEST_CASE("a policy is refused whole, and the error names the part") {
  const auto with = [](const std::string& more) {
    return statement("Deny", anybody, "'s3:GetObject'", "'B/*'", more);
  };
  for (const auto& [wrong, part] : std::initializer_list<std::pair<std::string, std::string>>{
           {with("'Condition':{'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}}"), "IpAddress"},
           {with("'Condition':{'StringEquals':{'s3:ExistingObjectTag/a':'b'}}"),
            "ExistingObjectTag/a"},
           {with("'Condition':{'Bool':{'aws:SecureTransport':'no'}}"), "true or false"},
           {with("'Condition':{'Null':{'s3:prefix':true},'Null':{'aws:Referer':true}}"), "twice"},
           {with("'Condition':{'StringLike':{'s3:prefix':'a'}}"), "has the key s3:prefix"},
           {with("'Sid':'ShowsTheACL2'"), "only shows"},
           {with("'Conditions':{}"), "Conditions"},
           {with("'NotAction':'s3:PutObject'"), "either Action or NotAction"},
           {statement("deny", anybody, "'s3:GetObject'", "'B/*'"), "Effect"},
           {statement("Deny", anybody, "'s3:GetObjects'", "'B/*'"), "s3:GetObjects"},
           {statement("Deny", anybody, "", "'B/*'"), "Action"},
           {statement("Deny", anybody, "'s3:GetObject'", "'B'"), "no action applies"},
           {statement("Deny", anybody, "'s3:GetObject'", "'B2/*'"), "site2"},
           {statement("Deny", anybody, "'s3:GetObject'", "'B/${aws:userid}'"), "${aws:userid}"},
           {statement("Deny", "'Principal':{'Service':'a'}", "'*'", "'*'"), "Service"},
           {statement("Deny", "'Principal':{'AWS':'arn:aws:iam::1:root'}", "'*'", "'*'"), ":root"},
           {statement("Allow", "'NotPrincipal':{'AWS':'ann'}", "'*'", "'*'"), "NotPrincipal"}}) {
    CAPTURE(wrong);
    const auto policy = policy_of(with("") + ',' + wrong);
    REQUIRE(!policy);
    CHECK(policy.error().message.contains(part));
  }
}

TEST_CASE("the policy that stands for an ACL allows what the ACL does") {
  for (const Acl acl : {Acl::public_read, Acl::public_read_write}) {
    std::string text = policy_like(acl, "site");
    CHECK(!read_policy(text, "site"));
    while (text.contains("Shows")) text.erase(text.find("Shows"), 5);
    const auto policy = read_policy(text, "site").value();
    for (const Action action :
         {get_object, list_objects, put_object, delete_object, delete_version}) {
      CHECK(decide(stranger, {action, "a"}, {.policy = policy}).has_value() ==
            decide(stranger, {action, "a"}, {acl}).has_value());
    }
  }
}

TEST_CASE("an error in a policy names its place") {
  const auto error_in = [](const std::string& text) {
    return read_policy(text, "site").error().message;
  };
  CHECK(error_in("{\"Statement\": [\n  {},\n]}")
            .starts_with("line 3, column 1: the JSON is not valid: unexpected ']'"));
  CHECK(error_in("{\"Id\": \"\xc3\xbc\" x}").starts_with("line 1, column 12: "));
  CHECK(error_in("{\"Id\": 1e999}").starts_with("line 1, column 12: "));
  CHECK(error_in("{\n").starts_with("line 2, column 1: "));
  CHECK(error_in("").starts_with("line 1, column 1: "));
  CHECK(error_in("{\"Id\": 1,\n \"Id\": 2}").starts_with("line 2, column 5: the key \"Id\""));
  const std::string good = statement("Deny", anybody, "'*'", "'*'") + ',';
  CHECK(policy_of(good + statement("Deny", anybody, "'s3:Fly'", "'*'"))
            .error()
            .message.starts_with("statement 2: in Action: "));
  CHECK(policy_of(good + statement("Deny", anybody, "'*'", "'a'", "'Sid':'Own'"))
            .error()
            .message.starts_with("statement 2 (\"Own\"): in Resource: "));
}

}  // namespace coterie::s3::rights_test
