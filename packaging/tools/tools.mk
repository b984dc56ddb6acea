# Other people's programs. Each target installs those that it needs.

# "$(call with,CRANE OC) COMMAND" installs tools once into ~/.cache/skerry-tools, and puts them on PATH in this order.
with = dirs= && $(foreach tool,$1,dirs=$$dirs$($(tool)): &&) export PATH="$$dirs$$PATH" &&

# A tool is a command that prints its directory. Its version is pinned here, in a go.mod or in a package-lock.json.
DEV          = $$(packaging/tools/install packaging/tools)
LINTER       = $$(packaging/tools/install packaging/tools/linter)
PROMTOOL     = $$(packaging/tools/unpack prometheus)
TRAEFIK      = $$(packaging/tools/conda traefik=3.7.1)
DEX          = $$(packaging/tools/install test/identities/dex)

# Clients. Helm 4 applies on the server's side. Debian builds skopeo and podman without sigstore.
CRANE        = $$(packaging/tools/conda crane=0.21.6 cosign=3.0.4 kubernetes-helm=3.19.0)
HELM4        = $$(packaging/tools/conda kubernetes-helm=4.2.0)
SIGSTORE     = $$(packaging/tools/conda skopeo=1.22.0)
OC           = $$(packaging/tools/conda openshift-cli=4.20.2)
MORE_CLIENTS = $$(packaging/tools/conda docker-buildx=0.34.1 docker-compose=5.5.1 flux=2.8.8 trivy=0.70.0)
DOTNET       = $$(packaging/tools/conda dotnet-sdk=10.0.401)/../lib/dotnet
TALOS        = $$(packaging/tools/conda talosctl=1.12.6)
KO           = $$(packaging/tools/conda ko=0.18.1)
OLLAMA       = $$(packaging/tools/conda 'ollama=0.24.0=cpu*')
REGCTL       = $$(packaging/tools/install packaging/tools/clients)
CRICTL       = $$(packaging/tools/install test/clients/crictl)
VERIFIER     = $$(packaging/tools/install test/clients/verifier)

# Docker, containerd and podman of Debian's next release. They are not pinned, so that the tests meet new versions.
RUNTIMES     = $$(packaging/tools/runtimes forky)

# Upstream registries.
DISTRIBUTION        = $$(packaging/tools/install test/bench/distribution)
DEBIAN_DISTRIBUTION = $$(packaging/tools/debian-registry)

# An editor's language server, and a generator of API clients.
SCHEMA_TOOLS = $$(packaging/tools/npm test/clients/schematools)

# Object stores.
GO_STORES    = $$(packaging/tools/install test/storage/servers)
AZURITE      = $$(packaging/tools/npm test/storage/azurite)
CONDA_STORES = $$(packaging/tools/conda seaweedfs=4.18 garage=2.2.0)

# A Kubernetes control plane, and our stand-ins for OpenShift's servers.
PLANE        = $$(packaging/tools/conda kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)
COREDNS      = $$(packaging/tools/conda coredns=1.8.4)
STANDINS     = $$(packaging/tools/install test/kube/servers)

# "$(APT) COMMAND=PACKAGE /FILE=PACKAGE" installs the Debian package of each command or file that is missing.
APT = packaging/tools/packages

C_COMPILER = gcc=gcc /usr/include/stdlib.h=libc6-dev
EXT4       = /usr/sbin/mkfs.ext4=e2fsprogs
FUSE       = fusermount3=fuse3
NETNS      = ip=iproute2 iptables=iptables $(EXT4)
CLIENTS    = skopeo=skopeo podman=podman buildah=buildah ctr=containerd zstd=zstd
# Debian 13 has the client in a package of its own, docker-cli.
DOCKER     = /usr/sbin/dockerd=docker.io 'docker=^docker(-cli|\.io)$$'
TOUR       = /usr/sbin/slapd=slapd age-keygen=age curl=curl
# These write a Java database for Trivy, and bring a package to scan.
SCANS      = composer=composer sqlite3=sqlite3 /usr/share/doc/python3-yaml=python3-yaml
# These let a Kubernetes cluster run pods.
PODS       = ctr=containerd runc=runc /usr/lib/cni/bridge=containernetworking-plugins ip=iproute2 iptables=iptables \
             curl=curl openssl=openssl skopeo=skopeo $(C_COMPILER)
# These boot a machine over the network.
RACK       = qemu-system-x86_64=qemu-system-x86 /usr/lib/ipxe/qemu=ipxe-qemu /usr/sbin/dnsmasq=dnsmasq-base ip=iproute2 \
             /usr/share/doc/kea-common=kea-common
