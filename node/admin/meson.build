httplib = dependency('cpp-httplib', include_type: 'system')
fmt = dependency('fmt', include_type: 'system')
subdir('console')
admin_lib = static_library('coterie_admin',
  'admin.cc', 'asker.cc', 'availability.cc', 'bucket_orders.cc', 'change_documents.cc', 'changes_admin.cc',
  'documents.cc', 'explain.cc', 'facts.cc',
  'handoff_admin.cc', 'host_rules.cc', 'http_door.cc', 'lagging.cc', 'metrics.cc', 'metrics_page.cc',
  'orders.cc', 'repair_admin.cc', 'routes.cc', 'scrub_admin.cc', 'shard_metrics.cc',
  'verdict.cc', 'versions.cc', 'voters.cc',
  'keys_admin.cc',
  'activity_admin.cc', 'activity_metrics.cc',
  'tls_facts.cc',
  'console.cc',
  'access.cc', 'user_orders.cc', 'users_admin.cc',
  'host_turns.cc',
  link_with: console_lib,
  include_directories: root, implicit_include_directories: false, override_options: unhurried,
  dependencies: [node, accounts, nlohmann_json, httplib, fmt, threads])
admin = declare_dependency(link_with: admin_lib, include_directories: root,
  dependencies: [node, accounts, httplib])
