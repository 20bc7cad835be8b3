httplib = dependency('cpp-httplib', version: ['>=0.11.4', '<0.19'], include_type: 'system')
fmt = dependency('fmt', include_type: 'system')
subdir('console')
admin_lib = static_library('coterie_admin',
  'access.cc', 'admin.cc', 'asker.cc', 'console.cc', 'file_urls.cc', 'routes.cc', 'shard_reads.cc',
  'data_requests.cc', 'inner_port.cc', 'redis_views.cc',
  'api/activity_admin.cc', 'api/autopilot_admin.cc', 'api/bucket_orders.cc', 'api/change_documents.cc',
  'health/bucket_reports.cc', 'health/tenants.cc', 'metrics/bucket_metrics.cc',
  'api/changes_admin.cc', 'api/compact_admin.cc',
  'api/documents.cc', 'api/explain.cc', 'api/handoff_admin.cc',
  'api/keys_admin.cc', 'api/merging_values.cc', 'api/orders.cc', 'api/repair_admin.cc', 'api/scrub_admin.cc',
  'api/feed_reports.cc', 'api/record_pages.cc', 'api/records_admin.cc', 'api/redis_keys.cc',
  'api/user_orders.cc', 'api/users_admin.cc', 'api/versions.cc',
  'health/availability.cc', 'health/facts.cc', 'health/lagging.cc', 'health/tls_facts.cc',
  'health/settings_facts.cc', 'health/sites.cc',
  'health/broken_links.cc', 'health/readiness.cc',
  'health/verdict.cc', 'health/voters.cc',
  'health/unfinished.cc',
  'indexes/index_orders.cc', 'indexes/index_reports.cc', 'metrics/index_metrics.cc',
  'http/host_turns.cc', 'http/http_server.cc', 'http/ready_check.cc',
  'metrics/file_metrics.cc', 'metrics/metrics.cc', 'metrics/metrics_page.cc',
  'metrics/autopilot_metrics.cc', 'metrics/feed_metrics.cc', 'metrics/shard_counters.cc',
  link_with: [console_lib, s3_formats_lib],
  include_directories: root, implicit_include_directories: false, override_options: one_unit + background,
  dependencies: [node, accounts, nlohmann_json, httplib, fmt, threads])
admin = declare_dependency(link_with: admin_lib, include_directories: root,
  dependencies: [node, accounts, httplib])
