#include <algorithm>
#include <string>
#include <utility>

#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/documents/locks.h"
#include "node/ports/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

/// Returns the stored headers, and those that the URL asks for in their place.
Pairs shown_headers(const Request& request, Pairs headers) {
  for (const std::string_view name : kept_headers) {
    const auto* asked =
        request.query.empty() ? nullptr : find_value(request.query, "response-" + Bytes(name));
    if (asked == nullptr) continue;
    std::erase_if(headers, [name](const auto& header) { return header.first == name; });
    headers.emplace_back(name, *asked);
  }
  if (find_value(headers, "content-type") == nullptr) {
    headers.emplace_back("content-type", "binary/octet-stream");
  }
  return headers;
}

/// Returns the header that names the version, if the bucket has versions.
Pairs version_headers(const Found& found) {
  if (!found.has_versions) return {};
  return {{"x-amz-version-id", version_text(found.object.version.id())}};
}

Response head_of(const Request& request, Found& found) {
  Object& object = found.object;
  Response out{.status = found.is_partial ? 206 : 200,
               .headers = shown_headers(request, std::move(object.attributes.headers))};
  Pairs& headers = out.headers;
  headers.emplace_back("ETag", object.stamp.etag());
  headers.emplace_back("Last-Modified", http_date(object.stamp.modified_ms));
  headers.emplace_back("Accept-Ranges", "bytes");
  add_expiry(headers, found.expiry);
  for (auto& each : version_headers(found)) headers.push_back(std::move(each));
  add_lock_headers(headers, object.attributes);
  if (found.is_partial) {
    headers.emplace_back("Content-Range", "bytes " + std::to_string(found.offset) + '-' +
                                              std::to_string(found.offset + found.bytes - 1) + '/' +
                                              std::to_string(object.stamp.bytes));
  }
  if (!object.attributes.tags.empty()) {
    headers.emplace_back("x-amz-tagging-count", std::to_string(object.attributes.tags.size()));
  }
  if (!found.parts.empty() && object.stamp.parts != 0) {
    headers.emplace_back("x-amz-mp-parts-count", std::to_string(object.stamp.parts));
  }
  const bool wants_checksum = request.header("x-amz-checksum-mode") == "ENABLED";
  // An earlier release stores no digest if it copies an object whose algorithm it does not know.
  if (object.checksum.digest.empty()) return out;
  if (!found.parts.empty()) {
    add_checksum(headers, found.parts.front().checksum, 0);
  } else if (wants_checksum && !found.is_partial) {
    add_checksum(headers, object.checksum, object.stamp.parts);
  } else {
    return out;
  }
  headers.emplace_back("x-amz-checksum-type", checksum_type(object.checksum));
  return out;
}

void show_object(Exchange& exchange, const Read& read, Found found) {
  const Verdict verdict = judge_read(exchange.request(), "", found.object.stamp);
  if (verdict == Verdict::failed) return exchange.refuse({Fault::precondition_failed});
  if (verdict == Verdict::holds && found.is_partial && found.bytes == 0) {
    return exchange.refuse(
        {Fault::invalid_range,
         {},
         {{"ActualObjectSize", std::to_string(found.object.stamp.bytes)}}},
        {{"Content-Range", "bytes */" + std::to_string(found.object.stamp.bytes)}});
  }
  if (verdict == Verdict::not_modified) {
    // A client would check the missing body against a checksum.
    found.object.checksum = {};
    found.is_partial = false;
  }
  Response head = head_of(exchange.request(), found);
  if (verdict == Verdict::not_modified) return exchange.respond({304, std::move(head.headers)});
  if (found.extents.empty()) {
    const int status = head.status;
    head.body = std::move(found.data);
    exchange.begin_answer(std::move(head), found.bytes);
    return exchange.end(status);
  }
  // A request that waits for a slot must not hold a long list. It reads the object again instead.
  if (found.extents.size() > limits::s3_blocks_a_shard && !exchange.has_slot()) {
    return exchange.with_slot([&exchange] { get_object(exchange); });
  }
  // The head is sent with the first block. So a client gets a clear error if that block is missing.
  exchange.with_slot(
      [&exchange, read, kept = std::move(found), response = std::move(head)]() mutable {
        exchange.send_blocks(read, std::move(kept), std::move(response));
      });
}

