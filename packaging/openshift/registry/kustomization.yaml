# The registry itself, under the names that the cluster knows its own by.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: openshift-image-registry
resources:
  - ../../kubernetes
labels:
  - pairs: {docker-registry: default}
    includeSelectors: true
patches:
  # What OpenShift has.
  - target: {kind: Namespace}
    patch: |-
      $patch: delete
      apiVersion: v1
      kind: Namespace
      metadata: {name: skerry}
  - target: {kind: CustomResourceDefinition}
    patch: |-
      $patch: delete
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: any}
  - target: {kind: ClusterRole, name: "(system:image|registry)-.*|skerry:triggers"}
    patch: |-
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: {name: any}
  - target: {kind: ClusterRoleBinding, name: "skerry:triggers"}
    patch: |-
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata: {name: any}
  # Names that others refer to.
  - target: {kind: ServiceAccount, name: skerry}
    options: {allowNameChange: true}
    patch: |-
      - {op: replace, path: /metadata/name, value: registry}
      # People sign in to the console with OpenShift, at the host of the route that spec.defaultRoute makes.
      - op: add
        path: /metadata/annotations
        value:
          serviceaccounts.openshift.io/oauth-redirecturi.console: /console/signin/openshift
          serviceaccounts.openshift.io/oauth-redirectreference.console: >-
            {"kind": "OAuthRedirectReference", "apiVersion": "v1",
            "reference": {"kind": "Route", "name": "default-route"}}
  - target: {kind: PodDisruptionBudget, name: skerry}
    options: {allowNameChange: true}
    patch: |-
      - {op: replace, path: /metadata/name, value: image-registry}
  - target: {kind: NetworkPolicy, name: skerry}
    options: {allowNameChange: true}
    patch: |-
      - {op: replace, path: /metadata/name, value: image-registry-networkpolicy}
  - target: {kind: Service, name: skerry$}
    options: {allowNameChange: true}
    patch: |-
      - {op: replace, path: /metadata/name, value: image-registry}
      - {op: replace, path: /spec/ports/0/name, value: 5000-tcp}
      # The port of the integrated registry has no name, and a migration can give the Service back to it.
      - {op: replace, path: /spec/ports/0/targetPort, value: 5000}
      - op: add
        path: /metadata/annotations
        value: {service.alpha.openshift.io/serving-cert-secret-name: image-registry-tls}
  - target: {kind: Role, name: "skerry:(nodes|operator)"}
    patch: |-
      - {op: replace, path: /rules/0/resourceNames/0, value: image-registry}
  - target: {kind: StatefulSet}
    path: statefulset.yaml
    options: {allowNameChange: true}
