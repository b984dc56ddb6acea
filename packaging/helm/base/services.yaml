# For clients: the nodes that serve pulls. Any of them takes every request. If you make it a LoadBalancer, set
# externalTrafficPolicy: Local as well, or the registry sees the cluster's addresses instead of the clients'.
apiVersion: v1
kind: Service
metadata:
  name: skerry
  namespace: skerry
  labels: {app.kubernetes.io/name: skerry}
  annotations: # for Contour and Traefik, when an Ingress leads here: the registry speaks TLS
    projectcontour.io/upstream-protocol.tls: registry
    traefik.ingress.kubernetes.io/service.serversscheme: https
spec:
  selector: {app.kubernetes.io/name: skerry}
  ports:
    - {name: registry, port: 5000, targetPort: registry, protocol: TCP}
---
# For the nodes: each has a name that leads to it wherever it runs, also while it starts or leaves.
apiVersion: v1
kind: Service
metadata:
  name: skerry-nodes
  namespace: skerry
  labels: {app.kubernetes.io/name: skerry}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: skerry}
  ports:
    - {name: registry, port: 5000, targetPort: registry, protocol: TCP}
