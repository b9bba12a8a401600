# Serves Redis clients at madkv-redis:6379. These pods keep no data.
apiVersion: apps/v1
kind: Deployment
metadata: {name: madkv-redis}
spec:
  replicas: 2
  selector: {matchLabels: {app: madkv-redis}}
  template:
    metadata: {labels: {app: madkv-redis}}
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
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: madkv-redis}}}
      containers:
        - name: redis
          image: madkv
          command: [madkv-redis, "--listen=0.0.0.0:6379", --password_file=/keys/redis.password]
          envFrom: [{configMapRef: {name: madkv-settings}}]
          # The pod is not ready until it has read from the cluster once.
          startupProbe:
            exec: {command: [sh, -c, "REDISCLI_AUTH=`cat /keys/redis.password` timeout 4 redis-cli -e EXISTS probe"]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 100000
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2}
          # The Service may send new connections for a moment after the pod was told to stop.
          lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}
          resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: keys, mountPath: /keys}]
      volumes:
        - name: keys
          secret:
            secretName: madkv-keys
            defaultMode: 0440
            items:
              - {key: redis.key, path: client.key}
              - {key: redis.password, path: redis.password}
---
apiVersion: v1
kind: Service
metadata: {name: madkv-redis}
spec:
  selector: {app: madkv-redis}
  ports: [{name: redis, port: 6379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: madkv-redis}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: madkv-redis}}
