flatc = find_program('flatc')
wire_schemas = files('messages.fbs', 'peer_messages.fbs', 'control_messages.fbs')
wire_messages = custom_target('wire messages', input: wire_schemas,
  output: ['messages_generated.h', 'peer_messages_generated.h', 'control_messages_generated.h'],
  command: [flatc, '--cpp', '-o', '@OUTDIR@', '@INPUT@'])
wire_code = custom_target('wire code', input: wire_schemas,
  output: ['messages_codec.cc', 'messages.h', 'messages_accounts.h', 'messages_changes.h', 'messages_epochs.h',
    'messages_feed.h', 'messages_indexes.h', 'messages_kinds.h', 'messages_marks.h', 'messages_redis.h',
    'messages_registers.h', 'messages_sites.h', 'messages_snapshots.h', 'messages_views.h'],
  command: [find_program('generate_cpp.py'), '@OUTPUT@', '@INPUT@'])
# Any user of base may include the structs, even without linking the codec. So all of them wait for messages.h, and
# thus for the other outputs of its command.
base = declare_dependency(sources: wire_code[1], dependencies: base)
# The headers of flatc are system headers, so that our warnings do not apply to them.
wire_schema = declare_dependency(sources: wire_messages,
  include_directories: include_directories('.', is_system: true), dependencies: flatbuffers)

wire_lib = static_library('coterie_wire',
  wire_code[0], 'backup.cc', 'batch.cc', 'empty_ranges.cc', 'error_texts.cc', 'feed_cursor.cc', 'fields.cc',
  'frame.cc', 'frame_builder.cc', 'merging.cc', 'write_names.cc', 'write_window.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire_schema])
wire = declare_dependency(link_with: wire_lib, include_directories: root, dependencies: [base])
