test('unit registers', executable('unit_registers', 'calls_test.cc', 'flush_test.cc',
  'functions_test.cc', 'pages_test.cc', 'proposer_test.cc', 'ranges_test.cc',
  'large_change_test.cc', 'transactions_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, storage, redis_formats, registers]))
