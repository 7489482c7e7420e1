# Three members with TLS on one machine. docs/guides/kubernetes.md explains its use.

x-container: &container
  image: ${QUORD_IMAGE:-quord:v2.0.0}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-member: &member
  <<: *container
  command:
    - quord
    - --members-file=/etc/quord/members
    - --certs=/var/etcd
    - --data-dir=/var/lib/etcd/data
    - --auto-compaction-retention=24h
  restart: unless-stopped
  # The image has this check, too, but `podman load` drops it.
  healthcheck:
    test: [CMD, /usr/local/bin/quordctl, endpoint, health]
    interval: 10s
    timeout: 10s
    start_period: 60s
    retries: 3
  depends_on:
    certs: { condition: service_completed_successfully }

# The health check and `docker compose exec m1 quordctl` read these.
x-tools: &tools
  ETCDCTL_ENDPOINTS: https://localhost:2379
  ETCDCTL_CERTS: /var/etcd

services:
  # Makes the certificates, and renews them at each `up`. The image's user owns /var/etcd, and so
  # it also owns a new volume that is mounted there.
  certs:
    <<: *container
    command: [quordutl, certs, m1, m2, m3, --out=/var/etcd]
    volumes: ["certs:/var/etcd"]
    network_mode: none
    healthcheck: { disable: true }

  # The members file is mounted with its folder, because an editor replaces the file.
  m1:
    <<: *member
    environment: { <<: *tools, ETCD_NAME: m1 }
    volumes: ["m1:/var/lib/etcd", "certs:/var/etcd:ro", "./members:/etc/quord:ro"]
    ports: ["127.0.0.1:2379:2379"]
  m2:
    <<: *member
    environment: { <<: *tools, ETCD_NAME: m2 }
    volumes: ["m2:/var/lib/etcd", "certs:/var/etcd:ro", "./members:/etc/quord:ro"]
    ports: ["127.0.0.1:22379:2379"]
  m3:
    <<: *member
    environment: { <<: *tools, ETCD_NAME: m3 }
    volumes: ["m3:/var/lib/etcd", "certs:/var/etcd:ro", "./members:/etc/quord:ro"]
    ports: ["127.0.0.1:32379:2379"]

volumes:
  certs:
  m1:
  m2:
  m3:
