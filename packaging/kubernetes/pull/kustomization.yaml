# Lets machines pull Skerry's image. Use it only together with an image in your own registry:
#
#   images: [{name: skerry.dev/skerry, newName: REGISTRY/skerry, newTag: "1"}]
#   components: [.../packaging/kubernetes/pull]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet|DaemonSet, labelSelector: "app.kubernetes.io/name in (skerry, skerry-machines)"}
    patch: |-
      - {op: replace, path: /spec/template/spec/containers/0/imagePullPolicy, value: IfNotPresent}
