# This CronJob replaces the one that OpenShift's stopped operator no longer updates. It prunes only Images and the
# history of image streams. OpenShift provides its service account and permissions.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: image-pruner
  namespace: openshift-image-registry
  labels: {app.kubernetes.io/part-of: skerry} # Skerry changes only a CronJob with this label
spec:
  # Skerry copies this field from the ImagePruner. No job may start before that, because a migration suspends pruning.
  suspend: true
  schedule: "0 0 * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 5
      template:
        metadata:
          labels: {app: image-pruner}
        spec:
          serviceAccountName: pruner
          restartPolicy: Never
          priorityClassName: system-cluster-critical
          securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: image-pruner
              image: image-registry.openshift-image-registry.svc:5000/openshift/cli:latest
              command: [oc]
              args: # Skerry raises the two numbers to those of the ImagePruner
                - adm
                - prune
                - images
                - --confirm
                - --prune-registry=false
                - --keep-tag-revisions=3
                - --keep-younger-than=60m
                - --ignore-invalid-refs
              resources: {requests: {cpu: 100m, memory: 256Mi}}
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:pruner
  namespace: openshift-image-registry
rules:
  - apiGroups: [batch]
    resources: [cronjobs]
    resourceNames: [image-pruner]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:pruner
  namespace: openshift-image-registry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:pruner
subjects:
  - {kind: ServiceAccount, name: registry, namespace: openshift-image-registry}
---
# From OpenShift 4.22 on, the namespace denies all traffic that no policy allows. OpenShift's operator keeps a policy
# of this name, but it is stopped. The API server runs in the network of the machines, which no selector can name.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: image-pruner-networkpolicy
  namespace: openshift-image-registry
spec:
  podSelector:
    matchLabels: {app: image-pruner}
  policyTypes: [Egress]
  egress: [{}]
