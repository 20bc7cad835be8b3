#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/text/base64.h"
#include "node/s3/documents/arguments.h"
#include "node/s3/documents/attributes.h"
#include "node/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

/// A DeleteObjects in progress.
struct Deletion {
  Delete left;
  bool is_quiet = false;
  XmlWriter xml{"DeleteResult"};

  void note(std::string_view name, const Failure& failure) {
    if (failure.fault != Fault::none) {
      xml.open("Error").add("Key", name).add("Code", text_of(failure.fault).code);
      xml.add("Message", message_of(failure)).close();
    } else if (!is_quiet) {
      xml.open("Deleted").add("Key", name).close();
    }
  }
};

void go_on_deleting(Exchange& exchange, const std::shared_ptr<Deletion>& job) {
  exchange.call(job->left, [&exchange, job](const std::vector<Fault>& faults) {
    auto& objects = job->left.objects;
    auto next = objects.begin();
    for (const Fault fault : faults) {
      if (next != objects.end()) job->note((next++)->first, {fault});
    }
    objects.erase(objects.begin(), next);
    objects.empty() ? exchange.respond(job->xml) : go_on_deleting(exchange, job);
  });
}

Outcome<Conditions> check_deletion(const Exchange& exchange, const Element& object) {
  const std::string_view name = object.text_of("Key");
  if (name.empty()) return refusal(Fault::invalid_argument, "the name is empty");
  auto fine = exchange.caller().may(accounts::Role::write, exchange.bucket_name(), name);
  if (fine) fine = check_object_name(name);
  if (!fine) return std::unexpected(fine.error());
  if (!object.text_of("VersionId").empty() && object.text_of("VersionId") != "null") {
    return refusal(Fault::not_implemented, "Coterie does not implement versions");
  }
  if (object.child("ETag") != nullptr && object.text_of("ETag").empty()) {
    return refusal(Fault::invalid_argument, "the ETag is empty");
  }
  return conditions_of(object.text_of("ETag"), object.text_of("Size"),
                       object.text_of("LastModifiedTime"));
}

void amend(Exchange& exchange, const Amend& call, int status) {
  exchange.call(call, [&exchange, status](const Stored& /*stored*/) {
    exchange.respond({.status = status});
  });
}

/// Returns the algorithm and the type of the checksum that a multipart upload asks for.
Outcome<Checksum> checksum_kind(const Request& request, Algorithm algorithm) {
  const std::string_view type = request.header("x-amz-checksum-type");
  if (algorithm == Algorithm::none) return Checksum{};
  if (algorithm != Algorithm::crc64nvme && (type.empty() || type == "COMPOSITE")) {
    return Checksum{algorithm, true};
  }
  if (is_crc(algorithm) && (type.empty() || type == "FULL_OBJECT")) return Checksum{algorithm};
  return refusal(Fault::invalid_request, "this type of checksum does not go with this algorithm");
}

Outcome<Part> listed_part(const Element& element) {
  const auto number = part_number_of(trimmed(element.text_of("PartNumber")));
  if (!number) return std::unexpected(number.error());
  Part part{.number = *number,
            .stamp = {.md5 = bytes_of_hex(unquoted(element.text_of("ETag"))).value_or("")}};
  for (const Element& each : element.children) {
    if (!each.name.starts_with("Checksum") || each.text.empty()) continue;
    part.checksum = {.algorithm = algorithm_named(each.name.substr(8)).value_or(Algorithm::none),
                     .digest = from_base64(each.text).value_or("")};
  }
  return part;
}

Outcome<Complete> completion_of(const Request& request, const Element& document) {
  const auto id = multipart_of(request);
  if (!id) return std::unexpected(id.error());
  const auto conditions = conditions_of(request);
  if (!conditions) return std::unexpected(conditions.error());
  Complete call{.multipart = *id, .conditions = *conditions};
  for (const Element* element : document.all("Part")) {
    auto part = listed_part(*element);
    if (!part) return std::unexpected(part.error());
    call.parts.push_back(*std::move(part));
  }
  if (call.parts.empty() || call.parts.size() > limits::s3_parts) {
    return refusal(Fault::malformed_xml, "an object has 1 to 10,000 parts");
  }
  for (const Algorithm algorithm : checksum_algorithms) {
    const auto* text = find_value(request.headers, header_of(algorithm));
    if (text == nullptr) continue;
    call.checksum = {algorithm, !is_crc(algorithm) || text->contains('-'),
                     from_base64(cut_at(*text, '-').first).value_or("")};
  }
  if (const auto* size = find_value(request.headers, "x-amz-mp-object-size")) {
    call.bytes = whole_number(*size).value_or(UINT64_MAX);
  }
  return call;
}

}  // namespace

