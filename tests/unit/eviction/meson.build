test('unit eviction', executable('unit_eviction',
  'function_test.cc', 'pacer_test.cc', 'portions_test.cc', 'recency_test.cc', 'walk_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, eviction, packing, sim_env, storage_fakes]), suite: 'unit')
