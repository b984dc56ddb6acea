apiVersion: v1
kind: ServiceAccount
metadata:
  name: skerry-machines
  namespace: kube-system
---
# The registry's address and CA certificates.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:machines
  namespace: skerry
rules:
  - apiGroups: [""]
    resources: [services]
    resourceNames: [skerry]
    verbs: [get, watch]
  - apiGroups: [""]
    resources: [namespaces] # a Role covers only its own
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [image-registry-ca, image-registry-certificates]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:machines
  namespace: skerry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:machines
subjects:
  - {kind: ServiceAccount, name: skerry-machines, namespace: kube-system}
---
# The pods tell the deletion of their DaemonSet from a restart.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:machines-removal
  namespace: kube-system
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [skerry-machines]
    verbs: [get, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:machines-removal
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:machines-removal
subjects:
  - {kind: ServiceAccount, name: skerry-machines, namespace: kube-system}
---
# The machine's container runtime, and its version.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:machines
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:machines
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:machines
subjects:
  - {kind: ServiceAccount, name: skerry-machines, namespace: kube-system}
---
# The pods connect to the API server and the registry, even if the namespace denies other traffic.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: skerry-machines
  namespace: kube-system
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: skerry-machines}
  policyTypes: [Egress]
  egress: [{}]
