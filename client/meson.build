client_lib = static_library('coterie_client',
  'client.cc', 'election.cc', 'feed.cc', 'lock.cc', 'options.cc', 'query.cc', 'results.cc',
  'session.cc', 'values.cc',
  'core/attempt_times.cc', 'core/call.cc', 'core/causes.cc', 'core/core.cc', 'core/exchange.cc',
  'core/goodbyes.cc', 'core/lock_rules.cc', 'core/log_in.cc', 'core/node_health.cc', 'core/retry_rules.cc',
  'core/request_checks.cc', 'core/target_choice.cc', 'core/write_attempts.cc',
  'core/connections/client_tls.cc', 'core/connections/links.cc', 'core/connections/ring.cc',
  'core/connections/ring_source.cc', 'core/connections/window.cc',
  'feed/cluster.cc', 'feed/coverage.cc', 'feed/first_read.cc', 'feed/key_reads.cc', 'feed/note_polls.cc',
  'feed/reader.cc', 'feed/register_events.cc', 'feed/register_read.cc', 'feed/work.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, env, ring, redis_formats, threads])
client = declare_dependency(link_with: client_lib, include_directories: root,
                            dependencies: [base, wire, env, ring, redis_formats, threads])

# Other programs link this library and include its headers. They find it installed, or by
# `dependency('coterie')` if Coterie is a subproject of theirs.
libcoterie = static_library('coterie', link_whole: [client_lib, redis_formats_lib, ring_lib, env_lib, wire_lib, base_lib],
  install: not meson.is_subproject())
public_headers_script = find_program('../packaging/public_headers')
subdir('include/coterie')
coterie_dep = declare_dependency(link_with: libcoterie, sources: public_headers,
  include_directories: include_directories('include'), dependencies: [libuv, openssl, xxhash, threads])
meson.override_dependency('coterie', coterie_dep)

if not meson.is_subproject()
  # The example of the SDK, built as users build it. tests/process runs it against real nodes.
  client_example = executable('coterie-example', 'examples/example.cc',
    implicit_include_directories: false, dependencies: coterie_dep)
  # The example of docs/guides/changes.md.
  feed_example = executable('coterie-feed-example', 'examples/feed_example.cc', override_options: ['optimization=0'],
    implicit_include_directories: false, dependencies: coterie_dep)
  merging_example = executable('coterie-merging-example', 'examples/merging_example.cc', override_options: ['optimization=0'],
    implicit_include_directories: false, dependencies: coterie_dep)
  # The example of docs/guides/coordination.md.
  coordination_example = executable('coterie-coordination-example', 'examples/coordination_example.cc',
    implicit_include_directories: false, dependencies: coterie_dep)
endif
