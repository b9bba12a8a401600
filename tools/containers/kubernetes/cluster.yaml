# What all pods share.
apiVersion: v1
kind: ConfigMap
metadata: {name: madkv}
data:
  MADKV_MANAGER_ADDRS: madkv-m-0.madkv:3666,madkv-m-1.madkv:3666,madkv-m-2.madkv:3666
  MADKV_KEY_FILE: /keys/client.key
  MADKV_LOG_FORMAT: time
  MADKV_PROTOCOL: multipaxos # or raft, quepaxa or chain; it cannot change later
---
# Gives each node a name, such as madkv-s0-1.madkv.
apiVersion: v1
kind: Service
metadata: {name: madkv}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node gets ready only after its peers have found it
  selector: {madkv: node}
  ports: [{name: probes, port: 3600}]
