# These simulate hundreds of nodes for hours, so they are optimized like the gossip library.
gossip_world = static_library('coterie_gossip_world', 'experiments.cc', 'world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [gossip])
test('unit gossip', executable('unit_gossip',
  'failure_detector_test.cc', 'figures_test.cc', 'gossip_test.cc', 'membership_test.cc',
  'packet_test.cc', 'parts_test.cc', 'peer_clocks_test.cc', 'seal_test.cc', 'wide_area_test.cc',
  'encryption/cipher_test.cc', 'encryption/key_set_test.cc',
  implicit_include_directories: false, override_options: unit_options, link_with: gossip_world,
  dependencies: [unit_main, gossip]), timeout: 300)
