# What OpenShift's operator creates for its registry. The test fills in the words in capitals.
apiVersion: imageregistry.operator.openshift.io/v1
kind: Config
metadata: {name: cluster}
spec: {managementState: Managed, replicas: REPLICAS, defaultRoute: true, disableRedirect: true, storage: SPEC_STORAGE}
---
apiVersion: imageregistry.operator.openshift.io/v1
kind: ImagePruner
metadata: {name: cluster}
spec: {suspend: false}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: registry, namespace: openshift-image-registry}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: registry-registry-role}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: registry-editor}
subjects: [{kind: ServiceAccount, name: registry, namespace: openshift-image-registry}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: serviceca, namespace: openshift-image-registry}
data: {service-ca.crt: certificate}
---
apiVersion: v1
kind: Secret
metadata: {name: image-registry-private-configuration-user, namespace: openshift-image-registry}
stringData: {REGISTRY_STORAGE_S3_ACCESSKEY: access, REGISTRY_STORAGE_S3_SECRETKEY: secret}
---
apiVersion: v1
kind: Service
metadata: {name: image-registry, namespace: openshift-image-registry, labels: {docker-registry: default}}
spec:
  selector: {docker-registry: default}
  ports: [{name: 5000-tcp, port: 5000, targetPort: 5000}]
---
apiVersion: route.openshift.io/v1
kind: Route
metadata: {name: default-route, namespace: openshift-image-registry, annotations: {imageregistry.openshift.io: "true"}}
spec: {host: registry.apps.test, to: {kind: Service, name: image-registry}, tls: {termination: reencrypt}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: image-registry, namespace: openshift-image-registry}
spec: {minAvailable: 1, selector: {matchLabels: {docker-registry: default}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: image-registry, namespace: openshift-image-registry}
spec:
  replicas: REPLICAS
  strategy: {type: Recreate}
  selector: {matchLabels: {docker-registry: default}}
  template:
    metadata: {labels: {docker-registry: default}}
    spec:
      serviceAccountName: registry
      affinity: AFFINITY
      containers: [{name: registry, image: none, env: VARIABLES}]
