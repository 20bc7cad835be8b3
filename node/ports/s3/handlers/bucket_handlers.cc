#include <string>
#include <utility>

#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/documents/cors.h"
#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/handlers/handlers.h"
#include "node/ports/s3/index/lifecycle_rules.h"
#include "node/ports/s3/rights/decision.h"
#include "node/ports/s3/server/members.h"

namespace coterie::s3 {
namespace {

struct SettingFacts {
  std::string_view root;
  Fault absent;
  int stored_status;
};

const SettingFacts& facts_of(Setting setting) {
  static constexpr SettingFacts facts[] = {
      {"CORSConfiguration", Fault::no_such_cors, 200},
      {"LifecycleConfiguration", Fault::no_such_lifecycle, 200},
      {"Tagging", Fault::no_such_tags, 204},
      {},  // a policy has handlers of its own
      {"ServerSideEncryptionConfiguration", Fault::no_such_encryption, 200}};
  return facts[std::to_underlying(setting)];
}

/// Amazon sends this header with lifecycle rules. Terraform keeps waiting if it is missing.
Pairs headers_for(Setting setting) {
  if (setting != Setting::lifecycle) return {};
  return {{"x-amz-transition-default-minimum-object-size", "all_storage_classes_128K"}};
}

Outcome<WriteSetting> setting_in(Element& document, Setting setting) {
  WriteSetting call{.setting = setting};
  if (setting == Setting::cors) {
    if (auto fine = check_cors(document); !fine) return std::unexpected(fine.error());
  } else if (setting == Setting::tags) {
    const auto tags = tags_of(document, limits::s3_bucket_tags);
    if (!tags) return std::unexpected(tags.error());
  } else if (setting == Setting::encryption) {
    if (auto fine = check_encryption_rules(document); !fine) return std::unexpected(fine.error());
  } else {
    auto rules = read_lifecycle(document);
    if (!rules) return std::unexpected(rules.error());
    call.rules = *std::move(rules);
  }
  XmlWriter xml(facts_of(setting).root);
  for (const Element& each : document.children) xml.add(each);
  call.document = xml.finish();
  if (call.document.size() <= limits::s3_setting_bytes) return call;
  return refusal(Fault::entity_too_large, "a setting of a bucket may have 64 KiB of XML");
}

void show_buckets(Exchange& exchange, const Catalog& catalog, std::uint32_t most) {
  const std::string_view prefix = exchange.request().parameter("prefix");
  const std::string_view after = exchange.request().parameter("continuation-token");
  XmlWriter xml("ListAllMyBucketsResult");
  add_owner(xml);
  xml.open("Buckets");
  std::string_view last;
  bool has_more = false;
  for (const auto& [name, head] : catalog.buckets) {
    if (!head.is_open || name <= after || !name.starts_with(prefix) ||
        !exchange.caller().sees(name)) {
      continue;
    }
    has_more = most-- == 0;
    if (has_more) break;
    xml.open("Bucket").add("Name", name).add("CreationDate", iso_date(head.created_ms)).close();
    last = name;
  }
  xml.close();
  if (has_more) xml.add("ContinuationToken", last);
  if (!prefix.empty()) xml.add("Prefix", prefix);
  exchange.respond(xml);
}

}  // namespace

void list_buckets(Exchange& exchange) {
  if (exchange.caller().user == nullptr) {
    return exchange.refuse({Fault::access_denied,
                            "this is the S3 port of a Coterie node; the request must be signed"});
  }
  const auto most = count_of(exchange.request().parameter("max-buckets"), limits::s3_buckets);
  if (!exchange.accepts(most)) return;
  exchange.with_bucket([&exchange, most] {
    exchange.call(
        exchange.bucket().catalog(), ReadCatalog{},
        [&exchange, most](const Catalog& catalog) { show_buckets(exchange, catalog, *most); });
  });
}

// As in Amazon's first region, creating a bucket that exists succeeds and changes nothing. Many
// clients do that before each upload, also with rights for only a part of the bucket.
void create_bucket(Exchange& exchange) {
  if (exchange.document().child("Tags") != nullptr) {
    // After this error, Terraform creates the bucket without tags, and adds them.
    return exchange.refuse(
        {Fault::unsupported_argument, "give a bucket its tags with PutBucketTagging"});
  }
  const auto acl = acl_of(exchange.request());
  if (!exchange.accepts(acl)) return;
  const std::string lock =
      lower_case(exchange.request().header("x-amz-bucket-object-lock-enabled"));
  if (!lock.empty() && lock != "true" && lock != "false") {
    return exchange.refuse(
        {Fault::invalid_argument, "x-amz-bucket-object-lock-enabled is true or false"});
  }
  const CreateBucket call{exchange.bucket_name(), *acl >= Acl::public_read,
                          *acl == Acl::public_read_write, lock == "true"};
  // An empty name needs the role for all objects.
  const Wish wish{call.is_public || call.has_locking ? Action::put_bucket_acl : Action::put_object};
  Outcome<void> allowed = decide(exchange.caller().sender_for(call.bucket), wish, {});
  if (!allowed) allowed = std::unexpected(exchange.caller().lack_of_grant(call.bucket, wish));
  const Response created{.headers = {{"Location", '/' + call.bucket}}};
  exchange.attempt(ReadBucket{}, [&exchange, call, acl, allowed, created](const auto& bucket) {
    if (bucket && *acl > bucket->first.acl()) {
      return exchange.refuse(
          {Fault::bucket_exists, "the bucket exists already, and is less public"});
    }
    if (bucket && call.has_locking && !bucket->first.features.locking) {
      return exchange.refuse(
          {Fault::bucket_exists, "the bucket exists already, without an object lock"});
    }
    if (bucket) return exchange.respond(created);
    if (bucket.error().fault != Fault::no_such_bucket) return exchange.refuse(bucket.error());
    if (!exchange.accepts(allowed)) return;
    exchange.attempt(call, [&exchange, created](const Outcome<Done>& done) {
      if (!done && done.error().fault == Fault::bucket_exists) return create_bucket(exchange);
      if (exchange.accepts(done)) exchange.respond(created);
    });
  });
}

void head_bucket(Exchange& exchange) {
  exchange.with_bucket([&exchange] {
    exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
      const Head& head = bucket.first;
      // Any grant for the bucket is enough, unless a statement denies the listing.
      const auto answer = [&exchange](const auto& allowed) {
        const bool sees = !allowed && lacks_only_grant(allowed.error()) &&
                          exchange.caller().sees(exchange.bucket_name());
        if (sees || exchange.accepts(allowed)) exchange.respond({});
      };
      if (!head.features.has_policy) {
        return answer(decide({}, {Action::list_objects}, {head.acl(), head.block()}));
      }
      exchange.attempt(exchange.bucket(),
                       exchange.asker_for(exchange.bucket_name(), Action::list_objects, {}),
                       Authorize{}, answer);
    });
  });
}

