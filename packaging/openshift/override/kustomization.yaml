# For a cluster in which an override of the ClusterVersion stops OpenShift's registry operator:
#
#   resources: [.../packaging/openshift]
#   components: [.../packaging/openshift/override]
#
# Do not use it while that operator runs, because the operator has a CronJob of the same name.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - pruner.yaml
