# abort.sh removes a Skerry in standby, and gives the integrated registry back to OpenShift's operator.
# Run it in the directory of your kustomization. It keeps Skerry's volumes, and you can run it again.
set -eu

config=configs.imageregistry.operator.openshift.io/cluster
require() { sh "$(dirname "$0")/require.sh" "$@"; }
in_registry() { oc -n openshift-image-registry "$@"; }

require not-switched
installed=$(in_registry get --ignore-not-found -o name \
  statefulset/image-registry validatingadmissionpolicybinding/openshift.skerry.dev)
if [ -n "$installed" ]; then
  require standby # otherwise the Service and the ServiceAccount would go, too
  oc delete --ignore-not-found -k .
fi

oc delete --ignore-not-found validatingwebhookconfiguration/migration.skerry.dev
in_registry delete --ignore-not-found route/skerry
in_registry delete pods -l app.kubernetes.io/name=skerry
in_registry set selector service/image-registry docker-registry=default
replicas=$(in_registry patch deployment/image-registry -p '{"spec": {"paused": false}}' -o jsonpath='{.spec.replicas}')

# The API server enforces the deleted admission policy for another moment.
managed="spec: {managementState: Managed, replicas: ${replicas:?}}"
for _ in $(seq 30); do
  if oc patch $config --type merge -p "$managed" --dry-run=server >/dev/null 2>&1; then break; fi
  sleep 1
done

oc patch $config --subresource status --type merge -p '{"status": {"conditions": null}}'
oc patch $config --type merge -p "$managed"
oc patch imagepruner cluster --type merge -p '{"spec": {"suspend": false}}'