void delete_bucket(Exchange& exchange) {
  exchange.call(DeleteBucket{exchange.bucket_name()}, [&exchange](bool is_deleted) {
    is_deleted ? exchange.respond({.status = 204}) : delete_bucket(exchange);
  });
}

void get_location(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const auto& /*bucket*/) {
    XmlWriter xml("LocationConstraint");
    exchange.respond(xml);
  });
}

// The nodes encrypt all buckets or none. A bucket keeps its rule only for tools that read it back.
void get_encryption(Exchange& exchange) {
  exchange.call(ReadBucket{Setting::encryption}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    if (auto fine = check_members_encrypt(exchange.context().opener.view()); !fine) {
      const bool is_unknown = fine.error().fault == Fault::service_unavailable;
      return exchange.refuse(
          {is_unknown ? fine.error().fault : Fault::no_such_encryption, fine.error().message});
    }
    exchange.respond({.headers = {{"Content-Type", "application/xml"}},
                      .body = bucket.second.empty() ? default_encryption_rules() : bucket.second});
  });
}

void put_encryption(Exchange& exchange) {
  const RingView& view = exchange.context().opener.view();
  if (exchange.accepts(check_members_encrypt(view)) &&
      exchange.accepts(check_is_upgraded(view, "rules for encryption")))
    put_setting(exchange, Setting::encryption);
}

void get_setting(Exchange& exchange, Setting setting) {
  exchange.call(ReadBucket{setting}, [&exchange, setting](ReplyTo<ReadBucket> bucket) {
    if (bucket.second.empty()) return exchange.refuse({facts_of(setting).absent});
    Response response{.headers = headers_for(setting), .body = std::move(bucket.second)};
    response.headers.emplace_back("Content-Type", "application/xml");
    exchange.respond(std::move(response));
  });
}

void put_setting(Exchange& exchange, Setting setting) {
  const auto call = setting_in(exchange.document(), setting);
  if (!exchange.accepts(call)) return;
  exchange.call(*call, [&exchange, setting](Done) {
    exchange.respond({.status = facts_of(setting).stored_status, .headers = headers_for(setting)});
  });
}

void delete_setting(Exchange& exchange, Setting setting) {
  exchange.call(WriteSetting{.setting = setting},
                [&exchange](Done) { exchange.respond({.status = 204}); });
}

void preflight(Exchange& exchange) {
  const Request& request = exchange.request();
  if (!request.has_header("origin") || !request.has_header("access-control-request-method")) {
    return exchange.refuse(
        {Fault::bad_request, "OPTIONS needs Origin and Access-Control-Request-Method"});
  }
  if (exchange.is_allowed_page()) return exchange.respond({});
  exchange.refuse({Fault::access_denied, "no CORS rule of the bucket allows this request"});
}

}  // namespace coterie::s3
