test('unit redis port', executable('unit_redis_port',
  'server/limits_test.cc', 'server/placement_test.cc', 'server/session_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis]), suite: 'unit')
