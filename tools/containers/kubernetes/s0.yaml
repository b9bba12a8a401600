# The servers of partition s0.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: madkv-s0, labels: {madkv: node}}
spec:
  serviceName: madkv
  replicas: 3
  podManagementPolicy: Parallel # no replica gets ready alone
  selector: {matchLabels: {app: madkv-s0}}
  template:
    metadata: {labels: {app: madkv-s0, madkv: node}}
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
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: madkv-s0}}}
      containers:
        - name: server
          image: madkv
          command:
            - madkv-server
            - --partition_id=0
            - --replica_id=hostname
            - --api_listen=0.0.0.0:3777
            - --p2p_listen=0.0.0.0:3707
            - --peer_addrs=madkv-s0-0.$(DOMAIN):3707,madkv-s0-1.$(DOMAIN):3707,madkv-s0-2.$(DOMAIN):3707
            - --manager_addrs=$(MADKV_MANAGER_ADDRS)
            - --protocol=$(MADKV_PROTOCOL)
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
          resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1Gi}}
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
  volumeClaimTemplates:
    - metadata: {name: data, labels: {madkv: node}}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: madkv-s0}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: madkv-s0}}
