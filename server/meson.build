# The key-value state machine, apart from the program, so that tests and the simulator can have it.
server_lib = static_library('server', files(
  'budget.c',
  'coordinator/access_poll.c',
  'coordinator/caller.c', 'coordinator/conductor.c', 'coordinator/conductor_deal.c', 'coordinator/conductor_known.c',
  'coordinator/conductor_look.c', 'coordinator/conductor_reserve.c', 'coordinator/conductor_wait.c',
  'coordinator/conductor_snapshot.c', 'coordinator/courier.c', 'coordinator/mover.c',
  'coordinator/mover_copy.c', 'coordinator/mover_fence.c', 'coordinator/parts.c', 'coordinator/probe.c',
  'coordinator/parts_range.c', 'coordinator/topology.c',
  'joiner/guest.c', 'joiner/joiner.c', 'joiner/refusals.c',
  'machine/kv_check.c', 'machine/kv_deal.c', 'machine/kv_fill.c', 'machine/kv_frees.c', 'machine/kv_machine.c',
  'machine/kv_move.c', 'machine/kv_news.c', 'machine/kv_page.c', 'machine/kv_parting.c', 'machine/kv_reach.c',
  'machine/kv_contenders.c', 'machine/kv_locks.c', 'machine/kv_range.c', 'machine/kv_read.c', 'machine/kv_review.c',
  'machine/kv_prefetch.c', 'machine/kv_sweep.c', 'machine/kv_topics.c', 'machine/kv_turn.c', 'machine/kv_waiters.c',
  'store/kv_btree.c', 'store/kv_deals.c', 'store/kv_due.c', 'store/kv_expiring.c', 'store/kv_history.c', 'store/kv_known.c',
  'store/kv_lock_queue.c', 'store/kv_room.c',
  'store/kv_share.c', 'store/kv_store.c', 'store/kv_tree.c', 'store/kv_undo.c', 'store/kv_value.c', 'store/kv_view.c',
), include_directories: root_inc, dependencies: [smr_dep, bsd_dep, sodium_dep])
server_dep = declare_dependency(link_with: server_lib, include_directories: root_inc,
                                dependencies: [smr_dep, bsd_dep])

madkv_server_exe = executable('madkv-server', 'main.c', 'catch_up.c', 'join.c', 'coordinator/outlet.c', 'reach.c', 'stored.c', 'way_back.c', include_directories: root_inc,
  dependencies: [actors_dep, client_dep, server_dep], install: true)
