# A backup that follows the cluster, once kustomization.yaml names this file. Its volume outlives the StatefulSet.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: madkv-follow, labels: {madkv: follower}}
spec:
  serviceName: madkv
  replicas: 1
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: madkv-follow}}
  template:
    metadata: {labels: {app: madkv-follow, madkv: follower}}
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
            - {weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {madkv: node}}}}
      containers:
        - name: follow
          image: madkv
          # Each cluster gets a directory of its own. The container outlives any failure, since restores run in it.
          command:
            - sh
            - -c
            - |
              trap 'kill $!; wait; exit 0' TERM
              while :; do
                  id=$$(madkv-admin topology --json | grep -o '"cluster":"[0-9a-f]*' | cut -d '"' -f 4)
                  if [ -n "$id" ]; then
                      madkv-admin backup --follow --cluster="$id" --keep_for=7d "/backups/moments-$id" &
                      wait $!
                  fi
                  sleep 10 &
                  wait $!
              done
          env: [{name: TMPDIR, value: /backups}]
          envFrom: [{configMapRef: {name: madkv-settings}}]
          resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: keys, mountPath: /keys}, {name: moments, mountPath: /backups}]
      volumes:
        - name: keys
          secret:
            secretName: madkv-keys
            defaultMode: 0440
            items:
              - {key: admin.key, path: client.key}
  volumeClaimTemplates:
    - metadata: {name: moments}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 150Gi}}}
