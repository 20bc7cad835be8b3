#include <utility>

#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/locks.h"
#include "node/ports/s3/handlers/handlers.h"
#include "node/ports/s3/index/lifecycle_rules.h"

namespace coterie::s3 {
namespace {

/// Calls `then` with the attributes of the request's version, if its bucket has an object lock.
template <class Then>
void read_lock(Exchange& exchange, Then then) {
  exchange.call(Read{.name = exchange.name(), .version = exchange.version()},
                [&exchange, then](const Found& found) {
                  if (found.has_locking) return then(found.object.attributes);
                  exchange.refuse({Fault::invalid_request, "the bucket has no object lock"});
                });
}

}  // namespace

void get_versioning(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    const Versioning versioning = bucket.first.features.versioning;
    XmlWriter xml("VersioningConfiguration");
    if (versioning != Versioning::never) {
      xml.add("Status", versioning == Versioning::enabled ? "Enabled" : "Suspended");
    }
    exchange.respond(xml);
  });
}

void put_versioning(Exchange& exchange) {
  const std::string_view status = exchange.document().text_of("Status");
  for (const Element& each : exchange.document().children) {
    if (each.name == "Status" || (each.name == "MfaDelete" && each.text == "Disabled")) continue;
    return exchange.refuse({Fault::not_implemented, "Coterie does not implement " + each.name});
  }
  if (status != "Enabled" && status != "Suspended") {
    return exchange.refuse({Fault::malformed_xml, "Status must be Enabled or Suspended"});
  }
  SetVersioning call{status == "Enabled" ? Versioning::enabled : Versioning::suspended};
  exchange.call(
      ReadBucket{Setting::lifecycle}, [&exchange, call](ReplyTo<ReadBucket> bucket) mutable {
        if (!bucket.second.empty()) {
          Element document = parse_xml(bucket.second).value_or(Element());
          auto rules = read_lifecycle(document);
          if (!rules) {
            return exchange.refuse(
                {Fault::invalid_bucket_state,
                 "mend the bucket's lifecycle rules first: " + rules.error().message});
          }
          call.lifecycle = {Setting::lifecycle, std::move(bucket.second), *std::move(rules)};
        }
        exchange.call(call, [&exchange](Done) { exchange.respond({}); });
      });
}

void get_locking(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    const auto& locking = bucket.first.features.locking;
    if (!locking) return exchange.refuse({Fault::no_such_object_lock});
    XmlWriter xml = locking_document(*locking);
    exchange.respond(xml);
  });
}

void put_locking(Exchange& exchange) {
  const auto locking = locking_of(exchange.document());
  if (!exchange.accepts(locking)) return;
  exchange.call(SetLocking{*locking}, [&exchange](Done) { exchange.respond({}); });
}

void get_retention(Exchange& exchange) {
  read_lock(exchange, [&exchange](const Attributes& attributes) {
    const auto [mode, until_ms] = attributes.retention;
    if (mode == LockMode::none) return exchange.refuse({Fault::no_such_retention});
    XmlWriter xml("Retention");
    exchange.respond(
        xml.add("Mode", name_of(mode)).add("RetainUntilDate", exact_iso_date(until_ms)));
  });
}

void put_retention(Exchange& exchange) {
  const auto retention = retention_of(exchange.document(), exchange.context().now_ms());
  if (exchange.accepts(retention)) amend(exchange, {.retention = *retention}, 200);
}

void get_legal_hold(Exchange& exchange) {
  read_lock(exchange, [&exchange](const Attributes& attributes) {
    if (!attributes.legal_hold) return exchange.refuse({Fault::no_such_retention});
    XmlWriter xml("LegalHold");
    exchange.respond(xml.add("Status", *attributes.legal_hold ? "ON" : "OFF"));
  });
}

void put_legal_hold(Exchange& exchange) {
  const auto is_held = legal_hold_of(exchange.document().text_of("Status"));
  if (!is_held) return exchange.refuse({Fault::malformed_xml, "Status must be ON or OFF"});
  amend(exchange, {.legal_hold = is_held}, 200);
}

}  // namespace coterie::s3
