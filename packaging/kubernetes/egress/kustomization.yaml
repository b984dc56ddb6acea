# Lets the registry's pods reach only each other and the cluster's DNS. You must add a rule for the API server.
# See skerry manual kubernetes-install#restrict-egress.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: NetworkPolicy, labelSelector: app.kubernetes.io/name=skerry}
    path: policy.yaml
