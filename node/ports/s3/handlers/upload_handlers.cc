#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/formats/form.h"
#include "node/ports/s3/handlers/handlers.h"
#include "node/ports/s3/index/conditions.h"
#include "node/ports/s3/server/members.h"

namespace coterie::s3 {
namespace {

/// Where uploaded data goes: into an object, or into a part if `multipart` is set.
struct Destination {
  Conditions conditions = {};
  Attributes attributes = {};
  UploadId multipart = {};
  std::uint32_t part = 0;
  void (*answer)(Exchange&, const Stored&) = nullptr;
};

void commit(Exchange& exchange, Destination to, const UploadId& upload, Received facts,
            Bytes data) {
  const Stamp stamp{.bytes = facts.bytes, .md5 = std::move(facts.md5)};
  const auto then = [&exchange, answer = to.answer](const Stored& stored) {
    answer(exchange, stored);
  };
  if (!to.multipart.empty()) {
    const Part part{to.part, stamp, upload, facts.checksum};
    const bool is_hidden = to.attributes.visibility == Visibility::hidden;
    return exchange.call(CommitPart{exchange.name(), to.multipart, part, is_hidden}, then);
  }
  Object object{stamp, upload, upload.empty(), std::move(facts.checksum), std::move(to.attributes)};
  exchange.call(
      Commit{exchange.name(), std::move(to.conditions), std::move(object), std::move(data)}, then);
}

void receive_and_commit(Exchange& exchange, Source& source, BodyTerms terms, Destination to,
                        UploadId upload) {
  exchange.receive(source, std::move(terms),
                   [&exchange, kept = std::move(to), id = std::move(upload)](Received facts,
                                                                             Bytes data) mutable {
                     commit(exchange, std::move(kept), id, std::move(facts), std::move(data));
                   });
}

void store_in_blocks(Exchange& exchange, Source& source, BodyTerms terms, Destination to,
                     std::uint64_t bound) {
  const Open call{.name = exchange.name(),
                  .conditions = to.conditions,
                  .multipart = to.multipart,
                  .bytes = std::min(bound, exchange.context().store.options.reserved_bytes),
                  .salt = exchange.context().random.next(),
                  .visibility = to.attributes.visibility,
                  .least_bytes = terms.bytes.value_or(0)};
  exchange.call(call, [&exchange, &source, body = std::move(terms), kept = std::move(to),
                       reserved = call.bytes](const ReplyTo<Open>& opened) mutable {
    const auto& [id, algorithm] = opened;
    exchange.begin_upload(id, reserved);
    if (body.algorithm == Algorithm::none) body.algorithm = algorithm;
    if (algorithm != Algorithm::none && algorithm != body.algorithm) {
      return exchange.refuse(
          {Fault::invalid_request,
           "the parts of this upload need the checksum " + std::string(name_of(algorithm))});
    }
    receive_and_commit(exchange, source, std::move(body), std::move(kept), id);
  });
}

void store(Exchange& exchange, Source& source, BodyTerms terms, Destination to) {
  if (!exchange.accepts(check_size(terms.bytes.value_or(0), terms))) return;
  if (!exchange.accepts(fit_checksum(exchange.context().opener.view(), terms))) return;
  const std::uint64_t bound =
      terms.bytes.value_or(exchange.request().body_bytes.value_or(UINT64_MAX));
  if (to.multipart.empty() && bound <= limits::s3_inline_bytes) {
    return receive_and_commit(exchange, source, std::move(terms), std::move(to), {});
  }
  exchange.with_slot(
      [&exchange, &source, body = std::move(terms), kept = std::move(to), bound]() mutable {
        store_in_blocks(exchange, source, std::move(body), std::move(kept), bound);
      });
}

Outcome<Destination> object_destination(const Request& request, std::uint64_t now_ms) {
  auto conditions = conditions_of(request);
  if (!conditions) return std::unexpected(conditions.error());
  auto attributes = attributes_of(request, now_ms);
  if (!attributes) return std::unexpected(attributes.error());
  return Destination{*std::move(conditions), *std::move(attributes)};
}

Outcome<Destination> part_destination(const Request& request) {
  const auto number = part_number_of(request.parameter("partNumber"));
  if (!number) return std::unexpected(number.error());
  const auto id = multipart_of(request);
  if (!id) return std::unexpected(id.error());
  return Destination{.multipart = *id, .part = *number};
}

Pairs headers_of(const Stored& stored) {
  Pairs headers = {{"ETag", stored.stamp.etag()}};
  add_checksum(headers, stored.checksum, 0);
  add_expiry(headers, stored.expiry);
  add_version(headers, stored.version);
  return headers;
}

void store_body(Exchange& exchange, Outcome<Destination> to) {
  const Request& request = exchange.request();
  if (!request.body_bytes && !request.is_chunked)
    return exchange.refuse({Fault::missing_content_length});
  auto terms = terms_of(request, exchange.caller().signer);
  if (!exchange.accepts(to) || !exchange.accepts(terms)) return;
  to->answer = [](Exchange& done, const Stored& stored) {
    done.respond({.headers = headers_of(stored)});
  };
  store(exchange, exchange.connection(), *std::move(terms), *std::move(to));
}

// ---- Copies

void answer_copy(Exchange& exchange, const Stored& stored) {
  XmlWriter xml(exchange.request().has_parameter("uploadId") ? "CopyPartResult"
                                                             : "CopyObjectResult");
  xml.add("LastModified", iso_date(stored.stamp.modified_ms)).add("ETag", stored.stamp.etag());
  add_checksum(xml, stored.checksum, stored.stamp.parts);
  Pairs headers;
  add_version(headers, stored.version);
  exchange.respond(xml, std::move(headers));
}

using OnSource = std::function<void(const Target&, Found&)>;

/// Checks the rights and the conditions, and calls `then` with the source and what is found of it.
/// Amazon takes a plus sign in the source for a space, and MinIO does not. So this tries both.
void read_source(Exchange& exchange, std::optional<Range> range, OnSource then,
                 bool has_plus_for_space = false) {
  const auto source = copy_source_of(exchange.request(), has_plus_for_space);
  if (!exchange.accepts(source)) return;
  const Action action =
      is_own_id(source->version) ? Action::get_object_version : Action::get_object;
  const Asker asker = exchange.asker_for(source->bucket, action, source->name);
  const Read call{source->name,   !asker.is_granted(), Read::Want::bytes, range, {}, 0,
                  source->version};
  const bool may_retry =
      !has_plus_for_space && exchange.request().header("x-amz-copy-source").contains('+');
  exchange.attempt(
      exchange.bucket().other(source->bucket), asker, call,
      [=, &exchange, kept = std::move(then)](Outcome<Found> found) mutable {
        const Fault fault = found ? Fault::none : found.error().fault;
        if (may_retry && (fault == Fault::no_such_key || fault == Fault::no_such_version)) {
          return read_source(exchange, range, std::move(kept), true);
        }
        if (fault == Fault::method_not_allowed)
          return exchange.refuse({Fault::invalid_request, found.error().message});
        if (!found) return exchange.refuse({fault, found.error().message});
        if (judge_read(exchange.request(), "x-amz-copy-source-", found->object.stamp) !=
            Verdict::holds) {
          return exchange.refuse({Fault::precondition_failed});
        }
        if (found->has_versions) {
          exchange.add_header("x-amz-copy-source-version-id",
                              version_text(found->object.version.id()));
        }
        kept(*source, *found);
      });
}

/// Wraps `then` in a check that the client may read the source's tags, if the copy keeps them.
OnSource with_right_to_tags(Exchange& exchange, bool keeps_tags, OnSource then) {
  return [&exchange, keeps_tags, kept = std::move(then)](const Target& source, Found& found) {
    if (!keeps_tags || found.object.attributes.tags.empty()) return kept(source, found);
    const Action action = is_own_id(source.version) ? Action::get_version_tags : Action::get_tags;
    exchange.attempt(
        exchange.bucket().other(source.bucket),
        exchange.asker_for(source.bucket, action, source.name),
        Read{.name = source.name, .version = source.version},
        [&exchange, kept, source, found](const Outcome<Found>& allowed) mutable {
          if (allowed) return kept(source, found);
          exchange.refuse({allowed.error().fault,
                           "cannot read the source's tags; x-amz-tagging-directive: REPLACE copies "
                           "without them"});
        });
  };
}

/// Returns the headers of a copy that keeps the metadata. The storage class is not metadata.
Pairs copied_headers(Pairs source, const Pairs& asked) {
  std::erase_if(source, [](const auto& each) { return each.first == storage_class_header; });
  if (const auto* kind = find_value(asked, storage_class_header))
    source.emplace_back(storage_class_header, *kind);
  return source;
}

/// Blocks are never shared, so a copy reads and writes all bytes.
void store_copy(Exchange& exchange, const Target& source, Found& found, Destination to,
                Algorithm algorithm) {
  to.answer = answer_copy;
  // A rename must not publish a private object.
  if (to.attributes.visibility == Visibility::like_bucket &&
      found.object.attributes.visibility == Visibility::hidden) {
    to.attributes.visibility = Visibility::hidden;
  }
  exchange.keep_client_waiting();
  store(exchange, exchange.begin_download(exchange.bucket().other(source.bucket), found),
        {.bytes = found.bytes, .algorithm = algorithm}, std::move(to));
}

Outcome<bool> replaces(const Request& request, const std::string& directive) {
  const std::string_view value = request.header(directive);
  if (value.empty() || value == "COPY" || value == "REPLACE") return value == "REPLACE";
  return refusal(Fault::invalid_argument, directive + " must be COPY or REPLACE");
}

/// Replaces the attributes of an object without copying its data. If the object has changed since
/// it was read, the copy begins again.
void copy_onto_itself(Exchange& exchange, const Found& found, const Destination& to, Amend& call) {
  if (!exchange.accepts(check_conditions(to.conditions, found.object))) return;
  call.name = exchange.name();
  call.conditions.match = found.object.stamp.etag();
  if (to.attributes.visibility != Visibility::like_bucket)
    call.visibility = to.attributes.visibility;
  exchange.attempt(call, [&exchange](const Outcome<Stored>& stored) {
    if (!stored && stored.error().fault == Fault::precondition_failed) return copy_object(exchange);
    if (exchange.accepts(stored)) answer_copy(exchange, *stored);
  });
}

// ---- Forms

void answer_form(Exchange& exchange, const Stored& stored) {
  const Pairs& fields = exchange.form();
  const std::string name = percent_encoded(exchange.name(), Slashes::encoded);
  Response response{.status = 204, .headers = headers_of(stored)};
  std::string next(value_in(fields, "success_action_redirect"));
  if (next.empty()) next = value_in(fields, "redirect");
  const std::string location = exchange.url();
  if (!next.empty()) {
    response.status = 303;
    next += (next.contains('?') ? "&bucket=" : "?bucket=") + exchange.bucket_name() +
            "&key=" + name + "&etag=" + percent_encoded(stored.stamp.etag(), Slashes::encoded);
  } else if (value_in(fields, "success_action_status") == "200") {
    response.status = 200;
  } else if (value_in(fields, "success_action_status") == "201") {
    XmlWriter xml("PostResponse", XmlWriter::Space::none);
    xml.add("Location", location).add("Bucket", exchange.bucket_name()).add("Key", exchange.name());
    response.status = 201;
    response.body = xml.add("ETag", stored.stamp.etag()).finish();
    response.headers.emplace_back("Content-Type", "application/xml");
  }
  response.headers.emplace_back("Location", next.empty() ? location : next);
  exchange.respond(std::move(response));
}

Outcome<Destination> form_destination(const Request& fields, std::uint64_t now_ms) {
  if (auto fine = check_features(fields.headers); !fine) return std::unexpected(fine.error());
  auto to = object_destination(fields, now_ms);
  if (!to || !fields.has_header("tagging")) return to;
  const auto tagging = parse_xml(fields.header("tagging"));
  auto tags =
      tagging ? tags_of(*tagging, limits::s3_object_tags) : std::unexpected(tagging.error());
  if (!tags) return std::unexpected(tags.error());
  to->attributes.tags = *std::move(tags);
  return to;
}

void store_form(Exchange& exchange, FormHead head) {
  const Request fields{.headers = std::move(head.fields)};
  if (fields.header("key").empty())
    return exchange.refuse({Fault::invalid_argument, "the form needs a key"});
  const auto claim = claim_of_form(fields.headers);
  auto terms = terms_of(fields, std::nullopt);
  Request as_headers = fields;
  if (fields.has_header("acl")) as_headers.headers.emplace_back("x-amz-acl", fields.header("acl"));
  auto to = form_destination(as_headers, exchange.context().now_ms());
  if (!exchange.accepts(claim) || !exchange.accepts_form(*claim, as_headers.headers) ||
      !exchange.accepts(terms) || !exchange.accepts(to)) {
    return;
  }
  if (*claim && !exchange.accepts(check_policy(fields.headers, exchange.bucket_name(),
                                               exchange.context().now_ms(), *terms))) {
    return;
  }
  terms->has_chunks = false;
  terms->bytes.reset();
  terms->terminator = std::move(head.terminator);
  to->answer = answer_form;
  exchange.with_permission([&exchange, body = *std::move(terms), kept = *std::move(to)]() mutable {
    if (!exchange.accepts(
            check_members_can_store(exchange.context().opener.view(), exchange.form())))
      return;
    store(exchange, exchange.connection(), std::move(body), std::move(kept));
  });
}

}  // namespace

void put_object(Exchange& exchange) {
  store_body(exchange, object_destination(exchange.request(), exchange.context().now_ms()));
}

void put_part(Exchange& exchange) {
  store_body(exchange, part_destination(exchange.request()));
}

void post_object(Exchange& exchange) {
  exchange.repeat([&exchange] {
    Bytes* start = exchange.connection().peek();
    if (start == nullptr) return;
    exchange.repeat(nullptr);
    auto head = parse_form_head(exchange.request().header("content-type"), *start);
    if (!exchange.accepts(head)) return;
    start->erase(0, head->bytes);
    store_form(exchange, *std::move(head));
  });
}

void copy_object(Exchange& exchange) {
  const Request& request = exchange.request();
  auto asked = object_destination(request, exchange.context().now_ms());
  const auto has_headers = replaces(request, "x-amz-metadata-directive");
  const auto has_tags = replaces(request, "x-amz-tagging-directive");
  if (!exchange.accepts(asked) || !exchange.accepts(has_headers) || !exchange.accepts(has_tags))
    return;
  OnSource copy = [&exchange, to = *std::move(asked), has_headers, has_tags](const Target& source,
                                                                             Found& found) mutable {
    const auto algorithm = algorithm_named(exchange.request().header("x-amz-checksum-algorithm"))
                               .value_or(found.object.checksum.algorithm);
    const Attributes& old = found.object.attributes;
    if (!*has_headers) to.attributes.headers = copied_headers(old.headers, to.attributes.headers);
    if (!*has_tags) to.attributes.tags = old.tags;
    const bool is_itself = source.bucket == exchange.bucket_name() &&
                           source.name == exchange.name() &&
                           algorithm == found.object.checksum.algorithm;
    const bool has_class = exchange.request().has_header(storage_class_header);
    const bool is_earlier = source.version && found.has_versions;
    const bool encrypts = exchange.request().has_header(encryption_header);
    if (is_itself && !*has_headers && !*has_tags && !has_class && !is_earlier && !encrypts) {
      return exchange.refuse(
          {Fault::invalid_request, "a copy onto itself must replace metadata or tags"});
    }
    // Encrypting an object must not undo a write that comes meanwhile.
    if (is_itself && encrypts && !is_earlier && to.conditions.match.empty()) {
      to.conditions.match = found.object.stamp.etag();
    }
    if (!is_itself || encrypts || found.has_versions || to.attributes.has_lock()) {
      return store_copy(exchange, source, found, std::move(to), algorithm);
    }
    Amend call;
    if (*has_headers || has_class) call.headers = to.attributes.headers;
    if (*has_tags) call.tags = to.attributes.tags;
    copy_onto_itself(exchange, found, to, call);
  };
  read_source(exchange, std::nullopt, with_right_to_tags(exchange, !*has_tags, std::move(copy)));
}

void copy_part(Exchange& exchange) {
  auto asked = part_destination(exchange.request());
  if (!exchange.accepts(asked)) return;
  const auto* text = find_value(exchange.request().headers, "x-amz-copy-source-range");
  const auto range = text == nullptr ? std::nullopt : range_of(*text);
  if (text != nullptr && !(range && range->first && range->last)) {
    return exchange.refuse(
        {Fault::invalid_argument, "x-amz-copy-source-range must be bytes=FIRST-LAST"});
  }
  read_source(
      exchange, range,
      [&exchange, to = *std::move(asked), range](const Target& source, Found& found) mutable {
        if (range && range->last >= found.object.stamp.bytes)
          return exchange.refuse({Fault::invalid_range});
        store_copy(exchange, source, found, std::move(to), Algorithm::none);
      });
}

}  // namespace coterie::s3
