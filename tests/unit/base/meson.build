test('unit base', executable('unit_base',
  'address_test.cc', 'backoff_test.cc', 'base64_test.cc', 'codec_test.cc', 'histogram_test.cc', 'hlc_test.cc',
  'id_map_test.cc', 'ids_test.cc',
  'lifeline_test.cc', 'packing_test.cc', 'random_test.cc', 'sealed_file_test.cc', 'session_test.cc',
  'small_vector_test.cc', 'spare_buffers_test.cc', 'text_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, packing]), suite: 'tsan')
