#include "node/ports/admin/admin.h"

#include <string_view>
#include <utility>

#include "node/ports/admin/access.h"
#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/data_requests.h"
#include "node/ports/admin/routes.h"
#include "node/process/node_tls.h"

namespace coterie::admin {

Result<std::unique_ptr<Admin>> Admin::open(Node& node, accounts::NodeAccounts& users,
                                           const Port& records) {
  std::unique_ptr<Admin> admin(new Admin(node));
  node.report_activity_with(activity_report);
  const auto tls = tls_at("admin", node.tls());
  HostRules hosts = host_rules(node.config(), machine_name());
  hosts.also_accept(
      [tls](std::string_view host) { return is_public_name("admin", tls.get(), host); });
  const Source source = admin->asker_.source();
  const auto handler = with_data(routes(source), source, InnerPort(node, records));
  auto door = HttpServer::open(
      node.config().doors.admin,
      guarded(handler, users.accounts(), users.local_password(), users.proof_directory()), hosts,
      tls);
  if (!door) return std::unexpected(door.error());
  admin->door_ = *std::move(door);
  return admin;
}

}  // namespace coterie::admin
