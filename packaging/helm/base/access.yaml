# What Skerry may in a cluster, but for what operator.yaml adds: ask whom a token names, and what somebody may; which images
# are in use, so that they are not pruned; in which zone its machine stands; and look after its own
# pods. Below that, what pods need to pull without secrets.
apiVersion: v1
kind: Namespace
metadata:
  name: skerry
  # Deleting the namespace deletes the volume claims, so Argo CD and Flux must keep it.
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: skerry
  namespace: skerry
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:auth-delegator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# Everything that names images. Of these objects it keeps nothing else. Without any one of
# these rights nothing is pruned; what a cluster does not have does no harm here.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:usage
rules:
  - apiGroups: [""]
    resources: [pods, podtemplates, replicationcontrollers]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [controllerrevisions, daemonsets, deployments, replicasets, statefulsets]
    verbs: [list, watch]
  - apiGroups: [batch]
    resources: [cronjobs, jobs]
    verbs: [list, watch]
  - apiGroups: [apps.openshift.io]
    resources: [deploymentconfigs]
    verbs: [list, watch]
  - apiGroups: [build.openshift.io]
    resources: [buildconfigs, builds]
    verbs: [list, watch]
  - apiGroups: [image.openshift.io]
    resources: [imagestreams]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:usage
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:usage
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# What skerry ready reads besides the workloads: the platforms of the machines, and how OpenShift pulls and updates.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:ready
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  - apiGroups: [config.openshift.io]
    resources: [clusterversions, images, proxies]
    verbs: [get]
  - apiGroups: [config.openshift.io]
    resources: [clusterimagepolicies, imagedigestmirrorsets, imagetagmirrorsets]
    verbs: [list]
  - apiGroups: [operator.openshift.io]
    resources: [imagecontentsourcepolicies]
    verbs: [list]
  - apiGroups: [operators.coreos.com]
    resources: [catalogsources, subscriptions]
    verbs: [list]
  - apiGroups: [olm.operatorframework.io]
    resources: [clustercatalogs, clusterextensions]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:ready
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:ready
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:zone
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:zone
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:zone
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:zone
  namespace: skerry
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:zone
  namespace: skerry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:zone
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# Whether a pod that ends is to come back, and what lets nodes in, which the first of them makes up.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:nodes
  namespace: skerry
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [skerry]
    verbs: [get]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [skerry-cluster]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [events] # why a pod cannot leave
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [configmaps] # on OpenShift, a counter shows whether the cluster was restored from a backup
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:nodes
  namespace: skerry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:nodes
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# ImageStreams that follow the repositories, and the other way round, where the cluster has such.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:imagestreams
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams]
    verbs: [get, list, watch, create]
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/secrets] # what opens the registries that images are imported from
    verbs: [get]
  - apiGroups: [image.openshift.io]
    resources: [images, imagestreammappings]
    verbs: [create]
  - apiGroups: [image.openshift.io]
    resources: [images] # whether a repeated push must create its Image again
    verbs: [get]
  - apiGroups: [image.openshift.io]
    resources: [imagestreamtags]
    verbs: [delete]
  - apiGroups: [config.openshift.io]
    resources: [imagedigestmirrorsets, imagetagmirrorsets] # where other registries' images are, too
    verbs: [list]
  - apiGroups: [operator.openshift.io]
    resources: [imagecontentsourcepolicies]
    verbs: [list]
  - apiGroups: [""]
    resources: [namespaces] # their UIDs tell a project from an earlier one of the same name
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events] # why a tag does not follow its stream
    verbs: [create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterrolebindings]
    resourceNames: ["skerry:imagestreams"] # it becomes the owner of the APIService in ./imagestreams
    verbs: [get]
  - apiGroups: [""]
    resources: [limitranges] # so that a push is refused here if the image stream would refuse it
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:imagestreams
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:imagestreams
subjects:
  - kind: ServiceAccount
    name: skerry
    namespace: skerry
---
# Kubelet may ask for tokens with which pods pull images, and which the API server itself does
# not take: see credential-provider.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:pull-tokens
rules:
  - apiGroups: [""]
    resources: [skerry]
    verbs: [request-serviceaccounts-token-audience]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:pull-tokens
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:pull-tokens
subjects:
  - kind: Group
    name: system:nodes
    apiGroup: rbac.authorization.k8s.io
