#include "node/ports/s3/formats/xml.h"

#include <expat.h>

#include <memory>
#include <utility>

#include "base/limits/s3_limits.h"
#include "base/utf8.h"

namespace coterie::s3 {
namespace {

struct TreeBuilder {
  XML_Parser parser = nullptr;
  std::vector<Element> open = {{}};  // the first one only holds the root
  std::size_t elements = 0;

  static TreeBuilder& of(void* self) { return *static_cast<TreeBuilder*>(self); }
  static void on_start(void* self, const char* name, const char** /*attributes*/) {
    TreeBuilder& tree = of(self);
    const std::string_view full = name;
    tree.open.push_back({.name = std::string(full.substr(full.find(':') + 1))});
    if (++tree.elements > limits::s3_document_elements ||
        tree.open.size() > limits::s3_document_depth) {
      XML_StopParser(tree.parser, XML_FALSE);
    }
  }
  static void on_end(void* self, const char* /*name*/) {
    std::vector<Element>& open = of(self).open;
    open[open.size() - 2].children.push_back(std::move(open.back()));
    open.pop_back();
  }
  static void on_text(void* self, const char* text, int size) {
    of(self).open.back().text.append(text, static_cast<std::size_t>(size));
  }
  static void on_doctype(void* self, const char* /*name*/, const char* /*system*/,
                         const char* /*public_id*/, int /*has_subset*/) {
    XML_StopParser(of(self).parser, XML_FALSE);
  }
};

/// Like S3, this writes a control character as a reference, although XML 1.0 forbids most of them.
/// Clients that expect such names ask for `encoding-type=url`.
void append_escaped(Bytes& out, std::string_view text) {
  const bool is_text = is_utf8(text);
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '<' || c == '>' || c == '&' || c == '"') {
      out += c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '&' ? "&amp;" : "&quot;";
    } else if (byte == 0 || (byte >= 0x80 && !is_text)) {
      out += '?';
    } else if (byte < ' ') {
      out.append("&#").append(std::to_string(byte)).append(";");
    } else {
      out += c;
    }
  }
}

}  // namespace

const Element* Element::child(std::string_view wanted) const {
  for (const Element& each : children) {
    if (each.name == wanted) return &each;
  }
  return nullptr;
}

std::string_view Element::text_of(std::string_view wanted) const {
  const Element* found = child(wanted);
  return found == nullptr ? std::string_view() : found->text;
}

std::vector<const Element*> Element::all(std::string_view wanted) const {
  std::vector<const Element*> out;
  for (const Element& each : children) {
    if (each.name == wanted) out.push_back(&each);
  }
  return out;
}

Outcome<Element> parse_xml(BytesView text) {
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr),
                                                                       XML_ParserFree);
  TreeBuilder tree{.parser = parser.get()};
  XML_SetUserData(tree.parser, &tree);
  XML_SetElementHandler(tree.parser, TreeBuilder::on_start, TreeBuilder::on_end);
  XML_SetCharacterDataHandler(tree.parser, TreeBuilder::on_text);
  XML_SetStartDoctypeDeclHandler(tree.parser, TreeBuilder::on_doctype);
  if (XML_Parse(tree.parser, text.data(), static_cast<int>(text.size()), 1) == XML_STATUS_OK) {
    return std::move(tree.open.front().children.front());
  }
  const XML_Error error = XML_GetErrorCode(tree.parser);
  return refusal(Fault::malformed_xml,
                 error == XML_ERROR_ABORTED
                     ? "the XML has a DOCTYPE, or too many elements or levels"
                     : std::string("the XML is malformed: ") + XML_ErrorString(error));
}

XmlWriter::XmlWriter(std::string_view root, Space space) : out_(xml_declaration) {
  open(root, space == Space::none ? "" : R"( xmlns="http://s3.amazonaws.com/doc/2006-03-01/")");
}

XmlWriter& XmlWriter::open(std::string_view name, std::string_view attributes) {
  out_ += '<';
  out_.append(name).append(attributes) += '>';
  open_.push_back(name);
  return *this;
}

XmlWriter& XmlWriter::close() {
  out_.append("</").append(open_.back()) += '>';
  open_.pop_back();
  return *this;
}

XmlWriter& XmlWriter::add(std::string_view name, std::string_view text) {
  append_escaped(open(name).out_, text);
  return close();
}

XmlWriter& XmlWriter::add(std::string_view name, std::uint64_t number) {
  return add(name, std::to_string(number));
}

XmlWriter& XmlWriter::add(const Element& element) {
  if (element.children.empty()) return add(element.name, element.text);
  open(element.name);
  for (const Element& each : element.children) add(each);
  return close();
}

Bytes XmlWriter::finish() {
  while (!open_.empty()) close();
  return std::move(out_);
}

}  // namespace coterie::s3
