# A patch for your application's Deployment. It adds madkv-http to each pod, at 127.0.0.1:3680.
# The Secret `shop` has the application's key file; ../../docs/containers.md has the steps.
spec:
  template:
    # The patch puts madkv-http first. So name your own container, or `kubectl logs` and `exec` choose madkv-http.
    metadata: {annotations: {kubectl.kubernetes.io/default-container: shop}}
    spec:
      containers:
        - name: madkv-http
          image: registry.example.org/madkv:1
          command: [madkv-http]
          # For tools that were written for Consul:
          # args: ["--consul_listen=127.0.0.1:8500"]
          envFrom: [{configMapRef: {name: madkv}}]
          # The kubelet cannot reach the pod's loopback, so curl asks. An outage of the cluster restarts nothing.
          startupProbe:
            exec: {command: [curl, --silent, --fail-with-body, --noproxy, "*", "http://127.0.0.1:3680/ready?timeout_ms=4000"]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 100000
          livenessProbe:
            exec: {command: [curl, --silent, --fail-with-body, --noproxy, "*", "http://127.0.0.1:3680/live"]}
            timeoutSeconds: 5
          # The application is told to stop at the same moment, and may still have calls to make.
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
          resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 1Gi}}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts: [{name: madkv-key, mountPath: /keys}]
      volumes:
        - name: madkv-key
          secret: {secretName: shop, defaultMode: 0444, items: [{key: client.key, path: client.key}]}
