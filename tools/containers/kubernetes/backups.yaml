# A backup each night; the newest 14 stay.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: madkv-backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Gi}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: madkv-backup}
spec:
  schedule: 17 3 * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 21600
      template:
        spec:
          hostname: madkv-backup # a backup removes the files of a killed one only if that ran on the same host
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: madkv
              command:
                - sh
                - -ec
                - |
                  trap 'exit 143' TERM
                  madkv-admin backup "/backups/$$(date -u +%Y-%m-%dT%H%M%S.%3NZ)" &
                  wait $!
                  exec madkv-admin prune --keep 14 /backups
              envFrom: [{configMapRef: {name: madkv-settings}}]
              resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
              securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: keys, mountPath: /keys}, {name: backups, mountPath: /backups}]
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: madkv-backups}}
            - name: keys
              secret:
                secretName: madkv-keys
                defaultMode: 0440
                items:
                  - {key: admin.key, path: client.key}
---
# Never runs by itself. A job that is made from it mounts the backups for a day, to list, copy or restore them.
apiVersion: batch/v1
kind: CronJob
metadata: {name: madkv-tools}
spec:
  schedule: 0 0 1 1 *
  suspend: true
  jobTemplate:
    spec:
      ttlSecondsAfterFinished: 0
      template:
        metadata: {labels: {app: madkv-tools}}
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: tools
              image: madkv
              command: [sleep, 1d]
              env: [{name: TMPDIR, value: /backups}]
              envFrom: [{configMapRef: {name: madkv-settings}}]
              resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
              securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: keys, mountPath: /keys}, {name: backups, mountPath: /backups}]
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: madkv-backups}}
            - name: keys
              secret:
                secretName: madkv-keys
                defaultMode: 0440
                items:
                  - {key: admin.key, path: client.key}
