unit_client_pure = only_threads ? [] : files(
  'core_calls_test.c', 'core_detour_test.c', 'core_order_test.c', 'core_path_test.c', 'core_queue_test.c',
  'core_hedge_test.c', 'core_home_test.c', 'core_inquiry_test.c',
  'core_leader_test.c', 'core_random_test.c', 'core_retry_test.c', 'core_route_test.c',
  'core_scan_test.c', 'core_seats_test.c', 'core_shape_test.c', 'core_turns_test.c', 'core_watch_test.c', 'line_test.c',
  'lease_test.c', 'managers_test.c', 'show_test.c',
)
unit_client = executable('unit-client', unit_client_pure, files(
  'callers_test.c', 'fake.c', 'fork_test.c', 'library_test.c', 'program_test.c', 'state_test.c', 'world.c',
  '../../../client/cli/call.c', '../../../client/cli/show.c', '../../../client/cli/state.c', '../../../client/cli/where.c',
), dependencies: [zmq_dep, client_dep, client_line_dep, support_dep, check_dep])
test('unit-client', unit_client, depends: madkv_client_exe, timeout: 180, suite: 'threads',
     env: {'MADKV_CLIENT': madkv_client_exe.full_path()})
executable('null-client', 'null.c', dependencies: client_dep)
executable('starved-client', 'starved.c', dependencies: client_dep,
           link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc')
executable('hanging-client', 'hanging.c', dependencies: client_dep)
