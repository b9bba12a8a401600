actors_lib = static_library('actors', files(
  'flags_file.c', 'node.c', 'node_keys.c', 'placard.c', 'ports.c', 'probes.c', 'topology_file.c',
  'net/dealer.c', 'net/door.c', 'net/door_client.c', 'net/door_channel.c', 'net/door_keys.c', 'net/door_memory.c',
  'net/unsent.c', 'net/frames.c', 'net/gauge.c', 'net/key_list.c',
  'net/line.c', 'net/link.c', 'net/places.c', 'net/socket.c', 'net/warden.c',
  'os/bell.c', 'os/clock.c', 'os/crash.c', 'os/disk.c', 'os/notify.c', 'os/process.c', 'os/random.c', 'os/selector.c',
  'os/small_file.c', 'os/thread.c',
  'runtime/actor.c', 'runtime/actor_figures.c', 'runtime/actor_link.c', 'runtime/actor_reach.c', 'runtime/replica.c',
  'runtime/actor_clones.c', 'runtime/runtime.c',
  'storage/aside.c', 'storage/marks_file.c', 'storage/retired.c',
  'storage/base.c', 'storage/base_compact.c', 'storage/base_merge.c', 'storage/base_read.c', 'storage/base_room.c',
  'storage/base_runs.c', 'storage/base_space.c', 'storage/base_write.c', 'storage/compaction.c', 'storage/convert.c', 'storage/database.c',
  'storage/journal.c', 'storage/lock.c', 'storage/runs/page_meter.c', 'storage/renew.c', 'storage/runs/run_filter.c',
  'storage/expiry/expiry_runs.c', 'storage/expiry/expiry_write.c', 'storage/records/read_ahead.c', 'storage/records/state_record.c',
  'storage/runs/runs.c', 'storage/slots.c', 'storage/store.c',
  'storage/store_change.c', 'storage/store_compact.c', 'storage/store_open.c', 'storage/store_queue.c', 'storage/tables.c',
), include_directories: root_inc, dependencies: [smr_dep, czmq_dep, zmq_dep, lmdb_dep, threads_dep])
actors_dep = declare_dependency(link_with: actors_lib, include_directories: root_inc,
  dependencies: [smr_dep, czmq_dep, zmq_dep, lmdb_dep, threads_dep])
