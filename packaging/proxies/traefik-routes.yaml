# Traefik in front of Skerry, in three ways. Keep the router and the service that you need.
# The manual explains them: skerry manual proxies
tls:
  certificates:
    - certFile: /etc/ssl/registry.example.pem
      keyFile: /etc/ssl/registry.example.key

http:
  routers:
    # TLS ends at Traefik. The registry is on this machine: skerry serve --tls off --listen 127.0.0.1:5000
    registry:
      entryPoints: [registry]
      rule: Host(`registry.example`)
      service: plain
      tls: {}
    # TLS ends at Traefik, and begins anew.
    registry-encrypted:
      entryPoints: [registry-encrypted]
      rule: Host(`registry.example`)
      service: encrypted
      tls: {}
  services:
    plain:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:5000
    encrypted:
      loadBalancer:
        serversTransport: skerry
        servers:
          - url: https://node1.example:5000
  serversTransports:
    skerry:
      # trust/ca.crt in the registry's data directory
      rootCAs: [/etc/ssl/skerry/ca.crt]

tcp:
  routers:
    # TLS ends at the registry.
    registry-untouched:
      entryPoints: [registry-untouched]
      rule: HostSNI(`*`)
      service: untouched
      tls:
        passthrough: true
  services:
    untouched:
      loadBalancer:
        serversTransport: client-address
        servers:
          - address: node1.example:5000
  # Since Traefik 3.5.2. Before, proxyProtocol belongs to the loadBalancer above.
  serversTransports:
    client-address:
      proxyProtocol:
        version: 2
