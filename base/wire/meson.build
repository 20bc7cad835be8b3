flatc = find_program('flatc')
wire_schemas = files('messages.fbs', 'control_messages.fbs')
wire_messages = custom_target('wire messages',
  input: wire_schemas, output: ['messages_generated.h', 'control_messages_generated.h'],
  command: [flatc, '--cpp', '-o', '@OUTDIR@', '@INPUT@'])
wire_codec = custom_target('wire codec',
  input: wire_schemas, output: ['messages_codec.cc', 'messages_kinds.h'],
  command: [find_program('generate_codec.py'), '@OUTPUT@', '@INPUT@'])
# The generated headers are system headers, so that our warnings do not apply to them.
wire_schema = declare_dependency(sources: [wire_messages, wire_codec[1]],
  include_directories: include_directories('.', is_system: true), dependencies: flatbuffers)

wire_lib = static_library('coterie_wire',
  wire_codec[0], 'backup.cc', 'batch.cc', 'error_texts.cc', 'feed_cursor.cc', 'fields.cc', 'frame.cc',
  'frame_builder.cc', 'merging.cc', 'write_window.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire_schema])
wire = declare_dependency(link_with: wire_lib, include_directories: root, dependencies: [base])
