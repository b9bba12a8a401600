unit_admin = executable('unit-admin', files(
  'command.c', 'test_archive.c', 'test_floor.c', 'test_settle.c', 'test_backup_dir.c', 'test_weather.c', 'weather.c', 'world.c', '../../../server/catch_up.c',
), include_directories: root_inc, dependencies: [archive_dep, actors_dep, client_dep, manager_dep, server_dep, check_dep])
test('unit-admin', unit_admin, depends: madkv_admin_exe, timeout: 300, suite: ['threads', 'admin'], priority: 1,
     env: {'MADKV_ADMIN': madkv_admin_exe.full_path()})
