project('coterie', 'cpp',
  version: '0.5.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.1',
  default_options: [
    'cpp_std=none',          # Meson 1.0.1 does not know c++23; it is added by hand below
    'buildtype=debugoptimized',
    'warning_level=3',
    'b_lundef=false',        # clang's sanitizers leave symbols to their runtime
    'default_library=static',
    # 32 files are compiled as one, which saves most of the time. -Dunity=off compiles each alone.
    'unity=on',
    'unity_size=32',
  ])

cpp = meson.get_compiler('cpp')
add_project_arguments('-std=c++23', language: 'cpp')
add_project_arguments(cpp.get_supported_arguments(
  '-Wconversion', '-Wsign-conversion', '-Wnon-virtual-dtor', '-Wold-style-cast',
  '-Woverloaded-virtual', '-Wimplicit-fallthrough', '-Wextra-semi', '-Wunused',
  # Designated initializers name only the fields that differ from their default.
  '-Wno-missing-field-initializers',
  # g++ 12 sees overlaps in std::string's operator+ that are not there (GCC bug 105651)
  '-Wno-restrict',
), language: 'cpp')
# In a unity build, a name may hide one of another file. g++ 12 also treats each file as a header there,
# and gives false warnings about std::expected.
add_project_arguments(cpp.get_supported_arguments(get_option('unity') == 'off' ? ['-Wshadow'] :
  ['-Wshadow=local', '-Wno-subobject-linkage', '-Wno-maybe-uninitialized']), language: 'cpp')
if cpp.get_id() == 'gcc'
  # Meson compiles libraries with -fPIC. Without this flag, g++ then inlines no function of another source file.
  add_project_arguments('-fno-semantic-interposition', language: 'cpp')
endif
if cpp.get_id() == 'clang'
  # clang 19 warns at each call of std::stable_sort, because libstdc++ 12 uses a deprecated function in it.
  add_project_arguments('-Wno-deprecated-declarations', language: 'cpp')
endif
if host_machine.cpu_family() != 'x86_64'
  # A fused multiply-add rounds differently, so commands such as GEOPOS would answer other digits than on amd64.
  add_project_arguments('-ffp-contract=off', language: 'cpp')
endif
if meson.is_subproject()
  # Our warnings must neither fill nor stop the build of another project.
  add_project_arguments('-w', language: 'cpp')
endif
if get_option('planted_bugs')
  add_project_arguments('-DCOTERIE_PLANTED_BUGS', language: 'cpp')
endif
# Only folders with fuzz targets get this flag, because it slows their compilation and their code.
fuzz_args = get_option('fuzz') ? ['-fsanitize=fuzzer-no-link'] : []
if get_option('fuzz')
  add_project_link_arguments('-fsanitize=fuzzer-no-link', language: 'cpp')
endif

threads = dependency('threads')
libuv = dependency('libuv', include_type: 'system')
flatbuffers = dependency('flatbuffers', include_type: 'system')
openssl = dependency('openssl', version: '>=3.0', include_type: 'system')
xxhash = dependency('libxxhash', include_type: 'system')

root = include_directories('.')

# Large libraries are compiled as one unit, which saves time. Those in libcoterie need it: if the files of a
# library exactly fill their last unit, Meson 1.0.1 looks for a further object file that does not exist.
one_unit = ['unity_size=1000']
if meson.is_subproject()
  one_unit += 'unity=on'
endif

# Each folder may use only the folders that are listed before it.
subdir('base')
subdir('ring')
subdir('redis_formats')
subdir('client')
# As a subproject, Coterie builds and installs only the client library.
if meson.is_subproject()
  subdir_done()
endif

lmdb = dependency('lmdb', include_type: 'system')
# Sanitizers bring an allocator of their own.
jemalloc = dependency('jemalloc',
  required: get_option('jemalloc').disable_auto_if(get_option('b_sanitize') != 'none'))
