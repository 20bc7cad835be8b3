sim_cluster_lib = static_library('coterie_sim_cluster',
  'beside.cc', 'changes.cc', 'register_clients.cc',
  'simulation.cc', 'transaction_clients.cc', 'workload.cc',
  'faults/fault_kinds.cc', 'faults/key_rotations.cc', 'faults/nemesis.cc',
  'nodes/client.cc', 'nodes/cluster.cc', 'nodes/node.cc', 'nodes/older.cc', 'nodes/shards.cc',
  'nodes/story.cc', 'nodes/table.cc',
  'oracles/causality.cc', 'oracles/epoch_watch.cc', 'oracles/linearizability.cc',
  'oracles/oracles.cc', 'oracles/register_model.cc', 'oracles/serializability.cc',
  'programs/arguments.cc', 'programs/campaign.cc', 'programs/minimise.cc', 'programs/seed_runs.cc',
  'programs/totals.cc',
  cpp_args: test_args, include_directories: root, implicit_include_directories: false,
  dependencies: [client, node, sim_env, storage_fakes, threads])
test('unit sim', executable('unit_sim', '../unit/sim/linearizability_test.cc',
  implicit_include_directories: false, override_options: unit_options, link_with: sim_cluster_lib,
  dependencies: [unit_main, node, sim_env]))

# Programs with planted bugs share its object file. A unity build would not have this file.
sim_cluster = executable('sim_cluster', 'programs/cluster_main.cc', override_options: 'unity=off',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env])

# totals.cc has the floors. This test takes the longest, so it begins first and uses one core.
test('sim cluster', sim_cluster,
  args: ['--seeds', '1000', '--hours', '22', '--floors', '--calm', '--small', '12', '--jobs', '1'],
  suite: 'sim', timeout: 900, priority: 100)
test('sim cluster registers', sim_cluster,
  args: ['--registers', '--seeds', '60', '--small', '3', '--first', '5001'], suite: 'sim',
  timeout: 300)
test('sim cluster repeats', sim_cluster,
  args: ['--seeds', '8', '--small', '3', '--first', '9001', '--twice'], suite: 'sim', timeout: 300)
test('sim cluster trace', sim_cluster,
  args: ['--seeds', '4', '--first', '9101', '--label', 'cluster'], suite: 'sim', timeout: 300)
test('sim cluster corpus', sim_cluster, args: ['--corpus', files('corpus')],
  suite: 'sim', timeout: 600)

# Planted bugs. The simulator must find each of them within 500 seeds. The file with the bug is
# linked before the library, so it replaces the library's version. `near` lists bugs that only a
# late seed finds. Their search begins just before that seed. If changed code makes the seed pass,
# the search tries the next ones.
near = {'aged hint': '216', 'early noop': '78', 'early parked': '68', 'old batch': '36',
        'purge ungenerated': '352'}
foreach plant : [
  ['early answer', '../../node/shard/copies/durable_gate.cc'],
  ['vote twice', '../../node/coordinator/writes/puts.cc'],
  ['no merge', '../../node/coordinator/reads/merged_record.cc'],
  ['keep covered', '../../storage/records/versions.cc'],
  ['lone dot', '../../node/shard/copies/local_copies.cc'],
  ['kept actor', '../../node/shard/copies/held_copies.cc', '../../node/replica/mint.cc'],
  ['early noop', '../../node/shard/copies/local_copies.cc'],
  ['early parked', '../../node/shard/peer_requests.cc'],
  ['old batch', '../../storage/log/log_reader.cc', '../../storage/log/log_writer.cc'],
  ['purge away', '../../node/transfer/purge/purge.cc', '../../node/transfer/purge/purge_round.cc'],
  ['aged hint', '../../node/transfer/hinted_handoff/record_hints.cc', '../../node/transfer/hinted_handoff/handoff.cc'],
  ['purge ungenerated', '../../node/replica/partition_copy.cc'],
]
  name = plant[0].underscorify()
  test('sim cluster sees ' + plant[0], executable('sim_cluster_' + name,
    files(plant[1], plant.get(2, [])), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    override_options: unhurried,
    objects: sim_cluster.extract_objects('programs/cluster_main.cc'),
    implicit_include_directories: false, link_with: sim_cluster_lib,
    dependencies: [node, sim_env]),
    args: ['--first', near.get(plant[0], '1'), '--seeds', '500', '--until-failure'],
    suite: ['sim', 'planted'], should_fail: true, timeout: 900)
endforeach

# One node's clock is wrong.
sim_clock = executable('sim_clock', 'programs/clock_main.cc', override_options: 'unity=off',
  implicit_include_directories: false,
  link_with: sim_cluster_lib, dependencies: [node, sim_env])
