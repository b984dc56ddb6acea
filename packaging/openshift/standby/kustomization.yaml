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
  # In standby, Skerry writes no condition into the Config. But Removed would delete the old registry with its emptyDir,
  # and Managed would remove the pin. require.sh and the status look for the annotation.
  - target: {kind: ValidatingAdmissionPolicy, name: openshift.skerry.dev}
    patch: |-
      - {op: add, path: /metadata/annotations, value: {skerry.dev/standby: "true"}}
      - {op: test, path: /spec/variables/0/name, value: sharedConfig}
      - {op: replace, path: /spec/variables/0/expression, value: "request.resource.resource == 'configs'"}
      - op: replace
        path: /spec/validations/0/message
        value: >-
          During the migration to Skerry, the Config must exist and remain Unmanaged. To end the migration, see
          skerry manual openshift-migration#abort