void delete_object(Exchange& exchange) {
  const auto conditions = conditions_of(exchange.request());
  if (!exchange.accepts(conditions)) return;
  exchange.call(
      Delete{{{exchange.name(), *conditions}}}, [&exchange](const std::vector<Fault>& faults) {
        const Fault fault = faults.empty() ? Fault::internal_error : faults.front();
        fault == Fault::none ? exchange.respond({.status = 204}) : exchange.refuse({fault});
      });
}

void delete_objects(Exchange& exchange) {
  const auto objects = exchange.document().all("Object");
  if (objects.empty() || objects.size() > limits::s3_page) {
    return exchange.refuse({Fault::malformed_xml, "one request deletes 1 to 1,000 objects"});
  }
  const auto job = std::make_shared<Deletion>();
  job->is_quiet = exchange.document().text_of("Quiet") == "true";
  bool is_any_forbidden = false;
  for (const Element* object : objects) {
    auto conditions = check_deletion(exchange, *object);
    if (conditions) {
      job->left.objects.emplace_back(object->text_of("Key"), *std::move(conditions));
    } else {
      job->note(object->text_of("Key"), conditions.error());
      is_any_forbidden = is_any_forbidden || conditions.error().fault == Fault::access_denied;
    }
  }
  if (is_any_forbidden) exchange.audit(403);
  go_on_deleting(exchange, job);
}

void put_tags(Exchange& exchange) {
  const auto tags = tags_of(exchange.document(), limits::s3_object_tags);
  if (exchange.accepts(tags)) amend(exchange, {.name = exchange.name(), .tags = *tags}, 200);
}

void delete_tags(Exchange& exchange) {
  amend(exchange, {.name = exchange.name(), .tags = Pairs()}, 204);
}

void put_object_acl(Exchange& exchange) {
  const auto visibility = visibility_of(exchange.request(), exchange.document());
  if (!exchange.accepts(visibility)) return;
  const Visibility chosen = *visibility == Visibility::shown ? *visibility : Visibility::hidden;
  amend(exchange, {.name = exchange.name(), .visibility = chosen}, 200);
}

void begin_multipart(Exchange& exchange) {
  const Request& request = exchange.request();
  const auto algorithm = algorithm_named(request.header("x-amz-checksum-algorithm"));
  const auto attributes = attributes_of(request);
  const auto kind = checksum_kind(request, algorithm.value_or(Algorithm::none));
  const auto conditions = conditions_of(request);
  if (!exchange.accepts(attributes) || !exchange.accepts(kind) || !exchange.accepts(conditions))
    return;
  const BeginMultipart call{
      exchange.name(), {{}, *kind, *attributes, *conditions}, exchange.context().random.next()};
  exchange.call(call, [&exchange, checksum = *kind](const UploadId& id) {
    XmlWriter xml("InitiateMultipartUploadResult");
    xml.add("Bucket", exchange.bucket_name())
        .add("Key", exchange.name())
        .add("UploadId", hex_of(id));
    if (checksum.algorithm == Algorithm::none) return exchange.respond(xml);
    exchange.respond(xml, {{"x-amz-checksum-algorithm", Bytes(name_of(checksum.algorithm))},
                           {"x-amz-checksum-type", Bytes(checksum_type(checksum))}});
  });
}

void complete_multipart(Exchange& exchange) {
  auto call = completion_of(exchange.request(), exchange.document());
  if (!exchange.accepts(call)) return;
  call->name = exchange.name();
  exchange.call(*call, [&exchange](const Stored& stored) {
    XmlWriter xml("CompleteMultipartUploadResult");
    xml.add("Location", exchange.request().raw_path).add("Bucket", exchange.bucket_name());
    xml.add("Key", exchange.name()).add("ETag", stored.stamp.etag());
    add_checksum(xml, stored.checksum, stored.stamp.parts);
    if (!stored.checksum.digest.empty()) xml.add("ChecksumType", checksum_type(stored.checksum));
    Pairs headers;
    add_expiry(headers, stored.expiry);
    exchange.respond(xml, std::move(headers));
  });
}

void abort_multipart(Exchange& exchange) {
  const auto id = multipart_of(exchange.request());
  if (!exchange.accepts(id)) return;
  exchange.call(AbortMultipart{exchange.name(), *id},
                [&exchange](Done) { exchange.respond({.status = 204}); });
}

}  // namespace coterie::s3