test('sim clock', sim_clock, args: ['--seeds', '40', '--small', '3'], suite: 'sim', timeout: 300)
foreach name, file : {'lone clock': '../../node/control/members/cluster_clock.cc',
                      'lww loser': '../../node/replica/mint.cc'}
  test('sim clock sees ' + name, executable('sim_clock_' + name.underscorify(), files(file),
    objects: sim_clock.extract_objects('programs/clock_main.cc'),
    link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.underscorify().to_upper(),
    override_options: unhurried,
    implicit_include_directories: false, link_with: sim_cluster_lib,
    dependencies: [node, sim_env]),
    args: ['--seeds', '40', '--until-failure'], suite: ['sim', 'planted'], should_fail: true, timeout: 300)
endforeach

# Handoff alone must bring missed records to a node. Nothing is read, and anti-entropy is off.
sim_handoff = executable('sim_handoff', 'programs/handoff_main.cc', override_options: 'unity=off',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env])
test('sim handoff', sim_handoff, args: ['--seeds', '30', '--small', '2'],
  suite: 'sim', timeout: 300)
# Anti-entropy alone must bring them.
test('sim anti-entropy', sim_handoff, args: ['--anti-entropy', '--seeds', '30', '--small', '2'],
  suite: 'sim', timeout: 300)
test('sim handoff sees drop hint', executable('sim_handoff_drop_hint',
  files('../../node/transfer/hinted_handoff/handoff.cc'),
  objects: sim_handoff.extract_objects('programs/handoff_main.cc'),
  link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_DROP_HINT', implicit_include_directories: false,
  override_options: unhurried,
  link_with: sim_cluster_lib, dependencies: [node, sim_env]),
  args: ['--seeds', '500', '--until-failure'],
  suite: ['sim', 'planted'], should_fail: true, timeout: 300)

test('sim buckets', executable('sim_buckets', 'programs/buckets_main.cc',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env]),
  args: ['--seeds', '20', '--small', '2'], suite: 'sim', timeout: 300)

# The seed draws the features. A focus spends all runs on one subject.
sim_mix_needs = [client, node, redis_commands, s3_store, sim_env]
sim_mix_lib = static_library('coterie_sim_mix',
  'feed/activity.cc', 'feed/mirror.cc', 'feed/writers.cc',
  'files/activity.cc', 'files/journal.cc', 'files/server.cc', 'files/user.cc',
  'mix/episodes.cc', 'mix/recipe.cc', 'mix/records.cc', 'mix/run.cc', 'mix/scene.cc',
  'ports/key_journal.cc', 'ports/overwrites.cc', 'ports/transactions.cc',
  'programs/mix_main.cc', 'programs/timed_runs.cc', 'sites/at_risk.cc', 'sites/episodes.cc',
  cpp_args: test_args, implicit_include_directories: false, override_options: unhurried,
  dependencies: sim_mix_needs)
sim_mix = executable('sim_mix', link_whole: sim_mix_lib, link_with: sim_cluster_lib,
  dependencies: sim_mix_needs)
# The name of the test, its focus, and its numbers of seeds: usually, and at the small scale.
foreach run : [
  ['mix', 'all', '8', '1'],
  ['files', 'files', '30', '2'],
  ['feed', 'feed', '20', '1'],
  ['feed with lost notes', 'lost-notes', '4', '2'],
  ['sites', 'sites', '27', '1'],
  ['ports', 'ports', '6', '1'],
]
  test('sim ' + run[0], sim_mix, args: ['--focus', run[1], '--seeds', run[2], '--small', run[3]],
    suite: 'sim', timeout: 300)
endforeach
# The focus, the bug, its file, the seed at which the search begins, and the number of seeds.
foreach plant : [
  ['files', 'swept upload', '../../node/s3/index/uploads.cc', '1', '30'],
  ['ports', 'late attempt', '../../node/replica/mint.cc', '1', '6'],
  ['feed', 'unseen gap', '../../client/feed/note_polls.cc', '5', '30'],
  ['sites', 'sources of any site', '../../ring/transition/sources.cc', '56', '100'],
]
  name = plant[1].underscorify()
  test('sim ' + plant[0] + ' sees ' + plant[1], executable('sim_mix_' + name, files(plant[2]),
    link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    implicit_include_directories: false, override_options: unhurried,
    link_whole: sim_mix_lib, link_with: sim_cluster_lib, dependencies: sim_mix_needs),
    args: ['--focus', plant[0], '--first', plant[3], '--seeds', plant[4], '--until-failure'],
    suite: ['sim', 'planted'], should_fail: true, timeout: 300)
endforeach

test('sim clients', executable('sim_clients', 'programs/clients_main.cc',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [client, node, sim_env]),
  args: ['--seeds', '2', '--small', '1'], suite: 'sim', timeout: 300)

