#include <algorithm>
#include <string>
#include <utility>

#include "base/text/base64.h"
#include "node/ports/s3/documents/arguments.h"
#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

/// The answer to one of the four listings of a bucket, while it is written.
struct Page {
  const Request& request;
  const Listing& listing;
  XmlWriter xml;
  bool encodes = request.has_parameter("encoding-type");

  void add_name(std::string_view element, std::string_view name) {
    encodes ? xml.add(element, percent_encoded(name, Slashes::kept)) : xml.add(element, name);
  }
  void add_object(const Listing::Entry& entry) {
    add_name("Key", entry.name);
    xml.add("LastModified", iso_date(entry.stamp.modified_ms)).add("ETag", entry.stamp.etag());
    xml.add("Size", entry.stamp.bytes);
    xml.add("StorageClass", entry.storage_class.empty() ? "STANDARD" : entry.storage_class);
  }
};

/// The XML elements in which one kind of listing differs from the other kinds.
struct ListingForm {
  std::string_view root;
  std::string_view entry;
  void (*add_markers)(Page&);
  void (*add_entry)(Page&, const Listing::Entry&);
};

void write_page(Page& page, const ListingForm& form) {
  page.add_name("Prefix", page.request.parameter("prefix"));
  const std::string_view delimiter = page.request.parameter("delimiter");
  if (!delimiter.empty()) page.add_name("Delimiter", delimiter);
  if (page.encodes) page.xml.add("EncodingType", "url");
  page.xml.add_flag("IsTruncated", page.listing.has_more);
  form.add_markers(page);
  for (const auto& entry : page.listing.entries) {
    if (entry.is_prefix) continue;
    page.xml.open(entry.version.is_marker ? "DeleteMarker" : form.entry);
    form.add_entry(page, entry);
    page.xml.close();
  }
  for (const auto& entry : page.listing.entries) {
    if (!entry.is_prefix) continue;
    page.xml.open("CommonPrefixes");
    page.add_name("Prefix", entry.name);
    page.xml.close();
  }
}

/// `call` has the place at which the listing begins.
void list(Exchange& exchange, List call, const ListingForm& form) {
  const Request& request = exchange.request();
  const bool is_of_multiparts = call.is_of_multiparts;
  const auto most =
      count_of(request.parameter(is_of_multiparts ? "max-uploads" : "max-keys"), limits::s3_page);
  if (!exchange.accepts(most)) return;
  if (request.has_parameter("encoding-type") && request.parameter("encoding-type") != "url") {
    return exchange.refuse({Fault::invalid_argument, "the only encoding-type is url"});
  }
  // An earlier release would show any listing of a public bucket.
  call.needs_public = exchange.needs_public() && !is_of_multiparts && !call.is_of_versions;
  call.prefix = request.parameter("prefix");
  call.delimiter = request.parameter("delimiter");
  call.most = *most;
  exchange.call(call, [&exchange, form, most, is_of_multiparts](const Listing& listing) {
    Page page{exchange.request(), listing, XmlWriter(form.root)};
    page.xml.add(is_of_multiparts ? "Bucket" : "Name", exchange.bucket_name());
    page.xml.add(is_of_multiparts ? "MaxUploads" : "MaxKeys", *most);
    write_page(page, form);
    exchange.respond(page.xml);
  });
}

}  // namespace

void list_objects(Exchange& exchange) {
  const auto markers = [](Page& page) {
    page.add_name("Marker", page.request.parameter("marker"));
    if (page.listing.has_more) page.add_name("NextMarker", page.listing.entries.back().name);
  };
  const auto entry = [](Page& page, const Listing::Entry& object) {
    page.add_object(object);
    add_owner(page.xml);
  };
  list(exchange, {.after = Bytes(exchange.request().parameter("marker"))},
       {"ListBucketResult", "Contents", markers, entry});
}

void list_objects_2(Exchange& exchange) {
  const auto token = from_base64(exchange.request().parameter("continuation-token"));
  if (!token)
    return exchange.refuse({Fault::invalid_argument, "the continuation token is not valid"});
  const auto markers = [](Page& page) {
    page.xml.add("KeyCount", page.listing.entries.size());
    if (const auto* given = find_value(page.request.query, "continuation-token")) {
      page.xml.add("ContinuationToken", *given);
    }
    if (const auto* after = find_value(page.request.query, "start-after")) {
      page.add_name("StartAfter", *after);
    }
    if (page.listing.has_more) {
      page.xml.add("NextContinuationToken", to_base64(page.listing.entries.back().name));
    }
  };
  const auto entry = [](Page& page, const Listing::Entry& object) {
    page.add_object(object);
    if (page.request.parameter("fetch-owner") == "true") add_owner(page.xml);
  };
  list(exchange,
       {.after = token->empty() ? Bytes(exchange.request().parameter("start-after")) : *token},
       {"ListBucketResult", "Contents", markers, entry});
}

