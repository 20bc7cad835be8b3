# coterie-bench measures a running cluster. bench/three_peers also starts the cluster.
bench_args = ['-DCOTERIE_COMPILER="' + cpp.get_id() + ' ' + cpp.version() + ', -O' +
              get_option('optimization') + '"']
# etcd's gRPC is carried by HTTP/2.
nghttp2 = dependency('libnghttp2', include_type: 'system')
bench_lib = static_library('coterie_bench',
  'cli/arguments.cc', 'cli/compare_arguments.cc', 'cli/verify_arguments.cc',
  'compare/compare.cc', 'compare/compare_html.cc', 'compare/compare_json.cc',
  'compare/compare_summary.cc', 'compare/compare_text.cc', 'compare/loopback.cc',
  'compare/plot_results.cc', 'compare/loaded_system.cc', 'compare/server_process.cc',
  'compare/sweep.cc', 'compare/sweep_report.cc', 'compare/systems.cc', 'compare/systems_coterie.cc',
  'compare/systems_couchdb.cc', 'compare/systems_floor.cc', 'compare/systems_mongodb.cc',
  'compare/systems_others.cc',
  'floor/floor_node.cc', 'floor/floor_replica.cc',
  'load/driver.cc', 'load/report.cc', 'load/report_json.cc', 'load/run.cc',
  'load/tally.cc',
  'machine/machine.cc', 'machine/machine_load.cc', 'machine/probe_echo.cc',
  'machine/probe_sync.cc', 'machine/process_usage.cc',
  'machine/socket_pairs.cc', 'machine/synced_file.cc',
  'plots/html_page.cc', 'plots/plot.cc',
  'protocols/bson.cc', 'protocols/coterie_session.cc', 'protocols/protocol_etcd_grpc.cc',
  'protocols/protocol_http.cc', 'protocols/protocol_memcache.cc', 'protocols/protocol_mongo.cc',
  'protocols/protocol_resp.cc', 'protocols/wire_session.cc',
  'workload/arrivals.cc', 'workload/key_space.cc', 'workload/workload.cc', 'workload/zipfian.cc',
  cpp_args: bench_args,
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, env, ring, client, command_line, cli11, hiredis, json_library, libuv,
                 nghttp2, spdlog, threads, version])
bench = declare_dependency(link_with: bench_lib, include_directories: root,
                           dependencies: [base, wire, env, ring, client, threads])

# The checks link nothing but base.
verify_judge = declare_dependency(include_directories: root, dependencies: base,
  link_with: static_library('coterie_verify_judge',
    'verify/judge/delete_check.cc',
    'verify/judge/eventual_checks.cc', 'verify/judge/figures.cc', 'verify/judge/judge.cc',
    'verify/judge/linearizable_check.cc', 'verify/judge/session_check.cc', 'verify/judge/sum_checks.cc',
    'verify/judge/versions.cc',
    include_directories: root, implicit_include_directories: false, override_options: unhurried,
    dependencies: base))
bench_verify = declare_dependency(dependencies: [bench, verify_judge],
  link_with: static_library('coterie_verify',
    'verify/admin.cc', 'verify/aimed_faults.cc', 'verify/clients.cc', 'verify/eventual_requests.cc',
    'verify/eventual_workloads.cc', 'verify/faults.cc', 'verify/history_file.cc',
    'verify/http_client.cc', 'verify/http_ports.cc', 'verify/number_workloads.cc', 'verify/report.cc',
    'verify/run.cc', 'verify/timeline_plot.cc',
    include_directories: root, implicit_include_directories: false, override_options: sparing,
    dependencies: [admin_tool, bench, json_library, spdlog, verify_judge]))

# bench/overload makes a disk slow with this library.
shared_library('slow_disk', 'micro/slow_disk.cc', dependencies: dependency('dl'),
  override_options: ['b_sanitize=none'])

# bench/instructions loads this library into the nodes, to make counts depend less on the machine.
steady_counts = shared_library('steady_counts', 'micro/hidden_faults.cc', 'micro/slow_clock.cc',
  dependencies: dependency('dl'), override_options: ['b_sanitize=none'])

# Each of these programs measures one part alone. None of them is a test.
executable('coordinator_bench', 'micro/coordinator_bench.cc',
  implicit_include_directories: false,
  dependencies: [base, ring, redis_formats, storage, coordinator, replica])
executable('store_bench', 'micro/store_bench.cc',
  implicit_include_directories: false, dependencies: [bench, redis_formats, storage, env])
executable('repair_bench', 'micro/repair_bench.cc',
  implicit_include_directories: false,
  dependencies: [base, wire, ring, storage_fakes, replica, transfer])
