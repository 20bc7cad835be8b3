#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/text/base64.h"
#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

/// A DeleteObjects in progress.
struct Deletion {
  Delete left;
  bool is_quiet = false;
  bool is_any_forbidden = false;
  XmlWriter xml{"DeleteResult"};

  void note(std::string_view name, const std::optional<VersionId>& id, const Deleted& outcome) {
    if (outcome.fault == Fault::none && is_quiet) return;
    xml.open(outcome.fault == Fault::none ? "Deleted" : "Error").add("Key", name);
    if (id) xml.add("VersionId", version_text(*id));
    if (outcome.fault != Fault::none) {
      xml.add("Code", text_of(outcome.fault).code);
      xml.add("Message", message_of({outcome.fault, outcome.message}));
    } else if (outcome.marker) {
      xml.add_flag("DeleteMarker", true)
          .add("DeleteMarkerVersionId", version_text(*outcome.marker));
    }
    xml.close();
    is_any_forbidden = is_any_forbidden || outcome.fault == Fault::access_denied;
  }
};

void go_on_deleting(Exchange& exchange, const std::shared_ptr<Deletion>& job) {
  exchange.call(job->left, [&exchange, job](const std::vector<Deleted>& outcomes) {
    auto& objects = job->left.objects;
    auto next = objects.begin();
    for (const Deleted& outcome : outcomes) {
      if (next == objects.end()) break;
      job->note(next->first, next->second.version, outcome);
      ++next;
    }
    objects.erase(objects.begin(), next);
    if (!objects.empty()) return go_on_deleting(exchange, job);
    if (job->is_any_forbidden) exchange.audit(403);
    exchange.respond(job->xml);
  });
}

bool lacks_grant(const Sender& sender, const std::string& name) {
  return !decide(sender, {Action::delete_object, name}, {});
}

/// Refuses the deletes that no grant allows, without asking the index.
void keep_granted(const Exchange& exchange, Deletion& job) {
  const Sender sender = exchange.caller().sender_for(exchange.bucket_name());
  job.left.lacks_grant = false;
  std::erase_if(job.left.objects, [&](const auto& each) {
    if (!lacks_grant(sender, each.first)) return false;
    const Failure lack = exchange.caller().lack_of_grant(exchange.bucket_name(),
                                                         {Action::delete_object, each.first});
    job.note(each.first, each.second.version, {lack.fault, lack.message});
    return true;
  });
}

Outcome<Conditions> check_deletion(const Request& request, const Element& object) {
  const std::string_view name = object.text_of("Key");
  if (name.empty()) return refusal(Fault::invalid_argument, "the name is empty");
  if (auto fine = check_object_name(name); !fine) return std::unexpected(fine.error());
  const auto version =
      version_of(object.text_of("VersionId").empty() ? nullptr : &object.child("VersionId")->text);
  if (!version) return std::unexpected(version.error());
  if (object.child("ETag") != nullptr && object.text_of("ETag").empty()) {
    return refusal(Fault::invalid_argument, "the ETag is empty");
  }
  auto out = conditions_of(object.text_of("ETag"), object.text_of("Size"),
                           object.text_of("LastModifiedTime"));
  if (!out) return out;
  out->version = *version;
  out->bypasses_governance = bypasses_governance(request);
  return out;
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

void amend(Exchange& exchange, Amend call, int status) {
  call.name = exchange.name();
  call.conditions.version = exchange.version();
  call.conditions.bypasses_governance = bypasses_governance(exchange.request());
  exchange.call(call, [&exchange, status](const Stored& stored) {
    Response response{.status = status};
    add_version(response.headers, stored.version);
    exchange.respond(std::move(response));
  });
}

void delete_object(Exchange& exchange) {
  auto conditions = conditions_of(exchange.request());
  if (!exchange.accepts(conditions)) return;
  conditions->version = exchange.version();
  conditions->bypasses_governance = bypasses_governance(exchange.request());
  exchange.call(
      Delete{{{exchange.name(), *conditions}}}, [&exchange](const std::vector<Deleted>& all) {
        const Deleted outcome = all.empty() ? Deleted{Fault::internal_error} : all.front();
        if (outcome.fault != Fault::none) return exchange.refuse({outcome.fault, outcome.message});
        Response response{.status = 204};
        if (outcome.marker) response.headers.emplace_back("x-amz-delete-marker", "true");
        if (const auto id = outcome.marker ? outcome.marker : exchange.version()) {
          response.headers.emplace_back("x-amz-version-id", version_text(*id));
        }
        exchange.respond(std::move(response));
      });
}

void delete_objects(Exchange& exchange) {
  const auto objects = exchange.document().all("Object");
  if (objects.empty() || objects.size() > limits::s3_page) {
    return exchange.refuse({Fault::malformed_xml, "one request deletes 1 to 1,000 objects"});
  }
  const auto job = std::make_shared<Deletion>();
  job->is_quiet = exchange.document().text_of("Quiet") == "true";
  const Sender sender = exchange.caller().sender_for(exchange.bucket_name());
  for (const Element* object : objects) {
    const std::string name(object->text_of("Key"));
    auto conditions = check_deletion(exchange.request(), *object);
    if (conditions) {
      job->left.lacks_grant = job->left.lacks_grant || lacks_grant(sender, name);
      job->left.objects.emplace_back(name, *std::move(conditions));
    } else {
      job->note(name, {}, {conditions.error().fault, conditions.error().message});
    }
  }
  if (!job->left.lacks_grant) return go_on_deleting(exchange, job);
  exchange.attempt(Authorize{}, [&exchange, job](const Outcome<Done>& may_allow_more) {
    const Fault fault = may_allow_more ? Fault::none : may_allow_more.error().fault;
    const bool has_only_grants = fault == Fault::access_denied || fault == Fault::not_implemented;
    if (has_only_grants) keep_granted(exchange, *job);
    if (!has_only_grants && !exchange.accepts(may_allow_more)) return;
    go_on_deleting(exchange, job);
  });
}

void put_tags(Exchange& exchange) {
  const auto tags = tags_of(exchange.document(), limits::s3_object_tags);
  if (exchange.accepts(tags)) amend(exchange, {.tags = *tags}, 200);
}

void delete_tags(Exchange& exchange) {
  amend(exchange, {.tags = Pairs()}, 204);
}

void put_object_acl(Exchange& exchange) {
  const auto acl = acl_of(exchange.request(), exchange.document());
  if (!exchange.accepts(acl)) return;
  exchange.note_acl(acl->value_or(Acl::none));
  const bool is_public = *acl >= Acl::public_read;
  amend(exchange, {.visibility = is_public ? Visibility::shown : Visibility::hidden}, 200);
}

void begin_multipart(Exchange& exchange) {
  const Request& request = exchange.request();
  const auto algorithm = algorithm_named(request.header("x-amz-checksum-algorithm"));
  const auto attributes = attributes_of(request, exchange.context().now_ms());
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
    xml.add("Location", exchange.url()).add("Bucket", exchange.bucket_name());
    xml.add("Key", exchange.name()).add("ETag", stored.stamp.etag());
    add_checksum(xml, stored.checksum, stored.stamp.parts);
    if (!stored.checksum.digest.empty()) xml.add("ChecksumType", checksum_type(stored.checksum));
    Pairs headers;
    add_expiry(headers, stored.expiry);
    add_version(headers, stored.version);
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