sodium = dependency('libsodium', include_type: 'system')
spdlog = dependency('spdlog', include_type: 'system')
# Debian's doctest is one header without a pkg-config file.
cpp.has_header('doctest/doctest.h', required: true)
# This makes each assertion one call, which compiles about 7 % faster. An exception in an assertion then
# ends the test case.
doctest = declare_dependency(compile_args: '-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS')

# Tools and the admin door are optimized less. They use many templates of libraries, which take long to
# optimize, and their speed does not matter.
unhurried = []
# No record passes through the parsers of command lines or through admin commands, so they are optimized least.
sparing = []
if get_option('b_sanitize') != 'none'
  unhurried = ['optimization=0']
  sparing = unhurried
elif get_option('optimization') in ['2', '3']
  unhurried = ['optimization=1']
  sparing = [get_option('quick') ? 'optimization=0' : 'optimization=g']
endif
# No request of a client passes through the control loop or the admin door, so a quick build spares them, too.
background = get_option('quick') ? sparing : unhurried
# Gossip and backups are fully optimized, except in a quick build.
spared_if_quick = get_option('quick') ? sparing : []

version = declare_dependency(link_with: static_library('coterie_version', 'base/env/version.cc',
  cpp_args: '-DCOTERIE_VERSION="' + meson.project_version() + '"', include_directories: root,
  implicit_include_directories: false))
# `git archive` writes the commit into the next line; see .gitattributes.
archived_commit = '$Format:%H$'
# Only the four programs link the commit. --git-dir keeps git from finding a repository that lies around unpacked sources.
commit_source = vcs_tag(input: 'base/env/built_commit.cc.in', output: 'built_commit.cc',
  fallback: archived_commit.startswith('$') ? 'unknown' : archived_commit.substring(0, 10),
  command: ['sh', '-c', 'git --git-dir=.git describe --always --dirty --abbrev=10 "--exclude=*" 2> /dev/null'])
commit = declare_dependency(dependencies: version, link_whole: static_library('coterie_commit', commit_source,
  implicit_include_directories: false, override_options: ['unity=off']))

subdir('base/packing')
subdir('redis_formats/dump')
subdir('gossip')
subdir('storage')
subdir('node')
# Ninja starts units in the order of their definition. This one is long, so it must not be the last.
node_parts = [node, admin, eviction, redis, rest, s3]
node_main_lib = static_library('coterie_node_main', 'node/main.cc', node_accounts, 'node/first_start/first_start.cc',
  implicit_include_directories: false, override_options: background, dependencies: [node_parts, cli11, jemalloc])
subdir('tools')
subdir('bench')

# The linker keeps the first copy of each template. A copy from a library that is not optimized would slow down
# requests. So the libraries that requests pass come first.
node_link_order = [base_lib, wire_lib, env_lib, ring_lib, storage_lib, replica_lib, registers_lib, coordinator_lib,
  transfer_lib, node_lib, accounts_lib, redis_formats_lib, redis_commands_lib, redis_lib, eviction_lib, http_lib,
  s3_formats_lib, rest_formats_lib, rest_lib, s3_store_lib, s3_lib, node_main_lib]

# The programs lie in the build directory itself, where people look for them.
coterie_node = executable('coterie-node', link_whole: node_link_order, dependencies: [node_parts, jemalloc, commit],
  install: true)
coterie_tool = executable('coterie', 'tools/coterie/main.cc',
  implicit_include_directories: false, dependencies: [tool, commit], install: true)
cluster_admin = executable('cluster-admin', 'tools/cluster_admin/main.cc',
  implicit_include_directories: false, override_options: sparing,
  dependencies: [admin_tool, command_line, cli11, commit], install: true)
coterie_bench = executable('coterie-bench', 'bench/cli/main.cc',
  implicit_include_directories: false, dependencies: [bench_verify, commit], install: true)

subdir('tests')
subdir('packaging')
