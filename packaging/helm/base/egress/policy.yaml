# The chart uses these rules, too. OpenShift's DNS pods listen on port 5353.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: skerry
spec:
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: skerry}
      ports:
        - {port: 5000, protocol: TCP}
    - to:
        - namespaceSelector: {}
      ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP}
        - {port: 5353, protocol: TCP}
