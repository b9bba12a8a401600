# The key-value state machine, apart from the program, so that tests and the simulator can have it.
server_lib = static_library('server', files(
  'caller.c', 'conductor.c', 'conductor_deal.c', 'conductor_known.c', 'conductor_look.c', 'courier.c', 'kv_check.c', 'kv_deal.c', 'kv_deals.c', 'kv_due.c', 'kv_fill.c',
  'kv_frees.c', 'kv_history.c', 'kv_line.c', 'kv_machine.c', 'kv_move.c', 'kv_news.c', 'kv_page.c', 'kv_parting.c', 'kv_share.c', 'kv_reach.c', 'kv_room.c', 'kv_store.c', 'kv_sweep.c', 'kv_topics.c',
  'kv_tree.c', 'kv_turn.c', 'kv_value.c', 'kv_waiters.c', 'mover.c', 'mover_copy.c', 'parts.c',
), include_directories: root_inc, dependencies: [smr_dep, bsd_dep])
server_dep = declare_dependency(link_with: server_lib, include_directories: root_inc,
                                dependencies: [smr_dep, bsd_dep])

madkv_server_exe = executable('madkv-server', 'main.c', 'guest.c', 'join.c', 'outlet.c', 'reach.c', include_directories: root_inc,
  dependencies: [actors_dep, client_dep, server_dep], install: true)
