test('unit backup', executable('unit_backup', 'directory_test.cc', 'page_test.cc', 'register_copy_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, backup, redis_formats, coordinator, replica]))
