# For the migration from the integrated registry: see skerry manual openshift-migration.
#
#   resources: [.../packaging/openshift]
#   components: [.../packaging/openshift/standby]
#
# The component leaves out the objects that the integrated registry still uses. Its own versions also cover Skerry's
# pods. "$patch: delete" would not work, because kustomize must still rename the references to the ServiceAccount.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: "Service|ServiceAccount|PodDisruptionBudget|NetworkPolicy", name: "registry|image-registry.*"}
    patch: |-
      kind: any
      metadata: {name: any, annotations: {config.kubernetes.io/local-config: "true"}}
