httplib = dependency('cpp-httplib', version: ['>=0.11.4', '<0.19'], include_type: 'system')
fmt = dependency('fmt', include_type: 'system')
subdir('console')
admin_lib = static_library('coterie_admin',
  'access.cc', 'admin.cc', 'asker.cc', 'console.cc', 'data_requests.cc', 'file_urls.cc',
  'inner_port.cc', 'redis_views.cc', 'routes.cc',
  'api/activity_admin.cc', 'api/autopilot_admin.cc', 'api/bucket_orders.cc',
  'api/change_documents.cc', 'api/changes_admin.cc', 'api/documents.cc', 'api/explain.cc',
  'api/feed_reports.cc', 'api/keys_admin.cc', 'api/merging_values.cc', 'api/orders.cc',
  'api/record_pages.cc', 'api/records_admin.cc', 'api/redis_keys.cc', 'api/upkeep_admin.cc',
  'api/users_admin.cc', 'api/versions.cc',
  'health/availability.cc', 'health/broken_links.cc', 'health/bucket_reports.cc', 'health/facts.cc',
  'health/lagging.cc', 'health/readiness.cc', 'health/settings_facts.cc', 'health/sites.cc',
  'health/tenants.cc', 'health/unfinished.cc', 'health/verdict.cc',
  'http/host_turns.cc', 'http/http_server.cc', 'http/ready_check.cc',
  'indexes/index_figures.cc', 'indexes/index_orders.cc', 'indexes/index_reports.cc',
  'metrics/feature_metrics.cc', 'metrics/metrics.cc', 'metrics/metrics_page.cc',
  'metrics/shard_counters.cc',
  link_with: [console_lib, s3_formats_lib],
  include_directories: root, implicit_include_directories: false, override_options: one_unit + background,
  dependencies: [node, accounts, nlohmann_json, httplib, fmt, threads])
admin = declare_dependency(link_with: admin_lib, include_directories: root,
  dependencies: [node, accounts, httplib])