void add_parts(XmlWriter& xml, const Found& found, std::uint32_t after, std::uint32_t most) {
  const std::size_t end = std::min<std::size_t>(found.parts.size(), std::size_t{after} + most);
  xml.open("ObjectParts").add("PartsCount", found.parts.size()).add("PartNumberMarker", after);
  xml.add("NextPartNumberMarker", end).add("MaxParts", most);
  xml.add_flag("IsTruncated", end < found.parts.size());
  for (std::size_t i = after; i < end; ++i) {
    xml.open("Part").add("PartNumber", i + 1).add("Size", found.parts[i].stamp.bytes);
    if (found.object.checksum.algorithm != Algorithm::none)
      add_checksum(xml, found.parts[i].checksum, 0);
    xml.close();
  }
  xml.close();
}

}  // namespace

void get_object(Exchange& exchange) {
  const Request& request = exchange.request();
  Read call{.name = exchange.name(),
            .needs_public = exchange.needs_public(),
            .want = request.method == "GET" ? Read::Want::bytes : Read::Want::head,
            .range = range_of(request.header("range")),
            .if_range = Bytes(request.header("if-range")),
            .version = exchange.version()};
  // Otherwise anybody could make a link that shows a public text file as a web page.
  const auto overrides = [](const auto& each) { return each.first.starts_with("response-"); };
  if (exchange.caller().user == nullptr && std::ranges::any_of(request.query, overrides)) {
    return exchange.refuse(
        {Fault::invalid_request, "only a signed request may choose the headers"});
  }
  if (request.has_parameter("partNumber")) {
    const auto number = part_number_of(request.parameter("partNumber"));
    if (!exchange.accepts(number)) return;
    if (call.range) return exchange.refuse({Fault::invalid_request, "ask for a range or a part"});
    call.part = *number;
  }
  exchange.call(call,
                [&exchange, call](Found found) { show_object(exchange, call, std::move(found)); });
}

void get_attributes(Exchange& exchange) {
  const auto after = count_of(exchange.request().header("x-amz-part-number-marker"), 0);
  const auto most = count_of(exchange.request().header("x-amz-max-parts"), limits::s3_page);
  if (!exchange.accepts(after) || !exchange.accepts(most)) return;
  const Read call{.name = exchange.name(),
                  .needs_public = exchange.needs_public(),
                  .want = Read::Want::parts,
                  .version = exchange.version()};
  exchange.call(call, [&exchange, after, most](const Found& found) {
    const auto& [stamp, upload, is_inline, checksum, attributes, version] = found.object;
    const std::string_view wanted = exchange.request().header("x-amz-object-attributes");
    XmlWriter xml("GetObjectAttributesResponse");
    if (wanted.contains("ETag")) xml.add("ETag", unquoted(stamp.etag()));
    if (wanted.contains("Checksum") && !checksum.digest.empty()) {
      add_checksum(xml.open("Checksum"), checksum, stamp.parts);
      xml.add("ChecksumType", checksum_type(checksum)).close();
    }
    if (wanted.contains("ObjectParts") && stamp.parts != 0) {
      add_parts(xml, found, *after, std::min(*most, limits::s3_page));
    }
    const std::string_view kind = value_in(attributes.headers, storage_class_header);
    if (wanted.contains("StorageClass")) xml.add("StorageClass", kind.empty() ? "STANDARD" : kind);
    if (wanted.contains("ObjectSize")) xml.add("ObjectSize", stamp.bytes);
    Pairs headers = version_headers(found);
    headers.emplace_back("Last-Modified", http_date(stamp.modified_ms));
    exchange.respond(xml, std::move(headers));
  });
}

void get_tags(Exchange& exchange) {
  exchange.call(Read{.name = exchange.name(), .version = exchange.version()},
                [&exchange](const Found& found) {
                  XmlWriter xml("Tagging");
                  xml.open("TagSet");
                  for (const auto& [key, value] : found.object.attributes.tags) {
                    xml.open("Tag").add("Key", key).add("Value", value).close();
                  }
                  exchange.respond(xml, version_headers(found));
                });
}

void get_object_acl(Exchange& exchange) {
  exchange.call(Read{.name = exchange.name(), .version = exchange.version()},
                [&exchange](const Found& found) {
                  XmlWriter xml = acl_document(found.is_public ? Acl::public_read : Acl::none);
                  exchange.respond(xml, version_headers(found));
                });
}

}  // namespace coterie::s3
