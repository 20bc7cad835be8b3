#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "node/ports/s3/formats/fault.h"

namespace coterie::s3 {

/// An element of an XML document, without its attributes.
struct Element {
  std::string name = {};
  std::string text = {};
  std::vector<Element> children = {};

  /// Returns the first child with this name, or null.
  [[nodiscard]] const Element* child(std::string_view wanted) const;
  /// Returns the text of the first child with this name, or an empty string.
  [[nodiscard]] std::string_view text_of(std::string_view wanted) const;
  [[nodiscard]] std::vector<const Element*> all(std::string_view wanted) const;
};

/// Parses a document. It refuses a DOCTYPE, so that no entity is expanded or fetched.
[[nodiscard]] Outcome<Element> parse_xml(BytesView text);

inline constexpr std::string_view xml_declaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Writes a document. The names of elements must outlive the writer. All text is escaped.
class XmlWriter {
 public:
  enum class Space : std::uint8_t { s3, none };  ///< the namespace of the root
  explicit XmlWriter(std::string_view root, Space space = Space::s3);

  /// `attributes` must be a constant that begins with a space.
  XmlWriter& open(std::string_view name, std::string_view attributes = {});
  XmlWriter& close();
  XmlWriter& add(std::string_view name, std::string_view text);
  XmlWriter& add(std::string_view name, std::uint64_t number);
  XmlWriter& add_flag(std::string_view name, bool flag) {
    return add(name, flag ? "true" : "false");
  }
  XmlWriter& add(const Element& element);
  /// Closes all open elements, and returns the document.
  [[nodiscard]] Bytes finish();

 private:
  Bytes out_;
  std::vector<std::string_view> open_;
};

}  // namespace coterie::s3
