# The fence pauses the pushes to the integrated registry. Apply it by itself, just before the last load.
#
# The webhook's Service does not exist, so the API server rejects each matching request. The registry's own read-only
# mode needs a restart, which empties an emptyDir. Older API servers of OpenShift ignore admission policies.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: migration.skerry.dev}
webhooks:
  - name: pushes-are-paused.migration.skerry.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail
    timeoutSeconds: 1
    clientConfig: {service: {namespace: openshift-image-registry, name: pushes-are-paused}}
    rules:
      - {apiGroups: [image.openshift.io], apiVersions: [v1], resources: [imagestreammappings], operations: [CREATE]}
    matchConditions: # both registries use one ServiceAccount, but Skerry's pods have no hash in their names
      - name: integrated-registry
        expression: >-
          request.userInfo.username == 'system:serviceaccount:openshift-image-registry:registry' &&
          request.userInfo.?extra[?'authentication.kubernetes.io/pod-name'].orValue([]).exists(p, p.matches('^image-registry-.+-'))
