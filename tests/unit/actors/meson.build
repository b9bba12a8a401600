# Tests of the runtime, its sockets and the log on disk. Threads: run under ThreadSanitizer too, with
# TSAN_OPTIONS=suppressions=tests/tsan.supp.

actors_test_exe = executable(
  'actors_test',
  'actor_test.c',
  'base_damage_test.c',
  'base_stand.c',
  'base_test.c',
  'cold_test.c',
  'compaction_test.c',
  'conversion_test.c',
  'convert_test.c',
  'dead_reader.c',
  'dealer_test.c',
  'door_hostile_test.c',
  'door_stand.c',
  'door_test.c',
  'door_twin_test.c',
  'frames_test.c',
  'histogram_test.c',
  'gauge_test.c',
  'line_test.c',
  'notify_test.c',
  'page_test.c',
  'places_test.c',
  'renew_test.c',
  'replica_test.c',
  'expiry_index_test.c',
  'runs_test.c',
  'runtime_test.c',
  'selector_test.c',
  'small_disk.c',
  'marks_test.c',
  'small_file_test.c',
  'socket_test.c',
  'space_test.c',
  'speaker_test.c',
  'state_lives_test.c',
  'state_model.c',
  'store_cut_test.c',
  'store_damage_test.c',
  'store_journal_test.c',
  'store_stand.c',
  'store_test.c',
  'toy.c',
  include_directories: root_inc,
  dependencies: [actors_dep, support_dep, check_dep],
  # runtime_test.c watches a thread fall asleep, toy.c stops the clock, state_model.c measures commits, and
  # space_test.c sets a quota.
  link_args: '-Wl,--wrap=bell_arm,--wrap=selector_wait,--wrap=clock_now,--wrap=mdb_txn_commit,--wrap=disk_allocate',
)
# They take longest, so two halves run at a time. Some tests end their process, so each gets its own.
foreach half, filter : {'wire': 'CK_EXCLUDE_TAGS', 'disk': 'CK_INCLUDE_TAGS'}
  test('actors-' + half, actors_test_exe, env: [filter + '=disk', 'CK_FORK=yes'], timeout: 300,
       suite: ['threads', half], priority: 1)
endforeach

# The log's directory through thousands of deaths.
store_lives_exe = executable(
  'store_lives',
  'frail_disk.c',
  'store_lives.c',
  'store_past.c',
  include_directories: root_inc,
  dependencies: actors_dep,
)
test('store_lives', store_lives_exe, timeout: 300, suite: 'lives')
