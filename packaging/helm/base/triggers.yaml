# What Skerry needs besides access.yaml so that workloads follow tags (annotation
# image.openshift.io/triggers). Whoever may change a workload decides what runs: leave this file
# out where nobody uses the annotation, and on OpenShift, whose own controller does it.
# To limit it to some namespaces, see skerry manual kubernetes-install#limit-triggers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:triggers
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list, watch, patch]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [list, watch, patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:triggers
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:triggers
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
