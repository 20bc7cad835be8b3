test('unit redis port', executable('unit_redis_port',
  'server/operators_test.cc', 'server/shared_homes_test.cc', 'server/tracking_test.cc',
  'server/limits_test.cc', 'server/placement_test.cc', 'server/session_test.cc',
  'server/announcer_test.cc', 'server/key_events_test.cc', 'server/reader_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis, storage_fakes]), suite: 'unit')
test('unit redis', executable('unit_redis',
  'commands/run_test.cc', 'commands/data_test.cc', 'commands/document_test.cc',
  'commands/paged_test.cc', 'commands/scripts_test.cc', 'commands/catalog_test.cc', 'databases_test.cc',
  'commands/corrections_test.cc', 'commands/field_expiry_test.cc', 'commands/long_strings_test.cc', 'merging/merging_test.cc',
  cpp_args: '-DCOTERIE_REDIS_DOCUMENT="' + meson.project_source_root() / 'docs/reference/redis.md' + '"',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis_commands]))
