eviction_lib = static_library('coterie_eviction',
  'cache.cc', 'division.cc', 'evictor.cc', 'exchange.cc', 'function.cc',
  'recency.cc', 'remover.cc', 'search.cc', 'portions.cc', 'cleanup.cc', 'walk.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [node, redis_commands])
eviction = declare_dependency(link_with: eviction_lib, include_directories: root,
  dependencies: [node, redis_commands])