# One link is broken, or one node is frozen or slow. Each seed is another combination of these.
test('sim links', executable('sim_links', 'programs/links_main.cc',
  implicit_include_directories: false, link_with: sim_cluster_lib,
  dependencies: [client, node, sim_env]),
  args: ['--seeds', '54', '--small', '2'], suite: 'sim', timeout: 300)

test('sim votes', executable('sim_votes', 'programs/votes_main.cc',
  implicit_include_directories: false, link_with: sim_cluster_lib,
  dependencies: [client, node, sim_env]),
  args: ['--seeds', '12', '--small', '1'], suite: 'sim', timeout: 300)

# Several nodes propose the next epoch at once.
sim_epochs = executable('sim_epochs', 'programs/epochs_main.cc', override_options: 'unity=off',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env])
test('sim epochs', sim_epochs,
  args: ['--seeds', '16', '--small', '1'], suite: 'sim', timeout: 300)

test('sim epochs sees forgotten acceptance', executable('sim_epochs_forgotten_acceptance',
  files('../../ring/paxos/acceptor.cc'), objects: sim_epochs.extract_objects('programs/epochs_main.cc'),
  link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_FORGOTTEN_ACCEPTANCE', implicit_include_directories: false,
  override_options: unhurried,
  link_with: sim_cluster_lib, dependencies: [node, sim_env]),
  args: ['--seeds', '16', '--until-failure'],
  suite: ['sim', 'planted'], should_fail: true, timeout: 300)

# The owners of partitions change.
sim_changes = executable('sim_changes', 'programs/changes_main.cc', override_options: 'unity=off',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env])
test('sim changes', sim_changes,
  args: ['--first', '201', '--seeds', '200', '--small', '8'], suite: 'sim', timeout: 600,
  priority: 80)
test('sim changes registers', sim_changes,
  args: ['--first', '10001', '--seeds', '60', '--small', '2'], suite: 'sim', timeout: 300)
test('sim changes resize', sim_changes,
  args: ['--first', '1000001', '--seeds', '40', '--small', '2'], suite: 'sim', timeout: 300)
test('sim changes beside', sim_changes,
  args: ['--beside', '--first', '901', '--seeds', '100', '--small', '8'],
  suite: 'sim', timeout: 300)
# Missed writes must be repaired even if the owners that kept their hints have left.
sim_departures = executable('sim_departures', 'programs/departures_main.cc', override_options: 'unity=off',
  implicit_include_directories: false, link_with: sim_cluster_lib, dependencies: [node, sim_env])
test('sim departures', sim_departures, args: ['--seeds', '40', '--small', '3'],
  suite: 'sim', timeout: 300)
near = {'kept actor': '1797', 'skipped fence': '1948', 'unfenced replica': '1687'}
foreach plant : [
  ['arbitrary source', '../../ring/transition/sources.cc'],
  ['skipped fence', '../../ring/transition/step.cc'],
  ['fences by w', '../../ring/transition/step.cc'],
  ['early delete', '../../ring/transition/configuration.cc'],
  ['kept actor', '../../node/shard/copies/held_copies.cc', '../../node/replica/mint.cc'],
  ['unfenced replica', '../../node/replica/partition_copy.cc'],
  ['unnoticed restore', '../../node/control/recovery/life_marks.cc'],
]
  name = plant[0].underscorify()
  test('sim changes sees ' + plant[0], executable('sim_changes_' + name,
    files(plant[1], plant.get(2, [])),
    objects: sim_changes.extract_objects('programs/changes_main.cc'),
    link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(), implicit_include_directories: false,
    override_options: unhurried,
    link_with: sim_cluster_lib, dependencies: [node, sim_env]),
    args: ['--first', near.get(plant[0], '1601'), '--seeds', '1000', '--until-failure'],
    suite: ['sim', 'planted'], should_fail: true, timeout: 300)
endforeach

test('sim changes beside sees quorums of now', executable('sim_changes_quorums_of_now',
  files('../../ring/transition/entries.cc'), objects: sim_changes.extract_objects('programs/changes_main.cc'),
  link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_QUORUMS_OF_NOW', implicit_include_directories: false,
  override_options: unhurried,
  link_with: sim_cluster_lib, dependencies: [node, sim_env]),
  args: ['--beside', '--seeds', '400', '--until-failure'],
  suite: ['sim', 'planted'], should_fail: true, timeout: 300)

# Measures what clusters of many nodes cost (docs/reference/scale.md). Only control loops run. The test uses
# small clusters and checks the bounds.
test('sim scale', executable('sim_scale', 'scale/scale_heap.cc', 'scale/scale_main.cc', 'scale/scale_plans.cc',
  'scale/scale_world.cc', override_options: 'unity=off', implicit_include_directories: false,
  dependencies: [node, sim_env]), suite: 'sim', timeout: 300)
