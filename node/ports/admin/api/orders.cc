#include "node/ports/admin/api/orders.h"

#include <utility>

#include "base/text/text.h"
#include "node/ports/admin/api/json.h"

namespace coterie::admin {

std::unexpected<Error> wrong_order(std::string words) {
  return fail(ErrorCode::invalid_argument, std::move(words));
}

Result<Order> read_order(const HttpRequest& request) {
  const auto object = Json::parse(request.body, nullptr, false);
  if (object.is_discarded() || !object.is_object())
    return wrong_order("the body should be a JSON object in UTF-8");
  Order out;
  for (const auto& [name, value] : object.items()) {
    if (value.is_null()) continue;
    if (value.is_string()) {
      out[name] = value.get<std::string>();
    } else if (value.is_number_unsigned() || value.is_boolean()) {
      out[name] = value.dump();
    } else {
      return wrong_order("\"" + name + "\" should be a text, a whole number, true or false");
    }
  }
  return out;
}

std::string field(const Order& order, const std::string& name) {
  const auto found = order.find(name);
  return found == order.end() ? std::string() : found->second;
}

Result<NodeId> node_in(const Order& order, const std::string& name) {
  const auto id = hex_to_128(field(order, name));
  if (!id)
    return wrong_order("\"" + name +
                       "\" should be the id of a node, which has 32 hexadecimal digits");
  return NodeId{.high = id->first, .low = id->second};
}

Result<bool> flag_in(const Order& order, const std::string& name) {
  const std::string text = field(order, name);
  if (text == "true") return true;
  if (text.empty() || text == "false") return false;
  return wrong_order("\"" + name + "\" should be true or false");
}

Result<std::uint64_t> number_in(const Order& order, const std::string& name) {
  if (const auto number = whole_number(field(order, name))) return *number;
  return wrong_order("\"" + name + "\" should be a whole number");
}

}  // namespace coterie::admin
