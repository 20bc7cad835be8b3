gossip_lib = static_library('coterie_gossip',
  'claims.cc', 'epoch_watch.cc', 'failure_detector.cc', 'gossip.cc', 'joiner.cc',
  'member_table.cc', 'packet.cc', 'peer_clocks.cc', 'probe_round.cc', 'refusals.cc',
  'rumour_queue.cc', 'seal.cc', 'sender.cc', 'suspicion.cc',
  'encryption/cipher.cc', 'encryption/encrypted_packet.cc', 'encryption/key_set.cc',
  'encryption/replay_guard.cc',
  cpp_args: fuzz_args, implicit_include_directories: false, include_directories: root, override_options: spared_if_quick,
  dependencies: [base, wire, sodium])
gossip = declare_dependency(link_with: gossip_lib, include_directories: root, dependencies: [base, wire, sodium])
