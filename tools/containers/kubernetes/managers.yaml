# The managers. A restore begins with --server_addrs and --server_rf, so ../write-sizes updates them after a resize.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: madkv-m, labels: {madkv: node}}
spec:
  serviceName: madkv
  replicas: 3
  podManagementPolicy: Parallel # no replica gets ready alone
  selector: {matchLabels: {app: madkv-m}}
  template:
    metadata: {labels: {app: madkv-m, madkv: node}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: madkv-m}}}
      containers:
        - name: manager
          image: madkv
          command:
            - madkv-manager
            - --replica_id=hostname
            - --man_listen=0.0.0.0:3666
            - --p2p_listen=0.0.0.0:3606
            - --peer_addrs=madkv-m-0.$(DOMAIN):3606,madkv-m-1.$(DOMAIN):3606,madkv-m-2.$(DOMAIN):3606
            - --server_rf=3
            - --server_addrs=madkv-s0-0.$(DOMAIN):3777,madkv-s0-1.$(DOMAIN):3777,madkv-s0-2.$(DOMAIN):3777
            - --key_tags=on
            - --protocol=$(MADKV_PROTOCOL)
            - --await_bootstrap
            - --probe_listen=0.0.0.0:3600
            - --keys=/keys
            - --backer_path=/data
          envFrom: [{configMapRef: {name: madkv-settings}}]
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: DOMAIN, value: madkv.$(NAMESPACE).svc}
          livenessProbe: {httpGet: {path: /live, port: 3600}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          # The delay outlasts the cache of DNS, so that all peers and clients find this pod before the next one stops.
          readinessProbe: {httpGet: {path: /ready, port: 3600}, periodSeconds: 2, timeoutSeconds: 5, initialDelaySeconds: 40}
          resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 512Mi}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}, {name: keys, mountPath: /keys}]
      volumes:
        - name: keys
          secret:
            secretName: madkv-keys
            defaultMode: 0440
            items:
              - {key: cluster.key, path: cluster.key}
              - {key: clients, path: clients}
              - {key: admin.key, path: client.key}
  volumeClaimTemplates:
    - metadata: {name: data, labels: {madkv: node}}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: madkv-m}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: madkv-m}}
