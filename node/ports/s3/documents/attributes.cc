#include "node/ports/s3/documents/attributes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits/s3_limits.h"
#include "base/utf8.h"
#include "node/ports/s3/documents/locks.h"

namespace coterie::s3 {
namespace {

constexpr std::string_view owner_name = "coterie";
constexpr std::string_view all_users = "http://acs.amazonaws.com/groups/global/AllUsers";

std::size_t characters_in(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](char c) { return (c & 0xc0) != 0x80; }));
}

Outcome<Pairs> checked_tags(Pairs tags, std::size_t most) {
  if (tags.size() > most) {
    return refusal(Fault::invalid_tag, "there may be " + std::to_string(most) + " tags");
  }
  std::ranges::sort(tags);
  if (std::ranges::adjacent_find(tags, {}, &Pairs::value_type::first) != tags.end()) {
    return refusal(Fault::invalid_tag, "two tags have the same key");
  }
  for (const auto& [key, value] : tags) {
    if (key.empty() || !is_utf8(key) || !is_utf8(value) ||
        characters_in(key) > limits::s3_tag_key_characters ||
        characters_in(value) > limits::s3_tag_value_characters) {
      return refusal(Fault::invalid_tag,
                     "a tag's key has 1 to 128 characters, its value up to 256");
    }
  }
  return tags;
}

/// `aws-chunked` describes only the way of the body to this node.
std::string stored_encoding(const std::string& encodings) {
  if (!encodings.contains("aws-chunked")) return encodings;
  std::string out;
  for (const std::string_view each : pieces_of(encodings, ',')) {
    if (each != "aws-chunked") out.append(out.empty() ? "" : ", ").append(each);
  }
  return out;
}

std::unexpected<Failure> missing_acl() {
  return refusal(Fault::not_implemented,
                 "the only ACLs are private, public-read and public-read-write; a policy or "
                 "`cluster-admin user grant` gives rights to users");
}

/// All classes are stored alike. An object does not keep those of archives, because clients would
/// refuse to download it.
Outcome<void> read_storage_class(const Request& request, Pairs& headers) {
  const std::string name(request.header(storage_class_header));
  constexpr std::string_view kept =
      " REDUCED_REDUNDANCY STANDARD_IA ONEZONE_IA INTELLIGENT_TIERING GLACIER_IR ";
  if (name.empty() || name == "STANDARD" || name == "GLACIER" || name == "DEEP_ARCHIVE") return {};
  if (name.contains(' ') || !kept.contains(' ' + name + ' '))
    return refusal(Fault::invalid_storage_class);
  headers.emplace_back(storage_class_header, name);
  return {};
}

}  // namespace

Outcome<Attributes> attributes_of(const Request& request, std::uint64_t now_ms) {
  Attributes out;
  std::size_t bytes = 0;
  for (const auto& [name, value] : request.headers) {
    const bool is_metadata = name.starts_with("x-amz-meta-");
    if (!is_metadata && std::ranges::count(kept_headers, name) == 0) continue;
    if (!is_token(name))
      return refusal(Fault::invalid_argument, "a header cannot be named " + name);
    std::string kept = name == "content-encoding" ? stored_encoding(value) : value;
    bytes += name.size() + kept.size();
    if (is_metadata || !kept.empty()) out.headers.emplace_back(name, std::move(kept));
  }
  if (bytes > limits::s3_metadata_bytes) return refusal(Fault::metadata_too_large);
  auto fine = read_storage_class(request, out.headers);
  if (fine) fine = read_lock_headers(request, now_ms, out);
  if (!fine) return std::unexpected(fine.error());
  auto written = parse_query(request.header("x-amz-tagging"));
  if (!written) return refusal(Fault::invalid_argument, "x-amz-tagging must be percent-encoded");
  auto tags = checked_tags(*std::move(written), limits::s3_object_tags);
  if (!tags) return std::unexpected(tags.error());
  out.tags = *std::move(tags);
  const auto visibility = visibility_of(request);
  if (!visibility) return std::unexpected(visibility.error());
  out.visibility = *visibility;
  return out;
}

Outcome<Pairs> tags_of(const Element& tagging, std::size_t most) {
  const Element* set = tagging.child("TagSet");
  if (set == nullptr) return refusal(Fault::malformed_xml, "the element TagSet is missing");
  Pairs tags;
  for (const Element* tag : set->all("Tag"))
    tags.emplace_back(tag->text_of("Key"), tag->text_of("Value"));
  return checked_tags(std::move(tags), most);
}

Outcome<std::optional<Acl>> acl_of(const Request& request, const Element& policy) {
  const std::string_view canned = request.header("x-amz-acl");
  const Element* list = policy.child("AccessControlList");
  // A policy's condition sees only one ACL.
  if (!canned.empty() && list != nullptr) {
    return refusal(Fault::invalid_request, "give the ACL in x-amz-acl or in the body, not in both");
  }
  if (canned == "public-read") return Acl::public_read;
  if (canned == "public-read-write") return Acl::public_read_write;
  if (canned == "private") return Acl::none;
  if (canned == "authenticated-read") return missing_acl();
  if (!canned.empty() && canned != "bucket-owner-full-control" && canned != "bucket-owner-read") {
    return refusal(Fault::invalid_argument, "x-amz-acl has an unknown value");
  }
  if (list == nullptr) return std::nullopt;
  bool reads = false;
  bool writes = false;
  for (const Element* grant : list->all("Grant")) {
    const Element* grantee = grant->child("Grantee");
    if (grantee == nullptr) return refusal(Fault::malformed_xml, "a Grant needs a Grantee");
    const std::string_view permission = grant->text_of("Permission");
    if (grantee->text_of("URI") == all_users && (permission == "READ" || permission == "WRITE")) {
      (permission == "READ" ? reads : writes) = true;
    } else if (grantee->text_of("ID") != owner_name || permission != "FULL_CONTROL") {
      return missing_acl();
    }
  }
  if (writes && !reads) return missing_acl();
  return writes ? Acl::public_read_write : reads ? Acl::public_read : Acl::none;
}

// As at Amazon, the right to write means nothing for an object.
Outcome<Visibility> visibility_of(const Request& request) {
  const auto acl = acl_of(request);
  if (!acl) return std::unexpected(acl.error());
  if (!*acl) return Visibility::like_bucket;
  return **acl == Acl::none ? Visibility::hidden : Visibility::shown;
}

void add_owner(XmlWriter& xml, std::string_view element) {
  xml.open(element).add("ID", owner_name).add("DisplayName", owner_name).close();
}

XmlWriter acl_document(Acl acl) {
  XmlWriter xml("AccessControlPolicy");
  add_owner(xml);
  xml.open("AccessControlList", R"( xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance")");
  for (const Acl each : {Acl::public_read, Acl::public_read_write}) {
    if (acl < each) break;
    xml.open("Grant").open("Grantee", R"( xsi:type="Group")").add("URI", all_users).close();
    xml.add("Permission", each == Acl::public_read ? "READ" : "WRITE").close();
  }
  xml.open("Grant").open("Grantee", R"( xsi:type="CanonicalUser")").add("ID", owner_name);
  xml.add("DisplayName", owner_name).close().add("Permission", "FULL_CONTROL");
  return xml;
}

}  // namespace coterie::s3
