#include "node/rest/formats/texts.h"

#include <algorithm>

#include "base/limits.h"
#include "base/text/base64.h"

namespace coterie::rest {
namespace {

constexpr std::string_view empty_context = "none";

}  // namespace

std::string shown(std::string_view text) {
  return '"' + std::string(text.substr(0, 100)) + '"';
}

std::string cursor_text(BytesView bytes) {
  std::string out = to_base64(bytes);
  std::erase(out, '=');
  std::ranges::replace(out, '+', '-');
  std::ranges::replace(out, '/', '_');
  return out;
}

std::optional<Bytes> from_any_base64(std::string_view text) {
  std::string usual(text);
  for (char& letter : usual) {
    // In a query, a plus sign that was not encoded has become a space.
    if (letter == '-' || letter == ' ') letter = '+';
    if (letter == '_') letter = '/';
  }
  if (!usual.ends_with('=')) usual.append((4 - usual.size() % 4) % 4, '=');
  return from_base64(usual);
}

std::string context_text(BytesView context) {
  return context.empty() ? std::string(empty_context) : to_base64(context);
}

Result<Bytes> parse_context(std::string_view text) {
  if (text == empty_context) return Bytes();
  auto context = from_any_base64(text);
  if (!context || context->size() > limits::context_bytes) {
    return invalid("the context is damaged; pass the context of a read unchanged");
  }
  return *std::move(context);
}

}  // namespace coterie::rest
