explore_lib = static_library('coterie_explore',
  'records.cc', 'world.cc', 'world_key.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, storage, replica, transfer])
explore_all = [unit_main, base, storage, replica, transfer]
explore_small = executable('explore_small', 'explore_test.cc',
  implicit_include_directories: false, override_options: unit_options, link_with: explore_lib,
  dependencies: explore_all)
test('unit explore small', explore_small, timeout: 900)

# With a planted bug, only the test cases that show it run.
round = 'every order of a purge round*'
writes = 'every order of writes*'
foreach bug, cases : {
  'purge away': round,
  'purge ungenerated': round,
  'purge unlisted': round,
  'keep covered': writes,
  'kept actor': writes,
}
  plants += [['unit explore', bug, explore_small, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The decision on an epoch.
explore_paxos_lib = static_library('coterie_explore_paxos', 'paxos/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, ring])
explore_paxos = executable('explore_paxos', 'paxos_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_paxos_lib, dependencies: [unit_main, base, ring])
test('unit explore paxos', explore_paxos, timeout: 900)
foreach bug : ['forgetful acceptor', 'promise twice', 'own value']
  plants += [['unit explore paxos', bug, explore_paxos, '--abort-after=1']]
endforeach

# The stages of a change of owners.
explore_stages_lib = static_library('coterie_explore_stages', 'stages/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, ring])
explore_stages = executable('explore_stages', 'stages_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_stages_lib, dependencies: [unit_main, base, ring])
test('unit explore stages', explore_stages, timeout: 900)
foreach bug : ['w plus pending', 'arbitrary source', 'unfenced source', 'fences by w',
               'skipped fence', 'early delete', 'source by id', 'sources of any site',
               'fences of any site', 'first site for absent', 'inferred cut over']
  plants += [['unit explore stages', bug, explore_stages, '--abort-after=1']]
endforeach
plants += [['unit explore stages', 'removed counts as fenced', explore_stages, '-tc=*autopilot*']]

# Changes and reads of linearizable partition keys.
explore_registers_lib = static_library('coterie_explore_registers', 'registers/world.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, ring, redis_formats, replica, registers])
explore_registers = executable('explore_registers', 'registers_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_registers_lib, dependencies: [unit_main, base, wire, storage, replica, registers])
test('unit explore registers', explore_registers, timeout: 900)
replaced = 'an owner is replaced*'
foreach bug, cases : {
  'forgotten promise': replaced,
  'streams keep promises': 'records in pages*',
  'no floor': '*purge*',
  'one group': replaced,
  'old votes': 'changes without promises*',
  'unchosen lease': '*change that was chosen',
  'unkept lease': '*its own copy holds',
  'kept name': '*has restarted*',
  'forgotten failure': '*answered as failed*',
  'unstored pages': 'records in pages*',
  'any page version': 'records in pages*',
  'any source': replaced,
  'votes after loss': '*forgets its votes*',
}
  plants += [['unit explore registers', bug, explore_registers, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# Transactions over several partition keys.
explore_transactions_lib = static_library('coterie_explore_transactions',
  'transactions/world.cc', '../sim/oracles/serializability.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, ring, redis_formats, replica, registers])
explore_transactions = executable('explore_transactions', 'quorum_reads_test.cc', 'transactions_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_transactions_lib, dependencies: [unit_main, base, wire, storage, replica, registers])
test('unit explore transactions', explore_transactions, timeout: 900)
whole = '*whole or absent*'
foreach bug, cases : {
  'any ticket': '*was settled*',
  'settled by reading': '*was settled*',
  'reads pass locks': whole,
  'purged bar': 'a purge*',
  'floor is no bar': 'a purge*',
  'purged locks': 'a purge*',
  'unnamed locks': 'late and repeated*',
  'early forgetting': 'late and repeated*',
  'locked home': 'two crossing*',
  'unsettled release': '*unknown outcome*',
  'one look': '*only reads*',
  'quorum read without positions': 'a quorum read*',
  'quorum read of any run': 'a quorum read*',
  'large change ignores the bar': 'a large change is whole*',
  'graft stays unused': 'a large change is whole*',
  'staged pages are erased': 'a large change is whole*',
  'large change unlocks in doubt': 'a large change survives*',
  'large change looks once': 'a large read*',
}
  plants += [['unit explore transactions', bug, explore_transactions, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# FLUSHDB beside rounds and transactions.
explore_flushes_lib = static_library('coterie_explore_flushes',
  'flushes/history.cc', 'flushes/attempts.cc', 'flushes/rounds.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, redis_formats, replica, registers])
explore_flushes = executable('explore_flushes', 'flushes_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_flushes_lib, dependencies: [unit_main, base, wire, storage, replica, registers])
test('unit explore flushes', explore_flushes, timeout: 900)
foreach bug, cases : {
  'unfenced flush': 'a late node reads*',
  'answers outlast a flush': 'a write at a late node*',
  'missed flush trusted': 'a write at a late node*',
  'flush passes locks': 'a transaction that writes*',
  'attempt outlasts a flush': 'a transaction that*',
}
  plants += [['unit explore flushes', bug, explore_flushes, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# Snapshots of such transactions.
explore_snapshots_lib = static_library('coterie_explore_snapshots', 'snapshots/world.cc',
  include_directories: root, implicit_include_directories: false,
  link_with: explore_transactions_lib, dependencies: [backup, node])
explore_snapshots = executable('explore_snapshots', 'snapshots_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_snapshots_lib, dependencies: [unit_main, backup, node])
test('unit explore snapshots', explore_snapshots, timeout: 900)
foreach bug, cases : {
  'snapshot without decisions': '*their faults',
  'snapshot of unnamed locks': '*their faults',
  'snapshot of one copy': '*pause and fail',
  'snapshot of two views': '*pause and fail',
}
  plants += [['unit explore snapshots', bug, explore_snapshots, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The life of uploads in the file store.
explore_files_lib = static_library('coterie_explore_files', 'files/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: s3_store)
explore_files = executable('explore_files', 'files_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_files_lib, dependencies: [unit_main, s3_store])
test('unit explore files', explore_files, timeout: 900)
foreach bug : ['late commit', 'swept upload']
  plants += [['unit explore files', bug, explore_files, ['--abort-after=1', '--test-case=two collectors*']]]
endforeach
plants += [['unit explore files', 'legal hold ignored', explore_files, ['--test-case=nothing removes*']]]

# The reader of a change feed. Its world switches the rules off by itself, so it needs no planted bugs.
explore_feed_lib = static_library('coterie_explore_feed', 'feed/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: client)
explore_feed = executable('explore_feed', 'feed_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_feed_lib, dependencies: [unit_main, client])
test('unit explore feed', explore_feed, timeout: 900)

# The entries, builds and queries of indexes.
explore_indexes = executable('explore_indexes', 'indexes/world.cc', 'indexes_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, indexes, storage_fakes])
test('unit explore indexes', explore_indexes, timeout: 900)
foreach bug, cases : {
  'index longest page': 'pages of one*',
  'index every term': 'pages of one*',
  'index only winners': 'a text that lost*',
  'index pairs of fields': 'a map is found*',
  'index unbuilt copy': 'builds beside*',
  'index late writer': 'builds beside*',
  'index ignores loss': 'builds beside*',
  'index id reused': 'a new index*',
  'index unfenced': 'a change of owners*',
}
  plants += [['unit explore indexes', bug, explore_indexes, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The entries, marks and erasures of indexes in linearizable buckets.
explore_register_indexes_lib = static_library('coterie_explore_register_indexes',
  'register_indexes/copies.cc', 'register_indexes/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [indexes, storage_fakes])
explore_register_indexes = executable('explore_register_indexes', 'register_indexes_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_register_indexes_lib, dependencies: [unit_main, indexes, storage_fakes])
test('unit explore register indexes', explore_register_indexes, timeout: 900)
foreach bug, cases : {
  'write erases entries': 'overwrites*',
  'write leaves erasure': '*that returns',
  'eraser ignores revision': '*after its read',
  'mark goes with its lock': 'a committed*',
  'eraser ignores own lock': 'a restart*',
  'held pages unlisted': 'a record is found*',
  'hidden pages unlisted': 'a build of pages*',
  'moves pass builds': 'a build of pages*',
}
  plants += [['unit explore register indexes', bug, explore_register_indexes,
              ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The floors and horizons of sessions.
explore_sessions = executable('explore_sessions', 'sessions/world.cc', 'sessions_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, coordinator, replica])
test('unit explore sessions', explore_sessions, timeout: 900)
foreach bug, cases : {
  'session ignores floor': 'writes that reach*',
  'minority counts as spread': 'writes that reach*',
  'forgotten floor is dropped': 'a session that forgets*',
  'horizon of one owner': 'a session that forgets*',
  'everywhere during a round': 'a session that forgets*',
  'floor trusts one clock': 'a node whose clock*',
  'range ignores keys': 'ranges and gets*',
  'floor of any site': 'a session that changes sites*',
  'late receipt wins': 'a late answer*',
  'all are excused': 'a session goes on*',
  'query leaves no floor': 'a record that a query*',
}
  plants += [['unit explore sessions', bug, explore_sessions, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The counters, sets and maps of merging buckets.
explore_merging_lib = static_library('coterie_explore_merging',
  'merging/shown.cc', 'merging/truth.cc', 'merging/world.cc',
  include_directories: root, implicit_include_directories: false,
  link_with: explore_lib, dependencies: [base, wire, storage, replica, transfer])
explore_merging = executable('explore_merging', 'merging_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_merging_lib, dependencies: explore_all)
test('unit explore merging', explore_merging, timeout: 900)
foreach bug, cases : {
  'no cancels': 'additions count once*',
  'equal tallies add up': 'a chain goes on*',
  'ended chain goes on': 'an actor ends*',
  'live chain ended': 'an actor ends*',
  'add keeps dot': 'an add to a set*',
  'context joined': 'an add to a set*',
  'sealed chain goes on': 'a seal and a fold*',
  'delete ignores seals': 'a seal and a fold*',
  'cancelled share stays': 'a seal and a fold*',
  'fold of unequal owners': 'a seal and a fold*',
  'old cancels kept': 'a chain goes on*',
  'erase cancels': 'a deleted counter*',
  'fold compares once': '*sent and lost*',
  'fold after restart': '*sent and lost*',
  'purge ungenerated': '*sent and lost*',
  'purge skips fallbacks': '*hints of a fallback',
  'fold dots by round': 'rounds that overtake*',
  'late seal': '*later fold and a trim*',
  'expiry without cancels': 'an expiry ends*',
  'expiry ends later writes': 'an expiry ends*',
  'fold forgets time': 'an expiry ends*',
  'unseen shares cancelled': 'a removal with a context*',
  'sealed chains split': 'a removal with a context*',
  'expiry keeps dot': 'a write keeps its expiry*',
  'attempts stay': 'a repeated write*',
}
  plants += [['unit explore merging', bug, explore_merging, ['--abort-after=1', '--test-case=' + cases]]]
endforeach

# The attempts of a repeated put.
explore_repetitions = executable('explore_repetitions', 'repetitions_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, coordinator, replica])
test('unit explore repetitions', explore_repetitions, timeout: 900)
foreach bug, cases : {
  'first attempt without trace': '*repeated twice*',
  'first attempt stays': '*repeated twice*',
  'repetition after purge': '*repeated twice*',
  'first attempt after repetition': '*clocks are wrong',
  'first attempt below stamp': '*clocks are wrong',
  'no trace of the window': '*clocks are wrong',
  'purge in window': '*clocks are wrong',
  'one lane for all': 'another put*',
  'lane used after doubt': 'another put*',
}
  plants += [['unit explore repetitions', bug, explore_repetitions, ['--abort-after=1', '--test-case=' + cases]]]
endforeach
