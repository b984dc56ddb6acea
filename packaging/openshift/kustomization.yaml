# Skerry in the place of OpenShift's own registry:
#
#   kubectl apply -k packaging/openshift
#
# First set the Config to Unmanaged: see skerry manual openshift. If an override stops OpenShift's registry operator,
# add the component ./override.
#
# A kustomization over this one must not have a top-level namespace field, because two Roles of trust.yaml belong in
# other namespaces. The Roles share one name, so kustomize fails with "ID conflict" instead of moving them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - registry
  - trust.yaml
  - guard.yaml
patches:
  # trust.yaml is for a Skerry beside the cluster; here it is for the pods, and for nobody else.
  - target: {kind: RoleBinding, name: "skerry:trust"}
    patch: |-
      - op: replace
        path: /subjects
        value: [{kind: ServiceAccount, name: registry, namespace: openshift-image-registry}]
