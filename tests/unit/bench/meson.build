test('unit bench', executable('unit_bench',
  'workload/arrivals_test.cc', 'compare/compare_test.cc', 'workload/key_space_test.cc', 'machine/machine_load_test.cc',
  'plots/plot_test.cc', 'machine/probe_test.cc', 'machine/process_usage_test.cc', 'protocols/protocol_test.cc', 'load/report_test.cc',
  'workload/workload_test.cc', 'workload/zipfian_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, bench, json_library]))
