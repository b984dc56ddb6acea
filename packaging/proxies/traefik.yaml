# Traefik in front of Skerry, in three ways: the static configuration. Keep the entry point that you need.
# traefik-routes.yaml has the rest. The manual explains both: skerry manual proxies
entryPoints:
  # TLS ends at Traefik.
  registry:
    address: ":443"
    transport: &patient
      respondingTimeouts:
        # The default is 60 s for a whole request, which cuts large layers off.
        readTimeout: 0s
  # TLS ends at Traefik, and begins anew.
  registry-encrypted:
    address: ":8443"
    transport: *patient
  # TLS ends at the registry.
  registry-untouched:
    address: ":9443"
providers:
  file:
    filename: /etc/traefik/traefik-routes.yaml
