explore_lib = static_library('coterie_explore',
  'records.cc', 'world.cc', 'world_key.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, storage, replica, transfer])
explore_all = [unit_main, base, storage, replica, transfer]
explore_small = executable('explore_small', 'explore_test.cc',
  implicit_include_directories: false, override_options: unit_options, link_with: explore_lib,
  dependencies: explore_all)
test('unit explore small', explore_small, timeout: 900, priority: 50)

# Builds with a planted bug, which the test must find. The source with the bug is linked before the library, so
# that it replaces the right one. Only the test case that shows the bug runs.
round = 'every order of a purge round*'
writes = 'every order of writes*'
foreach plant : [
  ['purge away', '../../node/transfer/purge/purge_round.cc', round],
  ['purge ungenerated', '../../node/replica/partition_copy.cc', round],
  ['purge unlisted', '../../node/replica/partition_copy.cc', round],
  ['keep covered', '../../storage/records/versions.cc', writes],
  ['kept actor', 'world.cc', writes, '../../node/replica/mint.cc'],
]
  name = plant[0].underscorify()
  test('unit explore sees ' + plant[0], executable('explore_' + name,
    files(plant[1], plant.get(3, [])), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_small.extract_objects('explore_test.cc'),
    implicit_include_directories: false, override_options: unit_options, link_with: explore_lib,
    dependencies: explore_all),
    args: ['--abort-after=1', '--test-case=' + plant[2]], suite: 'planted', should_fail: true, timeout: 900)
endforeach

# The decision on an epoch.
explore_paxos_lib = static_library('coterie_explore_paxos', 'paxos/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, ring])
explore_paxos = executable('explore_paxos', 'paxos_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_paxos_lib, dependencies: [unit_main, base, ring])
test('unit explore paxos', explore_paxos, timeout: 900)
foreach plant : [
  ['forgetful acceptor', '../../ring/paxos/acceptor.cc'],
  ['promise twice', '../../ring/paxos/acceptor.cc'],
  ['own value', '../../ring/paxos/proposer.cc'],
]
  name = plant[0].underscorify()
  test('unit explore paxos sees ' + plant[0], executable('explore_paxos_' + name,
    files(plant[1]), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_paxos.extract_objects('paxos_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    link_with: explore_paxos_lib, dependencies: [unit_main, base, ring]),
    args: '--abort-after=1', suite: 'planted', should_fail: true, timeout: 900)
endforeach

# The stages of a change of owners.
explore_stages_lib = static_library('coterie_explore_stages', 'stages/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, ring])
explore_stages = executable('explore_stages', 'stages_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_stages_lib, dependencies: [unit_main, base, ring])
test('unit explore stages', explore_stages, timeout: 900)
foreach plant : [
  ['w plus pending', '../../ring/transition/joint_quorum.cc'],
  ['arbitrary source', '../../ring/transition/sources.cc'],
  ['unfenced source', '../../ring/transition/sources.cc'],
  ['fences by w', '../../ring/transition/step.cc'],
  ['skipped fence', '../../ring/transition/step.cc'],
  ['early delete', '../../ring/transition/configuration.cc'],
  ['source by id', '../../ring/transition/sources.cc'],
  ['sources of any site', '../../ring/transition/sources.cc'],
  ['fences of any site', '../../ring/transition/step.cc'],
  ['first site for absent', '../../ring/transition/joint_quorum.cc'],
  ['inferred cut over', 'stages/world.cc'],
]
  name = plant[0].underscorify()
  test('unit explore stages sees ' + plant[0], executable('explore_stages_' + name,
    files(plant[1]), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_stages.extract_objects('stages_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    link_with: explore_stages_lib, dependencies: [unit_main, base, ring]),
    args: '--abort-after=1', suite: 'planted', should_fail: true, timeout: 900)
endforeach

# Changes and reads of linearizable partition keys.
explore_registers_lib = static_library('coterie_explore_registers', 'registers/world.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, ring, replica, registers])
explore_registers = executable('explore_registers', 'registers_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_registers_lib, dependencies: [unit_main, base, wire, storage, replica, registers])
test('unit explore registers', explore_registers, timeout: 900)
replaced = 'an owner is replaced*'
foreach plant : [
  ['forgotten promise', '../../node/replica/register_votes.cc', replaced],
  ['streams keep promises', '../../node/replica/register_votes.cc', 'records in pages*'],
  ['no floor', '../../node/replica/register_votes.cc', '*purge*'],
  ['one group', '../../node/registers/proposer.cc', replaced],
  ['old votes', '../../node/registers/proposer.cc', 'changes without promises*'],
  ['unchosen lease', '../../node/registers/proposer.cc', '*change that was chosen'],
  ['unkept lease', '../../node/registers/proposer.cc', '*its own copy holds'],
  ['kept name', 'registers/world.cc', '*has restarted*'],
  ['forgotten failure', '../../node/registers/calls.cc', '*answered as failed*'],
  ['unstored pages', '../../node/registers/proposer.cc', 'records in pages*'],
  ['any page version', '../../node/registers/pages.cc', 'records in pages*'],
  ['any source', 'registers/world.cc', replaced],
  ['votes after loss', 'registers/world.cc', '*forgets its votes*'],
]
  name = plant[0].underscorify()
  test('unit explore registers sees ' + plant[0], executable('explore_registers_' + name,
    files(plant[1]), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_registers.extract_objects('registers_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    link_with: explore_registers_lib, dependencies: [unit_main, base, wire, storage, replica, registers]),
    args: ['--abort-after=1', '--test-case=' + plant[2]], suite: 'planted', should_fail: true, timeout: 900)
endforeach

# Transactions over several partition keys.
explore_transactions_lib = static_library('coterie_explore_transactions',
  'transactions/world.cc', '../sim/oracles/serializability.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, ring, replica, registers])
explore_transactions = executable('explore_transactions', 'transactions_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_transactions_lib, dependencies: [unit_main, base, wire, storage, replica, registers])
test('unit explore transactions', explore_transactions, timeout: 900)
whole = '*whole or absent*'
foreach plant : [
  ['any ticket', '../../node/registers/transactions/borrower.cc', '*was settled*'],
  ['settled by reading', '../../node/registers/transactions/errands.cc', '*was settled*'],
  ['reads pass locks', '../../node/registers/calls.cc', whole],
  ['purged bar', '../../node/replica/register_votes.cc', 'a purge*'],
  ['floor is no bar', '../../node/registers/transactions/borrower.cc', 'a purge*'],
  ['purged locks', '../../node/replica/register_votes.cc', 'a purge*'],
  ['unnamed locks', '../../node/registers/transactions/errands.cc', 'late and repeated*'],
  ['early forgetting', '../../node/registers/transactions/settlements.cc', 'late and repeated*'],
  ['locked home', '../../node/registers/transactions/borrower.cc', 'two crossing*'],
  ['unsettled release', '../../node/registers/transactions/borrower.cc', '*unknown outcome*'],
  ['one look', '../../node/registers/transactions/loan.cc', '*only reads*'],
]
  name = plant[0].underscorify()
  test('unit explore transactions sees ' + plant[0], executable('explore_transactions_' + name,
    files(plant[1]), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_transactions.extract_objects('transactions_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    link_with: explore_transactions_lib, dependencies: [unit_main, base, wire, storage, replica, registers]),
    args: ['--abort-after=1', '--test-case=' + plant[2]], suite: 'planted', should_fail: true, timeout: 900)
endforeach

# The life of uploads in the file store.
explore_files_lib = static_library('coterie_explore_files', 'files/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: s3_store)
explore_files = executable('explore_files', 'files_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_files_lib, dependencies: [unit_main, s3_store])
test('unit explore files', explore_files, timeout: 900)
foreach plant : ['late commit', 'swept upload']
  name = plant.underscorify()
  test('unit explore files sees ' + plant, executable('explore_files_' + name,
    files('../../node/s3/index/uploads.cc'), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: explore_files.extract_objects('files_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    link_with: explore_files_lib, dependencies: [unit_main, s3_store]),
    args: ['--abort-after=1', '--test-case=two collectors*'], suite: 'planted', should_fail: true, timeout: 900)
endforeach

# The reader of a change feed. Its world switches the rules off by itself, so it needs no planted builds.
explore_feed_lib = static_library('coterie_explore_feed', 'feed/world.cc',
  include_directories: root, implicit_include_directories: false, dependencies: client)
explore_feed = executable('explore_feed', 'feed_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  link_with: explore_feed_lib, dependencies: [unit_main, client])
test('unit explore feed', explore_feed, timeout: 900)
