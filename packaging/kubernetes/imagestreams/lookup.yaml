# With this webhook, "image: app:v1" in a pod means the tag v1 of the image stream app in the namespace of the pod, if
# the image stream has spec.lookupPolicy.local (oc set image-lookup app). The API server sends the reviews through its
# own aggregated API, so the registry knows that the API server asks. If the registry does not respond, pods keep their
# images.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: skerry-podimages
  labels: {app.kubernetes.io/name: skerry}
webhooks:
  - name: podimages.skerry.dev
    clientConfig:
      service:
        namespace: default
        name: kubernetes
        path: /apis/image.openshift.io/v1/podimagereviews
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    timeoutSeconds: 3
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded # other webhooks can add containers
    # The cluster and the registry must start without the registry.
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, skerry]}
    # The template of a controller has been reviewed already. So most pods start without a request to the registry.
    matchConditions:
      - name: without-controller
        expression: >-
          request.subResource == "ephemeralcontainers" || !has(object.metadata.ownerReferences) ||
          !object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller)
    rules:
      - operations: [CREATE, UPDATE]
        apiGroups: [""]
        apiVersions: [v1]
        resources: [pods, pods/ephemeralcontainers, podtemplates, replicationcontrollers]
        scope: Namespaced
      - operations: [CREATE, UPDATE]
        apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments, statefulsets, daemonsets, replicasets]
        scope: Namespaced
      - operations: [CREATE, UPDATE]
        apiGroups: [batch]
        apiVersions: [v1]
        resources: [jobs, cronjobs]
        scope: Namespaced
