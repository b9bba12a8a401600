# Gives each node a name, such as madkv-s0-1.madkv.
apiVersion: v1
kind: Service
metadata: {name: madkv}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node gets ready only after its peers have found it
  selector: {madkv: node}
  ports: [{name: probes, port: 3600}]
