# All that can be set: skerry config example. What the StatefulSet sets for itself beats it. After a
# change: kubectl rollout restart statefulset/skerry -n skerry
apiVersion: v1
kind: ConfigMap
metadata:
  name: skerry
  namespace: skerry
  labels: {app.kubernetes.io/name: skerry}
data:
  skerry.yaml: |
    log-format: json
---
# What lets nodes into the cluster. The first pod fills it, and no later apply empties it.
apiVersion: v1
kind: Secret
metadata:
  name: skerry-cluster
  namespace: skerry
  labels: {app.kubernetes.io/name: skerry}
