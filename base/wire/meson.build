flatc = find_program('flatc')
wire_messages = custom_target('wire messages',
  input: 'messages.fbs', output: 'messages_generated.h',
  command: [flatc, '--cpp', '-o', '@OUTDIR@', '@INPUT@'])
# The generated code is a system header, so that our warnings do not apply to it.
wire_schema = declare_dependency(sources: wire_messages,
  include_directories: include_directories('.', is_system: true), dependencies: flatbuffers)

wire_codec_sources = files(
  'codec_accounts.cc',
  'codec_changes.cc', 'codec_facts.cc', 'codec_client.cc', 'codec_epochs.cc', 'codec_gossip.cc', 'codec_marks.cc', 'codec_registers.cc', 'codec_replica.cc', 'codec_ring.cc',
  'codec_redis.cc', 'codec_session.cc', 'codec_transfer_purge.cc', 'codec_transfer_stream.cc', 'codec_transfer_trees.cc')
wire_lib = static_library('coterie_wire',
  wire_codec_sources, 'batch.cc', 'codec_parts.cc', 'fields.cc', 'frame.cc', 'frame_builder.cc', 'backup.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire_schema])
wire = declare_dependency(link_with: wire_lib, include_directories: root, dependencies: [base])
