#include "node/ports/admin/api/keys_admin.h"

#include <charconv>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"

namespace coterie::admin {
namespace {

Result<KeyOrder> read_key_order(const HttpRequest& request) {
  if (!request.is_post) return KeyOrder{};
  const auto fields = read_order(request);
  if (!fields) return std::unexpected(fields.error());
  const std::string action = field(*fields, "action");
  if (action == "add") return KeyOrder{.action = KeyOrder::Action::add};
  if (action != "use" && action != "retire") {
    return wrong_order("\"action\" should be add, use or retire");
  }
  KeyOrder order{.action = action == "use" ? KeyOrder::Action::use : KeyOrder::Action::retire};
  const std::string id = field(*fields, "id");
  std::from_chars(id.data(), id.data() + id.size(), order.key, 16);
  if (gossip::key_name(order.key) == id) return order;
  return wrong_order("\"id\" should be the 8 hexadecimal digits of a key");
}

}  // namespace

Result<std::string> answer_keys(const HttpRequest& request, const Source& source) {
  const auto order = read_key_order(request);
  if (!order) return std::unexpected(order.error());
  const auto report = source.order_keys(*order);
  if (!report) return std::unexpected(report.error());
  Json out = {{"format", 1}, {"encrypts", report->encrypts}, {"keys", Json::array()}};
  for (const auto& key : report->keys) {
    out["keys"].push_back({{"id", gossip::key_name(key.id)}, {"in_use", key.is_used}});
  }
  if (request.is_post) {
    out["id"] = gossip::key_name(report->key);
    out["confirmed"] = ids_of(report->confirmed);
    out["away"] = ids_of(report->away);
  }
  return one_line(out) + "\n";
}

}  // namespace coterie::admin
