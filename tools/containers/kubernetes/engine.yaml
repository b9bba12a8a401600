# Lets madkv-redis run an engine, once kustomization.yaml names this patch.
apiVersion: apps/v1
kind: Deployment
metadata: {name: madkv-redis}
spec:
  template:
    spec:
      containers:
        - name: redis
          args: [--engine=main]
          volumeMounts: [{name: engine, mountPath: /dev/shm}]
      volumes:
        - {name: engine, emptyDir: {medium: Memory}} # without it, /dev/shm has only 64 MiB
