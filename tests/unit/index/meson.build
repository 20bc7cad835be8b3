test('unit index', executable('unit_index',
  'coverage_test.cc', 'field_lists_test.cc', 'indexes_test.cc', 'model_test.cc', 'real_data_test.cc',
  'terms_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, indexes, storage_fakes]), suite: 'unit', timeout: 300)
