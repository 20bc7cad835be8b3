test('unit accounts', executable('unit_accounts',
  'keeper_test.cc', 'log_in_test.cc', 'modes_test.cc', 'native_test.cc', 'redis_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis, s3, eviction, storage_fakes]), suite: 'unit')
