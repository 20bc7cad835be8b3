client_fakes = static_library('coterie_client_fakes', 'fake_cluster.cc', 'loopback_server.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [client, ring])
test('unit client', executable('unit_client',
  'calls_test.cc', 'feed_coverage_test.cc', 'causes_test.cc', 'changes_test.cc',
  'deadline_test.cc', 'docs_test.cc', 'lock_test.cc', 'overload_test.cc',
  'profile_test.cc', 'queries_test.cc', 'ranges_test.cc',
  'results_test.cc', 'retry_test.cc', 'ring_test.cc', 'routing_test.cc', 'tool_arguments_test.cc',
  'tool_bulk_test.cc', 'tool_dumps_test.cc', 'tool_files_test.cc', 'tool_formats_test.cc', 'tool_moving_test.cc',
  'tool_outage_test.cc', 'tool_repeat_test.cc',
  'tool_snapshot_keys_test.cc', 'tool_time_text_test.cc', 'waiting_test.cc',
  'values_test.cc',
  cpp_args: ['-DCOTERIE_SOURCE_ROOT="' + meson.project_source_root() + '"'],
  link_with: client_fakes,
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, client, ring, tool]))
# This test has threads, for the thread sanitizer.
test('unit client threads', executable('unit_client_threads', 'client_test.cc',
  link_with: client_fakes, implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, client, ring]), suite: 'tsan')
