# The headers of the client library, and the files by which pkg-config and CMake find it.
includedir = get_option('prefix') / get_option('includedir')
meson.add_install_script(public_headers_script, meson.project_source_root(), meson.project_build_root(),
  includedir / 'coterie', install_tag: 'devel')
# The old way to include, "client/client.h", works where no other directory has a file of that name.
import('pkgconfig').generate(
  name: 'coterie', description: 'Client of Coterie, a Dynamo-style storage cluster',
  libraries: ['-L${libdir}', '-lcoterie', '-pthread'], requires: ['libuv', 'libxxhash', 'openssl'],
  extra_cflags: '-idirafter${includedir}/coterie')
up_to_prefix = '../..'
foreach part : get_option('libdir').split('/')
  up_to_prefix = up_to_prefix / '..'
endforeach
foreach file : ['coterie-config.cmake', 'coterie-config-version.cmake']
  configure_file(input: file + '.in', output: file, install_tag: 'devel',
    install_dir: get_option('libdir') / 'cmake/coterie',
    configuration: {'version': meson.project_version(), 'up_to_prefix': up_to_prefix,
                    'includedir': get_option('includedir')})
endforeach

# The unit names programs and configuration where this build installs them.
paths = configuration_data({
  'bindir': get_option('prefix') / get_option('bindir'),
  'sysconfdir': get_option('prefix') / get_option('sysconfdir'),
})
configure_file(input: 'coterie.service.in', output: 'coterie.service', configuration: paths,
  install_dir: get_option('prefix') / 'lib/systemd/system')
install_data('coterie.sysusers', rename: 'coterie.conf',
  install_dir: get_option('prefix') / 'lib/sysusers.d')
meson.add_install_script('install_config', meson.current_source_dir() / 'node.toml',
  paths.get('sysconfdir') / 'coterie')

install_subdir('monitoring', install_dir: get_option('datadir') / 'coterie')

# The completions are made from the output of --help, which a cross build cannot ask for.
if not meson.is_cross_build()
  meson.add_install_script('completions/install', get_option('prefix') / get_option('datadir'),
    coterie_tool, cluster_admin, coterie_bench, coterie_node)
endif

man_pages = []
foreach program : ['cluster-admin', 'coterie', 'coterie-bench', 'coterie-node']
  man_pages += '../docs/man' / program + '.1'
endforeach
install_man(man_pages)
documents = get_option('datadir') / 'doc/coterie'
install_data('../README.md', '../CONTRIBUTING.md', '../LICENSE', install_dir: documents)
install_data('../client/examples/example.cc', '../client/examples/coordination_example.cc',
  install_dir: documents / 'client/examples')
install_data(wire_schemas, install_dir: documents / 'base/wire')
install_subdir('../docs', install_dir: documents, exclude_directories: ['man'])
install_subdir('../configs/three-machines', install_dir: documents / 'configs')
install_data('../configs/one.toml', '../configs/two.toml', '../configs/three.toml',
  '../configs/four.toml', '../configs/haproxy.cfg',
  install_dir: documents / 'configs')
