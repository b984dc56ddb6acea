# The objects are those of packaging/kubernetes; what stands here changes them. There is one registry in a
# namespace, whatever the release is called.

# Nodes. "" is one at first, and then as many as there are: kubectl scale, or the Config object, says so.
# helm upgrade applies a number only if you have changed it here. Argo CD applies it at each sync.
# An applied Config with a lower number is ignored.
# With fewer than before, those that go first leave the others all that they have.
replicas: ""

# The image, as make image builds it. "" is the one that packaging/kubernetes names.
image: ""
# "" is Never for an image of skerry.dev, where the project publishes none, and IfNotPresent for any other image.
pullPolicy: ""
# Secrets of type kubernetes.io/dockerconfigjson, by name, with which it is pulled.
pullSecrets: []

storage:
  # Of each node. To change it later, see skerry manual kubernetes-operate#grow-the-volumes.
  size: 20Gi
  # A StorageClass; "" is the cluster's default. Local disks are good, NFS is not.
  class: ""

# Nodes are spread over zones where they can be ("prefer"), or not started elsewhere ("require").
zones: prefer

# What skerry.yaml says beside what the chart sets: skerry config example.
# Behind an Ingress, name the addresses of its controller, so that the registry knows its clients:
# settings: {trusted-proxies: [10.244.0.0/16]}
settings: {}

# Users, tokens, roles, upstreams and other objects that the registry syncs and prunes (see skerry manual gitops).
# objects: [{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: quay}, spec: {registry: quay.io}}]
# To prune further kinds, put objects-prune-kinds into settings.
objects: []

# Host names that clients use, for the certificate.
names: []

service:
  type: ClusterIP
  # A fixed address in the cluster's Service range, which a new installation gets again. "" lets the cluster choose.
  # Kubernetes cannot change the address of a Service. To get another one, delete the Service first.
  clusterIP: ""
  # A fixed port on each machine, for the types NodePort and LoadBalancer. "" lets the cluster choose.
  nodePort: ""
  # Local keeps the clients' addresses, for the audit log and the limits on failed logins. "" is Local for
  # LoadBalancer, and Cluster for NodePort: with Local, machines without a pod of the registry do not answer there.
  externalTrafficPolicy: ""
  annotations: {}

ingress:
  # The host name of clients; "" makes no Ingress.
  host: ""
  class: ""
  # A Secret of type kubernetes.io/tls; "" leaves the certificate to the controller.
  tlsSecret: ""
  # The registry speaks HTTPS, and images are large: each controller has its own word for it. Contour and
  # Traefik find theirs for HTTPS on the Service.
  annotations:
    haproxy-ingress.github.io/backend-protocol: h1-ssl
    haproxy.org/server-ssl: "true"
    ingress.cilium.io/tls-passthrough: enabled
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    projectcontour.io/response-timeout: infinity

# The egress rules of the registry's NetworkPolicy. The rule {} allows everything. Your own rules must include the API
# server. The chart adds the other nodes and DNS (see skerry manual kubernetes-install#restrict-egress).
egress: [{}]

# A DaemonSet that keeps the registry's address and CA current on each machine. It also keeps Skerry's image in use.
machines:
  enabled: false
  # containerd, k3s, rke2 or cri-o.
  runtime: containerd
  # Registries whose images the machines pull through Skerry, such as [docker.io, quay.io]. "*" is all. Not for cri-o.
  # "*" needs containerd 1.7. A hosts.toml that you have written is never replaced.
  mirrors: []
  # Never pull from these registries directly, even if Skerry denies an image or is down. Not with "*".
  # Skerry's own image must then be on the machines, or come from another registry. It also stops pushes to them.
  noFallback: false
  # An existing namespace that allows hostPath volumes and has the pullSecrets. "" is the namespace of the release.
  namespace: ""
  # For your own certificate: one of its host names, and a ConfigMap of the release's namespace with the key ca.crt.
  host: ""
  caConfigMap: ""
  nodeSelector: {}

# Of each node's container. The Config object overrides resources, nodeSelector, tolerations and affinity.
# With Argo CD, set resources to null if the Config has them. Otherwise each sync undoes them.
resources:
  requests: {cpu: 100m, memory: 128Mi}

nodeSelector: {}
tolerations: []
affinity: {}
# Kubelet evicts no pod of this class. Any other value also applies to the pods of machines. "" sets no class.
priorityClassName: system-cluster-critical
podAnnotations: {}
podLabels: {}
# Run all pods in FIPS 140-3 mode (see skerry manual security#turn-on-fips-140-3-mode).
fips: false
# More volumes for the registry's pods, such as a certificate or a backup directory.
extraVolumes: []
extraVolumeMounts: []
# More environment variables for the registry's pods, such as [{name: TMPDIR, value: /scratch}].
extraEnv: []

# OpenShift's roles for registries (system:image-puller and the like). A cluster needs them once.
# Helm leaves out those that exist already. With Argo CD, set false on OpenShift, and for a second registry.
roles: true
# The right to change workloads, so that they follow tags (annotation image.openshift.io/triggers).
# true gives it in all namespaces, and false in none. A list, such as [team, shop], gives it in these existing ones.
triggers: true
# OpenShift has its own roles and triggers, so it gets neither. MicroShift gets both.
# On both, the cluster chooses the user of the pods. auto recognizes them by their APIs.
# true renders for OpenShift, and false for plain Kubernetes. Keep auto on MicroShift.
openshift: auto
