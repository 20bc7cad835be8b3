# coterie-bench measures a running cluster. bench/three_peers also starts the cluster.
bench_args = ['-DCOTERIE_VERSION="' + meson.project_version() + '"',
              '-DCOTERIE_COMPILER="' + cpp.get_id() + ' ' + cpp.version() + ', ' +
              get_option('buildtype') + '"']
# The commit from which coterie-bench is built, or "unknown" outside a git checkout.
built_commit = vcs_tag(input: 'built_commit.cc.in', output: 'built_commit.cc', fallback: 'unknown',
  command: ['git', 'describe', '--always', '--dirty', '--abbrev=10', '--exclude=*'])
# `coterie-bench compare` speaks to Redis with this library.
hiredis = dependency('hiredis', include_type: 'system')
# etcd's gRPC is carried by HTTP/2.
nghttp2 = dependency('libnghttp2', include_type: 'system')
bench_lib = static_library('coterie_bench',
  'arguments.cc', 'arguments_more.cc', 'arrival_timer.cc', 'arrivals.cc', 'compare.cc',
  'compare_html.cc', 'compare_json.cc', 'compare_summary.cc', 'compare_text.cc',
  'coterie_session.cc', 'driver.cc', 'key_space.cc', 'loopback.cc', 'machine.cc',
  'machine_load.cc', 'page.cc', 'plot.cc', 'plot_results.cc', 'probe_echo.cc', 'probe_quorum.cc',
  'probe_sync.cc', 'process_usage.cc',
  'protocol_etcd.cc', 'protocol_etcd_grpc.cc',
  'protocol_memcache.cc', 'protocol_resp.cc', 'report.cc', 'report_json.cc',
  'run.cc', 'server_process.cc', 'socket_pairs.cc', 'subject.cc', 'sweep.cc', 'sweep_report.cc', 'systems.cc', 'systems_coterie.cc',
  'systems_others.cc', 'tally.cc', 'wire_channel.cc', 'wire_session.cc', 'workload.cc',
  'zipfian.cc', built_commit,
  cpp_args: bench_args,
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, env, ring, client, command_line, cli11, hiredis, json_library, libuv,
                 nghttp2, spdlog, threads])
bench = declare_dependency(link_with: bench_lib, include_directories: root,
                           dependencies: [base, wire, env, ring, client, threads])

# bench/overload makes a disk slow with this library.
shared_library('slow_disk', 'slow_disk.cc', dependencies: dependency('dl'),
  override_options: ['b_sanitize=none'])

# Each of these programs measures one part alone. None of them is a test.
executable('coordinator_bench', 'coordinator_bench.cc',
  implicit_include_directories: false,
  dependencies: [base, ring, storage, coordinator, replica])
executable('store_bench', 'store_bench.cc',
  implicit_include_directories: false, dependencies: [bench, storage, env])
executable('repair_bench', 'repair_bench.cc',
  implicit_include_directories: false,
  dependencies: [base, wire, ring, storage, replica, transfer])
executable('request_bench', 'request_bench.cc', 'wire_between.cc',
  implicit_include_directories: false,
  dependencies: [base, wire, env, ring, storage, coordinator, replica, transfer, node, client,
                 libuv, spdlog, threads])
