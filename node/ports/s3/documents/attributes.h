#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/xml.h"
#include "node/ports/s3/index/records.h"

/// Metadata, tags and ACLs, as clients write them.
namespace coterie::s3 {

/// The headers besides the metadata that an object keeps.
inline constexpr std::string_view kept_headers[] = {"cache-control",    "content-disposition",
                                                    "content-encoding", "content-language",
                                                    "content-type",     "expires"};

[[nodiscard]] Outcome<Attributes> attributes_of(const Request& request, std::uint64_t now_ms);
/// Reads the document Tagging.
[[nodiscard]] Outcome<Pairs> tags_of(const Element& tagging, std::size_t most);
/// Returns the ACL that the request asks for, in the header x-amz-acl or in the body. Using both is
/// an error. Returns nullopt if there is no ACL, or if it only names the bucket's owner.
[[nodiscard]] Outcome<std::optional<Acl>> acl_of(const Request& request,
                                                 const Element& policy = {});
/// The same for an object.
[[nodiscard]] Outcome<Visibility> visibility_of(const Request& request);

/// Buckets and objects have no owners. Answers name this one, because clients expect the element.
void add_owner(XmlWriter& xml, std::string_view element = "Owner");
[[nodiscard]] XmlWriter acl_document(Acl acl);

}  // namespace coterie::s3
