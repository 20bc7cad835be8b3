# Debian's Python comes first, because another one on the PATH lacks Debian's modules.

# Tests with real processes. Each is a unittest file, which finds the programs through COTERIE_BUILD.
power_loss = shared_library('power_loss', 'power_loss.cc', dependencies: dependency('dl'),
  override_options: ['b_sanitize=none'])
wrong_clock = shared_library('wrong_clock', 'wrong_clock.cc', dependencies: dependency('dl'),
  override_options: ['b_sanitize=none'])
bad_sector = shared_library('bad_sector', 'bad_sector.cc', override_options: ['b_sanitize=none'])
load = executable('load', 'load.cc', implicit_include_directories: false,
  dependencies: [client, command_line, cli11])

test('process install', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'install_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, coterie_bench, libcoterie],
  suite: 'process', timeout: 300)
# Programs with sanitizers are never packed.
if get_option('b_sanitize') == 'none'
  test('process packages', find_program('/usr/bin/python3', 'python3'),
    args: ['-B', meson.current_source_dir() / 'packages_test.py'],
    env: {'COTERIE_BUILD': meson.project_build_root()},
    depends: [coterie_node, coterie_tool, cluster_admin, coterie_bench, libcoterie],
    suite: 'process', timeout: 400)
endif
test('process local', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'local_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin], suite: 'process', timeout: 300)
test('process sites', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'sites_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin], suite: 'process', timeout: 300)
test('process sdk', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'sdk_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root(), 'COTERIE_CXX': ' '.join(cpp.cmd_array())},
  depends: libcoterie, suite: 'process', timeout: 300)

test('process completions', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'completions_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, coterie_bench],
  suite: 'process', timeout: 300)

# Tests in their own network namespaces need no free ports, so they run beside another test. ./check also
# runs the suite `tsan` under the thread sanitizer. Nothing else runs beside the suite `alone`.
foreach name, suites : {
    'doctor': ['process'],
    'redis_port': ['process'],
    'redis_layout': ['process'],
    'collect': ['process'], 'kafka': ['process'], 'outages': ['process'],
    'moving': ['process'], 'rotation': ['process'],
    'changes_command': ['process'], 'analyze': ['process'], 'live_analysis': ['process'],
    'redis_tools': ['process', 'tsan'],
    'redis_transactions': ['process'],
    'growth': ['process'], 'replanning': ['process'],
    'daily': ['process'], 'late_writes': ['process'],
    'lifecycle': ['process', 'tsan'], 'crash': ['process'], 'tools': ['process'], 'files': ['process'],
    'backup': ['process'], 'values': ['process'],
    'redis_server': ['process', 'tsan'],
    'activity': ['process'], 'monitoring': ['process'], 'watching': ['process'],
    'faults': ['process'], 'addresses': ['process'], 'trouble': ['process'], 'handoff': ['process'], 'changes': ['process'],
    'accounts': ['process', 'tsan'],
    'certificate_faults': ['process'],
    'election_faults': ['process'], 'lock_guard': ['process'],
    'links': ['process'], 'site_links': ['process'], 'disk': ['process'],
    'certificates': ['process'], 'gossip_keys': ['process'], 'secrets': ['process'],
    'owners': ['process'], 'coordination': ['process'], 'soak': ['process'], 'first_session': ['process']}
  test('process ' + name, find_program('/usr/bin/python3', 'python3'),
    args: ['-B', meson.current_source_dir() / name + '_test.py'],
    env: {'COTERIE_BUILD': meson.project_build_root()},
    depends: [coterie_node, coterie_tool, cluster_admin, client_example, coordination_example, power_loss, load] +
             (name == 'values' ? [bad_sector] : []) +
             (name == 'changes_command' ? [feed_example] : []) + (name == 'daily' ? [coterie_bench] : []),
    suite: suites, timeout: 400,
    is_parallel: name in ['accounts', 'disk', 'faults', 'monitoring', 'owners', 'redis_transactions', 'soak', 'first_session'])
endforeach
test('process surroundings', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'surroundings_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, coterie_bench],
  suite: 'process', timeout: 300)
test('process tls', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'tls_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, coterie_bench],
  suite: 'process', timeout: 300)
test('process admin', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'admin_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, wrong_clock],
  suite: 'process', timeout: 300, is_parallel: false)
# This test measures speed, so nothing else may run beside it.
test('process bench', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'bench_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_bench],
  suite: ['process', 'alone'], timeout: 300, is_parallel: false)
# The first run of this test builds an earlier release, so it begins early.
test('process upgrade', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'upgrade_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin, load],
  suite: 'process', timeout: 900, priority: 70)
test('process upgrade_features', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'upgrade_features_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin], suite: 'process', timeout: 900)
