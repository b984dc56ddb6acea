# OpenShift's roles for registries, for clusters that do not have them. Bind them in a
# namespace: it holds the repositories whose names start with it.
#
#   kubectl create rolebinding pull --clusterrole system:image-puller --serviceaccount team:default -n team
#
# They name kinds that a plain cluster has not; roles may.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:image-puller
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/layers]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:image-pusher
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/layers]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: registry-viewer
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/layers]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: registry-editor
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/layers]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: registry-admin
rules:
  - apiGroups: [image.openshift.io]
    resources: [imagestreams/layers]
    verbs: [get, update, delete]
---
# For the whole cluster (clusterrolebinding): deletes images, and lists all repositories.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:image-pruner
rules:
  - apiGroups: [image.openshift.io]
    resources: [images]
    verbs: [delete]
  - apiGroups: [image.openshift.io]
    resources: [imagestreams]
    verbs: [list]
