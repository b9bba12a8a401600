# Units for servers, managers, the monitor that serves metrics, what serves Redis and HTTP clients, and backups.
unit_places = {
  'bindir': get_option('prefix') / get_option('bindir'),
  'docdir': get_option('prefix') / get_option('datadir') / 'doc' / 'madkv',
  'sysconfdir': '/etc',
  'common': fs.read('common.in').strip(),
  'node': fs.read('node.in').strip(),
}
foreach name : ['madkv-server@.service', 'madkv-manager@.service', 'madkv-monitor.service', 'madkv-redis.service',
                'madkv-backup.service', 'madkv-backup.timer', 'madkv-follow.service'] + (has_http ? ['madkv-http.service'] : [])
  configure_file(input: name + '.in', output: name, configuration: unit_places,
                 install_dir: get_option('prefix') / 'lib/systemd/system')
endforeach
install_data('cluster.env.example', install_dir: unit_places['docdir'])
