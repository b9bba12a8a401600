unit_server = executable('unit-server', files(
  'test_conductor.c', 'test_courier.c', 'test_kv_check.c', 'test_kv_checkpoint.c', 'test_kv_deals.c', 'test_kv_expiry.c', 'test_kv_fill.c', 'test_kv_frees.c', 'test_kv_machine.c', 'test_kv_move.c', 'test_kv_room.c', 'test_kv_store.c',
  'test_kv_threads.c', 'test_kv_tree.c', 'test_kv_watch.c', 'test_mover.c', 'two_machines.c',
), dependencies: [support_dep, server_dep, client_core_dep, actors_dep, threads_dep,
                   check_dep])
test('unit-server', unit_server, timeout: 120, suite: 'threads')

# Every order of events of a few deals: an exhaustive search over what partitions apply.
deal_model = executable('deal-model', 'deal_model.c', dependencies: [server_dep])
test('deal-model', deal_model, timeout: 120)

# Likewise of one move of hash slots, on a model.
move_model = executable('move-model', 'move_model.c', dependencies: [wire_dep])
test('move-model', move_model, timeout: 300)
