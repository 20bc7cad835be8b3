# For tls_files.h, which makes certificates as cluster-admin does.
tls_files = declare_dependency(dependencies: env, link_with: static_library('coterie_test_certificates',
  '../../../tools/cluster_admin/certificates/certificates.cc',
  implicit_include_directories: false, override_options: unit_options, dependencies: env))
test('unit env', executable('unit_env',
  'alarm_test.cc', 'datagrams_contract_test.cc', 'file_contract_test.cc', 'frame_reader_test.cc',
  'loop_contract_test.cc', 'names_test.cc', 'posix_file_test.cc', 'sim_file_test.cc', 'sim_world_test.cc', 'transport_contract_test.cc', 'uv_loop_test.cc',
  'uv_sockets_test.cc', 'tls_sockets_test.cc', 'tls_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, sim_env, tls_files]), suite: 'tsan')
