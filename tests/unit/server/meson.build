unit_server_pure = only_threads ? [] : files(
  'conductor_stand.c', 'test_conductor.c', 'test_courier.c', 'test_joiner.c', 'test_kv_check.c', 'test_kv_checkpoint.c', 'test_kv_deals.c', 'test_kv_expiry.c', 'test_kv_fill.c', 'test_kv_frees.c', 'test_kv_machine.c', 'test_kv_move.c', 'test_kv_renewal.c', 'test_kv_operations.c', 'test_kv_room.c', 'test_kv_store.c',
  'test_activity.c', 'test_kv_known.c', 'test_kv_locks.c', 'test_kv_range.c', 'test_kv_transaction.c', 'test_kv_tree.c', 'test_kv_watch.c', 'test_mover.c', 'test_parts.c', 'test_probe.c', 'test_topology.c', 'two_machines.c',
)
unit_server = executable('unit-server', unit_server_pure, 'test_kv_threads.c',
                         dependencies: [support_dep, server_dep, client_core_dep, actors_dep, threads_dep, check_dep])
test('unit-server', unit_server, timeout: 120, suite: 'threads')
if only_threads
  subdir_done()
endif

# Every order of events of a few deals: an exhaustive search over what partitions apply.
deal_model = executable('deal-model', 'deal_model.c', dependencies: [server_dep])
if is_plain_release
  # meson would have malloc fill each block. This search takes millions of blocks of 64 KB, and uses a few bytes of each.
  test('deal-model', deal_model, timeout: 120, env: {'MALLOC_PERTURB_': '0'})
endif

# Likewise of one move of hash slots, on a model.
move_model = executable('move-model', 'move_model.c', dependencies: [wire_dep])
test('move-model', move_model, timeout: 300, suite: 'models')

# Likewise of a key with a TTL that moves while the two log times go on independently.
expiry_model = executable('expiry-model', 'expiry_model.c', dependencies: [wire_dep])
test('expiry-model', expiry_model, timeout: 120, suite: 'models')

# Likewise of a snapshot over two partitions, beside writes, a transaction and an expiry.
test('snapshot-model', executable('snapshot-model', 'snapshot_model.c'), suite: 'models')
