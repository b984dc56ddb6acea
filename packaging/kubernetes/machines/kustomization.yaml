# Keeps the registry's address and CA current on each machine of the cluster:
#
#   kubectl apply -k packaging/kubernetes/machines
#
# The pods run in kube-system, because the registry's namespace allows no hostPath volumes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - access.yaml
  - daemonset.yaml
