# Traefik of K3s ends requests after 60 s, which cuts large layers off. These values remove that limit.
# A cluster has only one HelmChartConfig for Traefik, so do not apply this file over yours:
#     kubectl create -f traefik-k3s.yaml
# If the answer is "already exists", merge the lines of valuesContent into the values of that object.
# The manual explains it: skerry manual proxies
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata:
  name: traefik
  namespace: kube-system
spec:
  valuesContent: |
    ports:
      websecure:
        transport:
          respondingTimeouts:
            readTimeout: 0s
