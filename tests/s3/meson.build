# Tests of the S3 port with real processes. Only Debian's own Python finds python3-boto3.
foreach name : ['operations', 'guards', 'access', 'edges', 'restore', 'clients']
  test('process s3 ' + name, find_program('/usr/bin/python3', 'python3'),
    args: ['-B', meson.current_source_dir() / name + '_test.py'],
    env: {'COTERIE_BUILD': meson.project_build_root()},
    depends: [coterie_node, coterie_tool, cluster_admin], suite: 'process', timeout: 400)
endforeach
