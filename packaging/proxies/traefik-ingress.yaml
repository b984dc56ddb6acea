# Traefik as the Ingress controller, as K3s brings it, in front of a registry in the namespace skerry.
# The manual explains it: skerry manual proxies
apiVersion: traefik.io/v1alpha1
kind: ServersTransport
metadata:
  name: skerry
  namespace: skerry
spec:
  serverName: skerry.skerry.svc
  rootCAs: # since Traefik 3.4
    - configMap: image-registry-ca
