# Compiling the tests' own code takes longer than running it, so it is optimized less than the product.
test_args = []
# Tests need no alignment checks, because they read raw bytes only through the product's code.
if get_option('b_sanitize').contains('undefined')
  test_args += '-fno-sanitize=alignment'
endif
unit_options = []
if get_option('optimization') in ['2', '3']
  unit_options += 'optimization=' + (get_option('b_sanitize') == 'none' ? 'g' : '0')
endif

# A file with a planted bug defines the same functions as the library. This flag lets the linker take the
# first definition, which is the one with the bug.
first_wins = ['-Wl,--allow-multiple-definition']

# Each folder in unit/ has one doctest program. All share this main.
unit_main = declare_dependency(
  link_with: static_library('unit_main', 'unit/main.cc', implicit_include_directories: false,
    override_options: unit_options, dependencies: doctest, include_directories: root),
  dependencies: doctest, compile_args: test_args, include_directories: root)

# The seams' simulated side, for unit tests and the simulator.
subdir('sim/env')

foreach folder : ['base', 'wire', 'env', 'ring', 'gossip', 'storage', 'coordinator', 'registers', 'replica',
                'transfer', 'node', 'client', 'admin', 'redis', 'accounts', 'bench', 'backup', 's3']
  subdir('unit' / folder)
endforeach
subdir('sim')
subdir('explore')
subdir('fuzz')
subdir('process')
subdir('clients')
subdir('s3')
subdir('console')
