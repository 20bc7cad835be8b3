test('unit bench', executable('unit_bench',
  'compare/compare_test.cc',
  'floor/floor_test.cc',
  'load/report_test.cc',
  'machine/machine_load_test.cc', 'machine/process_usage_test.cc',
  'plots/plot_test.cc',
  'protocols/protocol_test.cc', 'protocols/wire_session_test.cc',
  'workload/arrivals_test.cc', 'workload/key_space_test.cc', 'workload/workload_test.cc',
  'workload/zipfian_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, bench, json_library]))
test('unit verify', executable('unit_verify', 'verify/checks_test.cc', 'verify/verdict_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, bench_verify]))
