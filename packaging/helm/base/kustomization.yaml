# Skerry in a plain Kubernetes cluster (1.30 or newer):
#
#   kubectl apply -k packaging/kubernetes
#
# One node; kubectl scale makes it more, and ./three starts with three. ../openshift makes of it what
# takes the place of OpenShift's own registry, and ../helm a chart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - access.yaml
  - operator.yaml
  - triggers.yaml
  - roles.yaml
  - settings.yaml
  - services.yaml
  - statefulset.yaml
  - guards.yaml
  # From github.com/openshift/api, imageregistry/v1/zz_generated.crd-manifests, as they are there.
  - crds/configs.yaml
  - crds/imagepruners.yaml
