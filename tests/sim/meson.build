sim_cluster_lib = static_library('coterie_sim_cluster',
  'beside.cc', 'change_operators.cc', 'changes.cc', 'register_clients.cc',
  'simulation.cc', 'transaction_clients.cc', 'workload.cc',
  'autopilot/load.cc',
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

sim_cluster = executable('sim_cluster', 'programs/cluster_main.cc', implicit_include_directories: false,
  override_options: unhurried, link_with: sim_cluster_lib, dependencies: [node, sim_env, plant])

# totals.cc has the floors. This test takes the longest, so it begins first and uses one core.
test('sim cluster', sim_cluster,
  args: ['--seeds', '1000', '--hours', '22', '--floors', '--calm', '--small', '12', '--jobs', '1'],
  suite: 'sim', timeout: 900)
test('sim cluster registers', sim_cluster,
  args: ['--registers', '--seeds', '60', '--small', '3', '--first', '5001'], suite: 'sim',
  timeout: 300)
test('sim cluster runs', sim_cluster,
  args: ['--runs', '--seeds', '50', '--small', '3', '--first', '7001'], suite: 'sim', timeout: 300)
test('sim cluster repeats', sim_cluster,
  args: ['--seeds', '8', '--small', '3', '--first', '9001', '--twice'], suite: 'sim', timeout: 300)
test('sim cluster trace', sim_cluster,
  args: ['--seeds', '4', '--first', '9101', '--label', 'cluster'], suite: 'sim', timeout: 300)
test('sim cluster corpus', sim_cluster, args: ['--corpus', files('corpus')],
  suite: 'sim', timeout: 600)

# The simulator must find each planted bug within 500 seeds. If only a late seed finds a bug, the search
# begins just before that seed. If changed code makes the seed pass, the search tries the next ones.
foreach bug, first : {
  'early answer': '1', 'vote twice': '1', 'no merge': '1', 'keep covered': '1', 'lone dot': '1', 'kept actor': '1',
  'early noop': '78', 'early parked': '204', 'old batch': '36', 'purge away': '1', 'aged hint': '216',
  'purge ungenerated': '352',
}
  plants += [['sim cluster', bug, sim_cluster, ['--first', first, '--seeds', '500', '--until-failure', '--jobs', '1']]]
endforeach

# The seed draws the features. A focus spends all runs on one subject.
sim_mix = executable('sim_mix',
  'autopilot/activity.cc', 'autopilot/presence.cc', 'autopilot/trials.cc', 'autopilot/watch.cc',
  'backups/activity.cc', 'backups/bank.cc',
  'disks/activity.cc', 'disks/guard_checks.cc', 'disks/probes.cc', 'disks/status_watch.cc',
  'feed/activity.cc', 'feed/mirror.cc', 'feed/writers.cc',
  'files/activity.cc', 'files/journal.cc', 'files/server.cc', 'files/user.cc',
  'indexes/activity.cc', 'indexes/catalog.cc',
  'merging/activity.cc', 'merging/ledger.cc', 'merging/restore.cc',
  'mix/episodes.cc', 'mix/recipe.cc', 'mix/records.cc', 'mix/run.cc', 'mix/scene.cc',
  'ports/key_journal.cc', 'ports/large_changes.cc', 'ports/overwrites.cc', 'ports/race_journal.cc',
  'ports/races.cc', 'ports/transactions.cc',
  'programs/mix_main.cc', 'programs/timed_runs.cc', 'ranges/activity.cc', 'ranges/series.cc',
  'sessions/activity.cc', 'sites/at_risk.cc', 'sites/episodes.cc',
  cpp_args: test_args, implicit_include_directories: false, override_options: one_unit + unhurried,
  link_with: sim_cluster_lib, dependencies: [admin, backup, client, node, redis_commands, rest, s3_store, sim_env, plant])
# The name of the test, its focus, and its numbers of seeds: usually, and at the small scale.
foreach run : [
  ['mix', 'all', '8', '1'],
  ['files', 'files', '60', '2'],
  ['feed', 'feed', '20', '1'],
  ['feed with lost notes', 'lost-notes', '4', '2'],
  ['sites', 'sites', '27', '1'],
  ['ports', 'ports', '6', '1'],
  ['races', 'races', '8', '1'],
  ['backups', 'backups', '16', '2'],
  ['large changes', 'large', '6', '1'],
  ['merging', 'merging', '16', '2'],
  ['ranges', 'ranges', '8', '2'],
  ['indexes', 'indexes', '8', '1'],
  ['indexes of registers', 'register-indexes', '8', '1'],
  ['sessions', 'sessions', '8', '1'],
  ['autopilot', 'autopilot', '11', '1'],
  ['disks', 'disks', '20', '2'],
]
  test('sim ' + run[0], sim_mix, args: ['--focus', run[1], '--seeds', run[2], '--small', run[3]],
    suite: 'sim', timeout: 300)
endforeach
# Seeds that once failed. The file `corpus` has those of the cluster simulator.
foreach seed : ['1862086144']
  test('sim mix corpus ' + seed, sim_mix, args: ['--first', seed, '--seeds', '1'], suite: 'sim', timeout: 300)
endforeach
# The focus, the bug, the seed at which the search begins, and the number of seeds.
foreach row : [
  ['files', 'swept upload', '1', '30'],
  ['ports', 'late attempt', '1', '6'],
  ['races', 'first attempt without trace', '1', '60'],
  ['races', 'empty read ends delete', '1', '60'],
  ['backups', 'snapshot without a pause', '1', '30'],
  ['merging', 'change reads one', '1', '30'],
  ['merging', 'change from outline', '1', '30'],
  ['ranges', 'stretch hides a write', '1', '30'],
  ['ranges', 'dead records ignored', '1', '30'],
  ['indexes', 'index one owner', '1', '30'],
  ['indexes', 'index weak get', '1', '30'],
  ['register-indexes', 'query ignores marks', '1', '30'],
  ['register-indexes', 'index one owner', '1', '30'],
  ['register-indexes', 'held pages unlisted', '1', '30'],
  ['sessions', 'session ignores floor', '1', '30'],
  ['sessions', 'write ignores floor', '1', '30'],
  ['sessions', 'forgotten floor is dropped', '1', '100'],
  ['sessions', 'query ignores floors', '1', '400'],
  ['feed', 'unseen gap', '5', '30'],
  ['sites', 'sources of any site', '56', '100'],
  ['autopilot', 'removed counts as fenced', '13', '30'],
  ['autopilot', 'autopilot trusts its clock', '9', '30'],
  ['autopilot', 'dry run acts', '10', '30'],
  ['autopilot', 'goodbyes are forgotten', '5', '30'],
  ['autopilot', 'autopilot ignores upgrades', '7', '30'],
  ['autopilot', 'autopilot ignores staged changes', '8', '30'],
  ['autopilot', 'autopilot without a budget', '12', '30'],
  ['autopilot', 'autopilot swings', '14', '30'],
  ['disks', 'failed disk counts', '1', '30'],
  ['disks', 'hung disk counts', '1', '30'],
  ['disks', 'full disk counts', '1', '30'],
  ['disks', 'disputed clock', '1', '30'],
  ['disks', 'lone clock', '1', '30'],
]
  plants += [['sim ' + row[0], row[1], sim_mix,
              ['--focus', row[0], '--first', row[2], '--seeds', row[3], '--until-failure']]]
endforeach

subdir('scenarios')

# Measures what clusters of many nodes cost (docs/reference/scale.md). Only control loops run. The test uses
# small clusters and checks the bounds.
test('sim scale', executable('sim_scale', 'scale/scale_heap.cc', 'scale/scale_main.cc', 'scale/scale_plans.cc',
  'scale/scale_world.cc', override_options: 'unity=off', implicit_include_directories: false,
  dependencies: [node, sim_env]), suite: 'sim', timeout: 300)
