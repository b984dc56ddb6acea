# require.sh CONDITION... fails unless all conditions hold, and then says what to do. It changes nothing.
# The steps of skerry manual openshift-migration call it, in the directory of your kustomization.
set -eu

get() { oc -n openshift-image-registry get "$@"; }

refuse() {
  echo "Stopped: $* See skerry manual openshift-migration." >&2
  exit 1
}

# read_selector sets selected to the registry that the Service asks for: old, skerry, both or none.
read_selector() {
  selector=$(get service/image-registry -o jsonpath='{.spec.selector}')
  case $selector in
  *app.kubernetes.io/name*pod-template-hash*) selected=none ;;
  *app.kubernetes.io/name*) selected=skerry ;;
  *pod-template-hash*) selected=old ;;
  *) selected=both ;;
  esac
}

# await_endpoints PATTERN waits until the Service has ready endpoints, and all their pods have matching names.
await_endpoints() {
  for _ in $(seq 30); do
    pods=$(get endpointslices -l kubernetes.io/service-name=image-registry \
      -o jsonpath='{.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}') || exit 1
    if echo "$pods" | grep -Eqx "($1 ?)+"; then return; fi
    sleep 1
  done
  return 1
}

# read_component sets component to yes if the kustomization has the component standby.
read_component() {
  objects=$(oc kustomize .)
  case $objects in
  *skerry.dev/standby:*) component=yes ;;
  *) component=no ;;
  esac
}

for condition; do
  case $condition in
  unmanaged)
    states=$(get configs.imageregistry.operator.openshift.io/cluster \
      -o jsonpath='{.spec.managementState} {.spec.storage.managementState}')
    [ "$states" = 'Unmanaged Unmanaged' ] || refuse "OpenShift's operator still manages the registry. Do step 1."
    suspended=$(get imagepruner/cluster -o jsonpath='{.spec.suspend}')
    [ "$suspended" = true ] || refuse "The pruner is not suspended. Do step 1."
    ;;
  restartable)
    empty=$(get configs.imageregistry.operator.openshift.io/cluster -o jsonpath='{.spec.storage.emptyDir}')
    mounted=$(get deployment/image-registry \
      -o jsonpath='{.spec.template.spec.volumes[?(@.name=="registry-storage")].emptyDir}')
    [ -z "$empty$mounted" ] || refuse "New pods would lose the images in the emptyDir. Skip this step."
    read_selector
    [ "$selected" = both ] || refuse "New pods would not get the Service, because step 3 is done. Abort first."
    ;;
  pinned)
    read_selector
    [ "$selected" != skerry ] || refuse "Skerry has the Service already. Go on with step 9, or return with step 3."
    [ "$selected" = old ] || refuse "The Service is not pinned to the old pods. Do step 3."
    ;;
  switched)
    read_selector
    [ "$selected" = skerry ] || refuse "Skerry does not have the Service yet. Do step 8."
    await_endpoints 'image-registry-[0-9]+' || refuse "The Service does not lead to Skerry's pods. Run skerry status."
    ;;
  not-switched)
    deployment=$(get deployment/image-registry --ignore-not-found -o name)
    [ -n "$deployment" ] || refuse "The old registry is deleted, so only Skerry has the images. Run skerry status."
    read_selector
    [ "$selected" != skerry ] || refuse "Skerry has the Service, and may have newer images. Return first."
    ;;
  old-deleted) # for a repeated step 9, so it is silent
    deployment=$(get deployment/image-registry --ignore-not-found -o name)
    [ -z "$deployment" ] || exit 1
    ;;
  standby)
    read_component
    [ $component = yes ] || refuse "Add packaging/openshift/standby to the components of kustomization.yaml."
    ;;
  no-standby)
    read_component
    [ $component = no ] || refuse "Remove packaging/openshift/standby from the components of kustomization.yaml."
    ;;
  *) refuse "There is no condition $condition." ;;
  esac
done
