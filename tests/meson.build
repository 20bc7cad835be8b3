# Compiling the tests' own code takes longer than running it, so it is optimized less than the product.
test_args = []
# Tests need no alignment checks, because they read raw bytes only through the product's code.
if get_option('b_sanitize').contains('undefined')
  test_args += '-fno-sanitize=alignment'
endif
unit_options = []
if get_option('optimization') in ['1', '2', '3']
  unit_options += 'optimization=' + (get_option('b_sanitize') == 'none' and not get_option('quick') ? 'g' : '0')
endif

# A program with this dependency runs with the bug that COTERIE_PLANT names; see base/planted.h.
plant = declare_dependency(link_whole: static_library('plant', 'plant.cc', include_directories: root,
  implicit_include_directories: false))
# The tests that must fail. The folders add rows: [name of the test, bug, program, arguments].
plants = []

# Each folder in unit/ has one doctest program. All share this main.
unit_main = declare_dependency(
  link_with: static_library('unit_main', 'unit/main.cc', implicit_include_directories: false,
    override_options: unit_options, dependencies: doctest, include_directories: root),
  dependencies: [doctest, plant], compile_args: test_args, include_directories: root)

# The seams' simulated side, for unit tests and the simulator.
subdir('sim/env')

foreach folder : ['base', 'wire', 'env', 'ring', 'gossip', 'storage', 'coordinator', 'registers', 'replica',
                'transfer', 'node', 'client', 'admin', 'redis', 'accounts', 'bench', 'backup', 's3', 'eviction',
                'index']
  subdir('unit' / folder)
endforeach
subdir('sim')
subdir('explore')
subdir('fuzz')

# The folders add rows: [name, file, options]. The options are:
#   needs     targets besides coterie-node, coterie and cluster-admin
#   suites    `asan` and `tsan`: the full check also runs it with that sanitizer; `alone`: no process test runs beside it
#   sanitize  false if it cannot run with sanitizers
#   timeout   in seconds, if 600 are too few
process_tests = []
subdir('process')
subdir('clients')
subdir('python')
subdir('s3')
subdir('rest')
subdir('console')
subdir('manual')
subdir('containers')
# Debian's Python comes first, because another one on the PATH lacks Debian's modules.
debian_python = find_program('/usr/bin/python3', 'python3')
# Tests compile programs as users do, without the wrapper that makes the demo's build faster.
users_compiler = []
foreach word : cpp.cmd_array()
  users_compiler += word.endswith('with_headers') ? [] : [word]
endforeach
foreach row : process_tests
  options = row[2]
  if options.get('sanitize', true) or get_option('b_sanitize') == 'none'
    test('process ' + row[0], debian_python, args: ['-B', row[1]],
      env: {'COTERIE_BUILD': meson.project_build_root(), 'COTERIE_CXX': ' '.join(users_compiler)},
      depends: [coterie_node, coterie_tool, cluster_admin, options.get('needs', [])],
      suite: ['process', options.get('suites', [])],
      timeout: options.get('timeout', 600), is_parallel: options.get('suites', []) not in ['alone'])
  endif
endforeach

foreach row : get_option('planted_bugs') ? plants : []
  test(row[0] + ' sees ' + row[1], row[2], args: row[3], env: {'COTERIE_PLANT': row[1]},
    suite: 'planted', should_fail: true, timeout: 900)
endforeach
