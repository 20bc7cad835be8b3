# Tests of the Redis protocol against other people's programs.

hiredis_client = executable('hiredis_client', 'hiredis_client.cc', dependencies: hiredis)
# Only Debian's own Python finds python3-redis.
test('process redis clients', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'real_clients_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, hiredis_client], suite: 'process', timeout: 400, is_parallel: false)

test('process redis comparison', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'comparison_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: coterie_node, suite: 'process', timeout: 400, is_parallel: false)

if get_option('b_sanitize') == 'none'
  test('process redis programs', find_program('/usr/bin/python3', 'python3'),
    args: ['-B', meson.current_source_dir() / 'programs_test.py'],
    env: {'COTERIE_BUILD': meson.project_build_root()},
    depends: coterie_node, suite: 'process', timeout: 400, is_parallel: false)
endif
