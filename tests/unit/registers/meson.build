test('unit registers', executable('unit_registers', 'functions_test.cc', 'pages_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, storage, registers]))
test('unit redis', executable('unit_redis', '../redis/commands/run_test.cc',
  '../redis/commands/data_test.cc', '../redis/commands/document_test.cc', '../redis/commands/paged_test.cc', '../redis/commands/scripts_test.cc',
  cpp_args: '-DCOTERIE_REDIS_DOCUMENT="' + meson.project_source_root() / 'docs/guides/redis.md' + '"',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, storage, registers]))
