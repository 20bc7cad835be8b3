httplib = dependency('cpp-httplib', include_type: 'system')
fmt = dependency('fmt', include_type: 'system')
subdir('console')
admin_lib = static_library('coterie_admin',
  'admin.cc', 'asker.cc', 'health/availability.cc', 'api/bucket_orders.cc', 'api/change_documents.cc', 'api/changes_admin.cc',
  'api/documents.cc', 'api/explain.cc', 'health/facts.cc',
  'api/handoff_admin.cc', 'http/host_rules.cc', 'http/http_server.cc', 'health/lagging.cc', 'metrics/metrics.cc', 'metrics/metrics_page.cc',
  'api/orders.cc', 'api/repair_admin.cc', 'routes.cc', 'api/scrub_admin.cc', 'metrics/shard_metrics.cc',
  'health/verdict.cc', 'api/versions.cc', 'health/voters.cc',
  'api/keys_admin.cc',
  'api/activity_admin.cc', 'metrics/activity_metrics.cc',
  'health/tls_facts.cc',
  'console.cc',
  'access.cc', 'api/user_orders.cc', 'api/users_admin.cc',
  'http/host_turns.cc',
  link_with: console_lib,
  include_directories: root, implicit_include_directories: false, override_options: unhurried,
  dependencies: [node, accounts, nlohmann_json, httplib, fmt, threads])
admin = declare_dependency(link_with: admin_lib, include_directories: root,
  dependencies: [node, accounts, httplib])
