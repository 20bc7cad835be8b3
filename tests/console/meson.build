test('process console', find_program('/usr/bin/python3', 'python3'),
  args: ['-B', meson.current_source_dir() / 'console_test.py'],
  env: {'COTERIE_BUILD': meson.project_build_root()},
  depends: [coterie_node, coterie_tool, cluster_admin], suite: 'process', timeout: 400)