void list_versions(Exchange& exchange) {
  const Request& request = exchange.request();
  const std::string* marker = find_value(request.query, "version-id-marker");
  const auto after = version_of(marker == nullptr || marker->empty() ? nullptr : marker);
  if (!exchange.accepts(after)) return;
  if (*after && request.parameter("key-marker").empty()) {
    return exchange.refuse({Fault::invalid_argument, "a version-id-marker needs a key-marker"});
  }
  const auto markers = [](Page& page) {
    page.add_name("KeyMarker", page.request.parameter("key-marker"));
    page.xml.add("VersionIdMarker", page.request.parameter("version-id-marker"));
    if (!page.listing.has_more) return;
    page.add_name("NextKeyMarker", page.listing.entries.back().name);
    page.xml.add("NextVersionIdMarker", version_text(page.listing.entries.back().version.id()));
  };
  const auto entry = [](Page& page, const Listing::Entry& object) {
    if (object.version.is_marker) {
      page.add_name("Key", object.name);
      page.xml.add("LastModified", iso_date(object.stamp.modified_ms));
    } else {
      page.add_object(object);
    }
    page.xml.add("VersionId", version_text(object.version.id()));
    add_owner(page.xml.add_flag("IsLatest", object.version.replaced_ms == 0));
  };
  list(exchange,
       {.after = Bytes(request.parameter("key-marker")),
        .is_of_versions = true,
        .after_version = *after},
       {"ListVersionsResult", "Version", markers, entry});
}

void list_multiparts(Exchange& exchange) {
  const Request& request = exchange.request();
  const auto markers = [](Page& page) {
    page.add_name("KeyMarker", page.request.parameter("key-marker"));
    page.xml.add("UploadIdMarker", page.request.parameter("upload-id-marker"));
    if (page.listing.entries.empty()) return;
    page.add_name("NextKeyMarker", page.listing.entries.back().name);
    page.xml.add("NextUploadIdMarker", hex_of(page.listing.entries.back().multipart));
  };
  const auto entry = [](Page& page, const Listing::Entry& upload) {
    page.add_name("Key", upload.name);
    page.xml.add("UploadId", hex_of(upload.multipart)).add("StorageClass", "STANDARD");
    add_owner(page.xml.add("Initiated", iso_date(upload.stamp.modified_ms)));
    add_owner(page.xml, "Initiator");
  };
  list(exchange,
       {.is_of_multiparts = true,
        .after = Bytes(request.parameter("key-marker")),
        .after_multipart = bytes_of_hex(request.parameter("upload-id-marker")).value_or("")},
       {"ListMultipartUploadsResult", "Upload", markers, entry});
}

void list_parts(Exchange& exchange) {
  const auto id = multipart_of(exchange.request());
  const auto after = count_of(exchange.request().parameter("part-number-marker"), 0);
  const auto asked = count_of(exchange.request().parameter("max-parts"), limits::s3_page);
  if (!exchange.accepts(id) || !exchange.accepts(after) || !exchange.accepts(asked)) return;
  const ListParts call{exchange.name(), *id, *after, std::min(*asked, limits::s3_page) + 1};
  exchange.call(call, [&exchange, call](ReplyTo<ListParts> reply) {
    auto& [multipart, parts] = reply;
    XmlWriter xml("ListPartsResult");
    xml.add("Bucket", exchange.bucket_name()).add("Key", call.name);
    xml.add("UploadId", hex_of(call.multipart)).add("StorageClass", "STANDARD");
    xml.add("PartNumberMarker", call.after).add("MaxParts", call.most - 1);
    xml.add_flag("IsTruncated", parts.size() == call.most);
    if (parts.size() == call.most) parts.pop_back();
    add_owner(xml.add("NextPartNumberMarker", parts.empty() ? call.after : parts.back().number));
    add_owner(xml, "Initiator");
    if (multipart.checksum.algorithm != Algorithm::none) {
      xml.add("ChecksumAlgorithm", name_of(multipart.checksum.algorithm));
      xml.add("ChecksumType", checksum_type(multipart.checksum));
    }
    for (const Part& part : parts) {
      xml.open("Part").add("PartNumber", part.number).add("ETag", part.stamp.etag());
      xml.add("LastModified", iso_date(part.stamp.modified_ms)).add("Size", part.stamp.bytes);
      add_checksum(xml, part.checksum, 0);
      xml.close();
    }
    exchange.respond(xml);
  });
}

}  // namespace coterie::s3
