# A fuzz target is a file NAME_fuzz.cc with LLVMFuzzerTestOneInput, and a kept corpus in corpus/NAME/ with at
# least one input. With -Dfuzz=true it becomes a libFuzzer program. In other builds it is linked with a main
# that replays the corpus, so that every build runs it.
wire_reencode = declare_dependency(
  sources: files('../unit/wire/reencode.cc'), include_directories: root,
  dependencies: [wire, wire_schema])
# Some libraries are compiled without the fuzzer's counters, so these files are compiled again with them.
# The linker then takes the first of two definitions.
first_wins = ['-Wl,--allow-multiple-definition']
http_counted = not get_option('fuzz') ? [] : declare_dependency(link_args: first_wins,
  sources: files('../../node/config/host_rules.cc', '../../node/ports/admin/http/http_server.cc'))
values_counted = not get_option('fuzz') ? [] : declare_dependency(link_args: first_wins,
  sources: files('../../node/ports/redis/formats/hyperloglog.cc', '../../node/ports/redis/lua/message_pack.cc',
    '../../node/ports/redis/lua/structs.cc'))
dumps_counted = not get_option('fuzz') ? [] : declare_dependency(link_args: first_wins,
  sources: files('../../tools/coterie/files/backslash_csv.cc', '../../tools/coterie/files/json_objects.cc'))
notes_counted = declare_dependency(
  sources: files('../../node/feed/note_format.cc', '../../tools/coterie/collect/log_cursor.cc'))
slices_counted = declare_dependency(
  sources: files('../../node/shard/copies/bucket_slices.cc', '../../node/shard/copies/purge_schedule.cc'))
fuzz_targets = [
  ['acceptor', [ring]],
  ['backup', [wire]],
  ['backup_file', [backup]],
  ['checkpoint_notes', [replica, ring, storage_fakes, slices_counted]],
  ['codec', [base]],
  ['context', [storage]],
  ['dumps', [tool, json_library, dumps_counted]],
  ['epoch', [ring]],
  ['eviction', [eviction]],
  ['feed', [wire, notes_counted]],
  ['frame_stream', [env]],
  ['gossip_cipher', [gossip]],
  ['gossip_packet', [gossip]],
  ['hint', [transfer]],
  ['http', [admin, http_counted]],
  ['index', [indexes, storage_fakes]],
  ['key', [storage]],
  ['log_batch', [storage]],
  ['log_in', [admin, redis]],
  ['manifest', [storage]],
  ['merging', [storage]],
  ['packing', [packing, wire, declare_dependency(sources: files('../../node/peers/bundles.cc'))]],
  ['record', [storage]],
  ['redis', [redis]],
  ['redis_dump', [redis_dump]],
  ['redis_rdb', [redis_dump]],
  ['redis_values', [redis_commands, lua, values_counted]],
  ['register', [registers, redis_formats]],
  ['rest', [rest_formats]],
  ['s3', [s3]],
  ['session', [base]],
  ['stored_value', [storage]],
  ['table_file', [storage]],
  ['tls', [tls_files]],
  ['wire_header', [wire]],
  ['wire_message', [wire_reencode]],
]

# With the planted bug, the decoders of these targets lack their length check. The fuzzer must crash them.
planted_targets = ['codec', 'context', 'epoch', 'frame_stream', 'key', 'log_batch', 'record', 'wire_header', 'wire_message']

fuzz_link_args = get_option('fuzz') ? ['-fsanitize=fuzzer'] : []
fuzz_main = get_option('fuzz') ? [] : static_library('coterie_fuzz_replay', 'replay_main.cc',
  implicit_include_directories: false, include_directories: root, override_options: unit_options)

foreach target : fuzz_targets
  name = target[0]
  corpus = meson.current_source_dir() / 'corpus' / name
  program = executable('fuzz_' + name, name + '_fuzz.cc',
    implicit_include_directories: false, include_directories: root, link_with: fuzz_main,
    cpp_args: fuzz_args, dependencies: [target[1], plant], link_args: fuzz_link_args)
  test('fuzz ' + name, program, args: (get_option('fuzz') ? ['-runs=0'] : []) + [corpus], suite: 'fuzz')
  if get_option('fuzz') and name in planted_targets
    plants += [['fuzz ' + name, 'no length check', program, ['-runs=200000', '-seed=1', corpus]]]
  endif
endforeach
