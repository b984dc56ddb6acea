apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: image-registry
spec:
  template:
    spec:
      priorityClassName: system-cluster-critical
      securityContext: # which user and group, the namespace says
        runAsUser: null
        runAsGroup: null
        fsGroup: null
      topologySpreadConstraints: null # the default of the Config, which is OpenShift's own
      containers:
        - name: skerry
          env:
            # What images start with: a Service that there is. It stands before NAMESPACE, and cannot use that.
            - name: SKERRY_NAME
              value: "image-registry.openshift-image-registry.svc,image-registry.openshift-image-registry.svc.cluster.local"
            - {name: SKERRY_PEERS, value: "image-registry-0.skerry-nodes:5000,skerry-nodes:5000"}
            - {name: SKERRY_TLS, value: files}
            - {name: SKERRY_TLS_CERT, value: /etc/secrets/tls.crt}
            - {name: SKERRY_TLS_KEY, value: /etc/secrets/tls.key}
          volumeMounts:
            - {name: tls, mountPath: /etc/secrets, readOnly: true}
            # Whom the cluster trusts, its proxy's authority among them. It is read there beside the image's own.
            - {name: trusted-ca, mountPath: /etc/pki/tls/certs, readOnly: true}
            # With a workload identity, installer-cloud-credentials names the token in this directory.
            - {name: bound-sa-token, mountPath: /var/run/secrets/openshift/serviceaccount, readOnly: true}
      volumes:
        - name: bound-sa-token
          projected:
            sources:
              - serviceAccountToken: {audience: openshift, path: token}
        - name: tls
          secret: {secretName: image-registry-tls}
        - name: trusted-ca
          configMap: {name: trusted-ca, optional: true}
