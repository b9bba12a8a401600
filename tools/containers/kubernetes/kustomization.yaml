# ../../docs/containers.md has the steps. The Secret madkv-keys and the bootstrap are not part of these files.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
images:
  - {name: madkv, newName: registry.example.org/madkv, newTag: "1"}
configMapGenerator:
  - {name: madkv-settings, envs: [settings.env]} # its name changes with its content
  - {name: madkv, envs: [settings.env], options: {disableNameSuffixHash: true}} # for your applications
#patches: [{path: engine.yaml}]
resources:
  - cluster.yaml
  - managers.yaml
  - redis.yaml
  - backups.yaml
  - s0.yaml
