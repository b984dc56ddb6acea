apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: skerry-machines
  namespace: kube-system
  labels: {app.kubernetes.io/name: skerry-machines}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: skerry-machines}
  updateStrategy:
    rollingUpdate: {maxUnavailable: 25%} # the files outlast a pod
  template:
    metadata:
      labels: {app.kubernetes.io/name: skerry-machines}
    spec:
      serviceAccountName: skerry-machines
      enableServiceLinks: false
      # The pod outlasts drains and disk pressure, so kubelet never finds Skerry's image unused.
      priorityClassName: system-node-critical
      tolerations: [{operator: Exists}]
      nodeSelector: {kubernetes.io/os: linux}
      securityContext:
        runAsUser: 0 # the owner of the files
        runAsGroup: 0
        seLinuxOptions: {type: spc_t} # the usual type of containers cannot write to /etc
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: sync
          image: skerry.dev/skerry:latest
          imagePullPolicy: Never # see ../pull
          args:
            - node-sync
            - --namespace=skerry
            - --machine=$(MACHINE)
            - --root=/host
            - --listen=:8080
            - --ca-config-map=image-registry-ca
          env:
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            # If this DaemonSet is deleted, its pods remove their mirrors.
            - {name: DAEMONSET_NAME, value: skerry-machines}
            - {name: DAEMONSET_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          readinessProbe:
            httpGet: {path: /readyz, port: 8080}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            requests: {cpu: 5m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: hosts, mountPath: /host/etc/hosts}
            - {name: runtime, mountPath: /host/etc/containerd, readOnly: true}
            - {name: certs, mountPath: /host/etc/containerd/certs.d}
            - {name: records, mountPath: /host/var/lib/skerry-node-config}
      volumes:
        - {name: hosts, hostPath: {path: /etc/hosts, type: File}}
        - {name: runtime, hostPath: {path: /etc/containerd, type: DirectoryOrCreate}}
        - {name: certs, hostPath: {path: /etc/containerd/certs.d, type: DirectoryOrCreate}}
        # Each registry has its own record of the files that it has written.
        - {name: records, hostPath: {path: /var/lib/skerry-machines/skerry, type: DirectoryOrCreate}}
