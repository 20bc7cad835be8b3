sim_scenario = executable('sim_scenario', 'main.cc', 'balance.cc',
  'buckets.cc', 'changes.cc', 'clients.cc', 'clock.cc', 'departures.cc', 'epochs.cc', 'flushes.cc', 'handoff.cc', 'links.cc',
  'queries.cc', 'turns.cc', 'votes.cc',
  cpp_args: test_args, implicit_include_directories: false,
  link_with: sim_cluster_lib, dependencies: [client, node, sim_env, plant])

foreach name, arguments : {
  'balance': 'balance --seeds 3 --small 1',
  'buckets': 'buckets --seeds 20 --small 2',
  'changes': 'changes --first 201 --seeds 200 --small 8',
  'changes beside': 'changes --beside --first 901 --seeds 300 --small 8',
  'changes registers': 'changes --first 10001 --seeds 60 --small 2',
  'changes resize': 'changes --first 1000001 --seeds 40 --small 2',
  'clients': 'clients --seeds 2 --small 1',
  'clock': 'clock --seeds 40 --small 3',
  'departures': 'departures --seeds 40 --small 3',
  'epochs': 'epochs --seeds 16 --small 1',
  'flushes': 'flushes --seeds 40 --small 2',
  'handoff': 'handoff --seeds 30 --small 2',
  'anti-entropy': 'handoff --anti-entropy --seeds 30 --small 2',
  'links': 'links --seeds 54 --small 2',
  'cost of queries': 'queries --seeds 2 --small 1',
  'turns': 'turns --seeds 4 --small 1',
  'votes': 'votes --seeds 12 --small 1',
}
  test('sim ' + name, sim_scenario, args: arguments.split(), suite: 'sim', timeout: 600)
endforeach

foreach bug, arguments : {
  'arbitrary source': 'changes --first 1731 --seeds 1000',
  'skipped fence': 'changes --first 1948 --seeds 1000',
  'fences by w': 'changes --first 1601 --seeds 1000',
  'early delete': 'changes --first 1601 --seeds 1000',
  'kept actor': 'changes --first 1797 --seeds 1000',
  'unfenced replica': 'changes --first 1928 --seeds 1000',
  'unnoticed restore': 'changes --first 1601 --seeds 1000',
  'quorums of now': 'changes --beside --seeds 400',
  'lone clock': 'clock --seeds 40',
  'disputed clock': 'clock --seeds 40',
  'lww loser': 'clock --seeds 40',
  'forgotten acceptance': 'epochs --seeds 16',
  'flush without confirmations': 'flushes --seeds 500',
  'drop hint': 'handoff --seeds 500',
  'autopilot sheds at once': 'balance --first 3 --seeds 1',
}
  plants += [['sim ' + arguments.split()[0], bug, sim_scenario, arguments.split() + ['--until-failure']]]
endforeach
