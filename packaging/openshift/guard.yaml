# In any state but Unmanaged, OpenShift's registry operator replaces or deletes Skerry's objects, and can empty the
# bucket. This policy rejects these states, and a second registry behind Skerry's Service.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openshift.skerry.dev
  labels: {app.kubernetes.io/name: skerry}
spec:
  failurePolicy: Ignore
  matchConstraints: # with all defaults, because server-side apply compares it as one value
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [imageregistry.operator.openshift.io]
        apiVersions: [v1]
        resources: [configs]
        operations: [UPDATE, DELETE]
        scope: Cluster
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments]
        resourceNames: [image-registry]
        operations: [CREATE]
        scope: Namespaced
  variables:
    # Skerry writes this condition while OpenShift's operator runs, and removes it when the operator is stopped.
    - name: sharedConfig
      expression: >-
        request.resource.resource == 'configs' &&
        oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'SkerryDegraded')
    - name: state
      expression: "request.operation == 'DELETE' ? 'deleted' : string(object.spec.?managementState.orValue(''))"
    - name: unchanged
      expression: variables.state == oldObject.spec.?managementState.orValue('')
  validations:
    - expression: "!variables.sharedConfig || variables.state == 'Unmanaged' || variables.unchanged"
      message: >-
        Skerry is the registry, so the Config must exist and remain Unmanaged. To uninstall Skerry, see
        skerry manual openshift#return-to-the-integrated-registry
    - expression: request.resource.resource != 'deployments' || request.namespace != 'openshift-image-registry'
      message: Skerry is the registry. Set the Config's managementState to Unmanaged. See skerry manual openshift
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openshift.skerry.dev
  labels: {app.kubernetes.io/name: skerry}
spec:
  policyName: openshift.skerry.dev
  validationActions: [Deny]
---
# The status warns if OpenShift's own registry exists, or if the pruner's CronJob is missing.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: skerry:guard
  namespace: openshift-image-registry
rules:
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [image-registry]
    verbs: [get]
  - apiGroups: [batch]
    resources: [cronjobs]
    resourceNames: [image-pruner]
    verbs: [get]
  - apiGroups: [discovery.k8s.io] # where the Service leads during a migration
    resources: [endpointslices]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: skerry:guard
  namespace: openshift-image-registry
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: skerry:guard
subjects:
  - {kind: ServiceAccount, name: registry, namespace: openshift-image-registry}
---
# The status reports the fence of a migration, also one that was left behind.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: skerry:guard
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [migration.skerry.dev]
    verbs: [get]
  - apiGroups: [image.openshift.io] # skerry kube check asks the integrated registry for the images that Skerry lacks
    resources: [imagestreams/layers]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: skerry:guard
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: skerry:guard
subjects:
  - {kind: ServiceAccount, name: registry, namespace: openshift-image-registry}
