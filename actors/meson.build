actors_lib = static_library('actors', files(
  'actor.c', 'actor_figures.c', 'actor_link.c', 'actor_reach.c', 'aside.c', 'base.c', 'base_read.c', 'base_room.c', 'base_write.c', 'clock.c', 'convert.c', 'crash.c',
  'database.c', 'disk.c', 'door.c', 'door_client.c', 'frames.c', 'gauge.c', 'journal.c', 'line.c', 'link.c', 'lock.c', 'node.c', 'notify.c', 'places.c', 'ports.c', 'process.c', 'random.c',
  'renew.c', 'replica.c', 'runtime.c', 'selector.c', 'slots.c', 'socket.c', 'store.c', 'store_change.c', 'store_open.c',
  'store_queue.c', 'tables.c', 'thread.c',
  'door_keys.c', 'node_keys.c', 'key_list.c', 'placard.c', 'warden.c',
), include_directories: root_inc, dependencies: [smr_dep, czmq_dep, zmq_dep, lmdb_dep, threads_dep])
actors_dep = declare_dependency(link_with: actors_lib, include_directories: root_inc,
  dependencies: [smr_dep, czmq_dep, zmq_dep, lmdb_dep, threads_dep])
