zlib = dependency('zlib', include_type: 'system')
hiredis = dependency('hiredis', include_type: 'system')
sqlite = dependency('sqlite3', version: '>=3.38', include_type: 'system')
# Debian's libcsv has no pkg-config file.
csv_library = cpp.find_library('csv', has_headers: 'csv.h')
# The fuzzer tests/fuzz/dumps_fuzz.cc reaches this library.
tool_dumps_lib = static_library('coterie_tool_dumps', 'dumps/json_text.cc', 'dumps/stores.cc', 'dumps/typed_json.cc',
  'files/key_text.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit, cpp_args: fuzz_args,
  dependencies: [client, json_library])
tool_arguments_lib = static_library('coterie_tool_arguments', 'arguments.cc', 'coordination.cc', 'file_options.cc',
  'feed_options.cc', 'typed_options.cc',
  include_directories: root, implicit_include_directories: false, override_options: sparing,
  link_with: tool_dumps_lib, dependencies: [client, command_line, cli11, version])
# Millions of records pass through this library, so it is compiled with the optimization of the build.
tool_lib = static_library('coterie_tool',
  'interruption.cc', 'one_key.cc', 'output.cc', 'progress.cc', 'remove_range.cc', 'numeric_bounds.cc',
  'guard_process.cc', 'process_tree.cc', 'run_changes.cc', 'run_lock.cc', 'outage.cc', 'empty_results.cc',
  'bulk/bulk.cc', 'bulk/export.cc', 'bulk/import.cc', 'bulk/record_flow.cc', 'bulk/run_export.cc',
  'bulk/input_files.cc', 'bulk/record_writer.cc', 'bulk/redis_export.cc', 'bulk/summary.cc',
  'files/backslash_csv.cc', 'files/byte_source.cc', 'files/columns.cc', 'files/csv_rows.cc', 'files/csv_shape.cc',
  'files/gzip_reader.cc', 'files/json.cc', 'files/json_objects.cc', 'files/json_record.cc', 'files/lines.cc',
  'files/entry_readers.cc', 'files/record_file.cc', 'files/redis_lines.cc', 'files/text.cc', 'files/tsv.cc', 'files/tsv_reading.cc',
  'files/title_line.cc', 'files/tsv_rows.cc', 'redis_keys.cc',
  'moving/eventual_keys.cc', 'moving/key_revisions.cc', 'moving/key_writer.cc', 'moving/redis_url.cc',
  'moving/run_moving.cc', 'moving/server.cc',
  'moving/server_keys.cc', 'moving/value_parts.cc', 'moving/cluster_access.cc',
  'moving/rdb_export.cc', 'moving/report.cc', 'moving/snapshot_keys.cc', 'moving/sorter.cc', 'changes/database.cc',
  include_directories: root, implicit_include_directories: false,
  override_options: one_unit + (get_option('b_sanitize') == 'none' and not get_option('quick') ? [] : unhurried),
  link_with: tool_arguments_lib, dependencies: [client, json_library, zlib, csv_library, hiredis, redis_dump, backup, sqlite])
tool_changes_lib = static_library('coterie_tool_changes',
  'changes/changes_command.cc', 'changes/durable_files.cc', 'changes/event_text.cc', 'changes/follow.cc',
  'changes/text_sinks.cc', 'changes/mirror.cc', 'changes/analyze_command.cc',
  'changes/query.cc', 'changes/result_writer.cc',
  include_directories: root, implicit_include_directories: false, override_options: background,
  link_with: tool_lib, dependencies: [client])
tool_collect_lib = static_library('coterie_tool_collect',
  'collect/followed_log.cc', 'collect/log_files.cc', 'collect/log_search.cc', 'collect/rotation_scheme.cc',
  'collect/store_items.cc', 'collect/kafka_source.cc', 'collect/line_items.cc', 'collect/log_cursor.cc',
  'collect/log_source.cc', 'collect/pipe_source.cc', 'collect/run_collect.cc',
  'kafka/connection.cc', 'kafka/kafka_sink.cc', 'kafka/message.cc', 'kafka/topic_reader.cc',
  'kafka/topic_writer.cc',
  include_directories: root, implicit_include_directories: false, override_options: background,
  link_with: tool_changes_lib, dependencies: [client, dependency('rdkafka', version: '>=1.6', include_type: 'system')])
tool = declare_dependency(link_with: [tool_lib, tool_changes_lib, tool_collect_lib], include_directories: root, dependencies: [client])
