unit_index = executable('unit_index',
  'coverage_test.cc', 'field_lists_test.cc', 'indexes_test.cc', 'model_test.cc', 'real_data_test.cc',
  'registers_test.cc', 'terms_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, indexes, storage_fakes])
test('unit index', unit_index, suite: 'unit', timeout: 300)
foreach bug : ['same value needs no entry', 'build passes damage']
  plants += [['unit index', bug, unit_index, '--source-file=*/registers_test.cc']]
endforeach
