test('unit redis port', executable('unit_redis_port',
  'limits_test.cc', 'placement_test.cc', 'session_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis]), suite: 'unit')
