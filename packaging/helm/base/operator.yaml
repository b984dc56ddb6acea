# What Skerry needs besides access.yaml so that the cluster's own objects configure it, and carry its
# status. Without it they are left alone.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:operator
rules:
  - apiGroups: [imageregistry.operator.openshift.io]
    resources: [configs]
    verbs: [get, watch, create, update, patch]
  - apiGroups: [imageregistry.operator.openshift.io]
    resources: [imagepruners]
    verbs: [get, create]
  - apiGroups: [imageregistry.operator.openshift.io]
    resources: [configs/status, imagepruners/status]
    verbs: [update]
  # In OpenShift, or where its kinds are.
  - apiGroups: [config.openshift.io]
    resources: [images, clusteroperators]
    verbs: [get, create]
  - apiGroups: [config.openshift.io]
    resources: [images/status, clusteroperators/status]
    verbs: [update]
  - apiGroups: [config.openshift.io]
    resources: [apiservers, clusterversions, proxies]
    verbs: [get]
  # Whether OpenShift's own operator looks after these objects.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [cluster-image-registry-operator]
    verbs: [get]
  # By which labels pods can be spread.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  # Events about the registry. Those about the Config are in the namespace default.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:operator
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# In the registry's own namespace: its pods, what leads to them, and what the Config refers to.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:operator
  namespace: skerry
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [skerry]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims] # whether a new StatefulSet finds the volumes of more nodes
    verbs: [get]
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create, patch]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [list, create, patch, delete]
  - apiGroups: [route.openshift.io]
    resources: [routes/custom-host] # a host name, or a certificate, of one's own
    verbs: [create, update]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list, create, patch, delete]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, tlsroutes, backendtlspolicies]
    verbs: [list, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:operator
  namespace: skerry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:operator
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
