#include "node/ports/rest/formats/texts.h"

#include "base/limits.h"
#include "base/text/base64.h"

namespace coterie::rest {
namespace {

constexpr std::string_view empty_context = "none";

}  // namespace

std::string shown(std::string_view text) {
  return '"' + std::string(text.substr(0, 100)) + '"';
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
