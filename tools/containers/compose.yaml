# Three managers, one partition of three replicas, and madkv-redis, on one machine. ../docs/containers.md has the steps.
# The file .env beside this one names the image, the user, the project, and any folder in place of a volume.

x-program: &program
  image: ${MADKV_IMAGE:-madkv:1}
  # Compose mounts a secret with the owner and mode that it has on the host.
  user: ${MADKV_USER:?set it in .env to the id of the user who owns ./keys}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
  environment: &environment
    MADKV_MANAGER_ADDRS: m-0:3666,m-1:3666,m-2:3666
    MADKV_KEY_FILE: /run/secrets/client.key
    MADKV_LOG_FORMAT: time
    MADKV_COMPATIBLE_WITH: ${MADKV_COMPATIBLE_WITH:-}

x-node: &node
  <<: *program
  restart: unless-stopped
  secrets: [cluster.key, clients]
  healthcheck:
    test: [CMD, curl, --silent, --fail-with-body, --noproxy, "*", "http://127.0.0.1:3600/ready"]
    interval: 2s
    timeout: 5s
    start_period: 10m

x-manager: &manager
  <<: *node
  command:
    - madkv-manager
    - --replica_id=hostname
    - --man_listen=0.0.0.0:3666
    - --p2p_listen=0.0.0.0:3606
    - --probe_listen=0.0.0.0:3600
    - --peer_addrs=m-0:3606,m-1:3606,m-2:3606
    - --server_rf=3
    - --server_addrs=s0-0:3777,s0-1:3777,s0-2:3777
    - --key_tags=on
    - --await_bootstrap
    - --keys=/run/secrets
    - --backer_path=/data

x-s0: &s0
  <<: *node
  command:
    - madkv-server
    - --partition_id=0
    - --replica_id=hostname
    - --api_listen=0.0.0.0:3777
    - --p2p_listen=0.0.0.0:3707
    - --probe_listen=0.0.0.0:3600
    - --peer_addrs=s0-0:3707,s0-1:3707,s0-2:3707
    - --manager_addrs=m-0:3666,m-1:3666,m-2:3666
    - --keys=/run/secrets
    - --backer_path=/data

services:
  m-0: {<<: *manager, hostname: m-0, volumes: ["m-0:/data"]}
  m-1: {<<: *manager, hostname: m-1, volumes: ["m-1:/data"]}
  m-2: {<<: *manager, hostname: m-2, volumes: ["m-2:/data"]}
  s0-0: {<<: *s0, hostname: s0-0, volumes: ["${MADKV_DISK_0:-s0-0}:/data"]}
  s0-1: {<<: *s0, hostname: s0-1, volumes: ["${MADKV_DISK_1:-s0-1}:/data"]}
  s0-2: {<<: *s0, hostname: s0-2, volumes: ["${MADKV_DISK_2:-s0-2}:/data"]}

  redis:
    <<: *program
    restart: unless-stopped
    command: [madkv-redis, "--listen=0.0.0.0:6379", --password_file=/run/secrets/redis.password]
    secrets: [{source: redis.key, target: client.key}, redis.password]
    shm_size: 384m # for the files of --engine: 3/8 of mem_limit
    healthcheck:
      test: [CMD, sh, -c, "REDISCLI_AUTH=$$(cat /run/secrets/redis.password) exec redis-cli -e EXISTS probe"]
      interval: 5s
      timeout: 5s
      start_period: 10m
    ports: ["127.0.0.1:6379:6379"]

  # It runs once COMPOSE_PROFILES in .env has `http`. The host's port 8500 may be a real Consul's, so it is not published.
  http:
    <<: *program
    profiles: [http]
    restart: unless-stopped
    command: [madkv-http, "--listen=0.0.0.0:3680", "--consul_listen=0.0.0.0:8500", --token_file=/run/secrets/http.token]
    secrets: [{source: http.key, target: client.key}, http.token]
    healthcheck:
      test: [CMD, curl, --silent, --fail-with-body, --noproxy, "*", "http://127.0.0.1:3680/ready?timeout_ms=4000"]
      interval: 5s
      timeout: 5s
      start_period: 10m
    ports: ["127.0.0.1:3680:3680"]

  # A backup that follows the cluster, once COMPOSE_PROFILES has `follow`. Each cluster gets a directory of its own.
  follow:
    <<: *program
    profiles: [follow]
    restart: unless-stopped
    hostname: follow # it removes the files of a killed full backup only if that ran on the same host
    command:
      - sh
      - -c
      - |
        trap 'exit 0' TERM
        until id=$$(madkv-admin topology --json | grep -o '"cluster":"[0-9a-f]*' | cut -d '"' -f 4 | grep .); do sleep 1; done
        exec madkv-admin backup --follow --cluster="$$id" --keep_for="${MOMENTS_KEPT:-7d}" "/backups/moments-$$id"
    secrets: [{source: admin.key, target: client.key}]
    volumes: ["backups:/backups"]

  # Runs one command with the admin key: docker compose run --rm tools madkv-admin status
  tools:
    <<: *program
    profiles: [tools]
    secrets: [{source: admin.key, target: client.key}]
    environment: {<<: *environment, TMPDIR: /backups}
    volumes: ["backups:/backups"]
    tmpfs: [/tmp]

volumes: {m-0: {}, m-1: {}, m-2: {}, s0-0: {}, s0-1: {}, s0-2: {}, backups: {}}

secrets:
  cluster.key: {file: keys/cluster.key}
  clients: {file: keys/clients}
  admin.key: {file: keys/admin.key}
  redis.key: {file: keys/redis.key}
  redis.password: {file: keys/redis.password}
  http.key: {file: keys/http.key}
  http.token: {file: keys/http.token}
