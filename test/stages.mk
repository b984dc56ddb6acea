# The stages of the tests. Each stage also runs alone. Add a new one to a row of the table in the Makefile.

SOURCES = ./appliance ./blobstore ./kube ./meta ./raft ./tls ./test

# files_with lists the test files that match a pattern. tests_in and packages_of turn files into arguments of go test.
files_with  = $$(grep -rlE --include='*_test.go' $1 $(SOURCES))
tests_in    = ^($$(grep -ho '^func Test\w*' $1 </dev/null | cut -d ' ' -f 2 | paste -sd '|'))\$$
packages_of = $$(dirname $1 | sort -u)

# The tests that make test leaves to make all-rounds.
LONG_NAMES = $$(grep ^Test test/rounds/long.txt | paste -sd '|')
LONG       = ^($(LONG_NAMES))\$$

##@ Stages of make test

# These tests must not read /etc/skerry/skerry.yaml, which belongs to a registry of this machine.
unit sites crash conformance all-rounds: export SKERRY_CONFIG = /dev/null

# Packages start in this order. Their tests take long, so at the end they would leave a core idle. Those that wait and
# those that compute take turns.
SLOW_PACKAGES = ./test/node ./appliance/cli ./appliance/storage/replicate ./raft ./meta ./kube ./appliance/airgap/archive \
                ./kube/imagestream ./appliance/airgap/bundle ./kube/usage ./blobstore/object ./tls ./test/promises \
                ./test/routes ./test/tally ./test

unit: build ## the tests without a tag: units, commands, old data, ladder and tidy
	@$(IN_MEMORY) $(TEST) -shuffle=on -p 4 -parallel 4 -timeout 15m -skip "$(LONG)" $(SLOW_PACKAGES) ./...

sites: build ## a centre and its sites: rollouts, crashes, withdrawals, restores and logins
	@$(HEAP) $(TAGGED),sites -timeout 10m -parallel 4 -skip "$(LONG)" ./test/sites

crash: build ## kill it at the worst instants and look at what is left
	@$(HEAP) $(TAGGED),crash -timeout 15m -skip "$(LONG)" ./test/crash

conformance: build ## the OCI distribution specification, section by section, against bin/skerry
	@$(HEAP) $(TAGGED),conformance -timeout 15m ./test/conformance

##@ Stages of the base and the shares

# The linter caches findings with their absolute paths, and looks there for nolint comments. So all checkouts can share
# a cache only if they have the same path. A link gives them that path, one checkout at a time.
LINT_DIR = "$${XDG_CACHE_HOME:-$$HOME/.cache}"/golangci-lint/skerry
LINT     = $(GO_ENV) GOLANGCI_LINT_CACHE=$(LINT_DIR)/cache nice golangci-lint run --allow-parallel-runners --timeout 20m

lint: ## vet, gofumpt and the linters of .golangci.yml; no fixes, only findings
	@mkdir -p $(LINT_DIR)
	@$(call with,LINTER) exec 9<$(LINT_DIR) && flock 9 && ln -sfn $(CURDIR) $(LINT_DIR)/checkout && \
	cd $(LINT_DIR)/checkout && $(LINT) && cd packaging/build && $(LINT)

COUNT   ?= 1
# The race detector runs in the packages in which the code or a test starts a goroutine.
RACY     = $$(grep -rlE --include='*.go' --exclude-dir=testdata '^\s*go \w|\.Go\(' $(filter-out ./test,$(SOURCES)))
# It leaves out tests that only start other processes, and long tests that do one thing at a time. make unit runs them.
UNRACED  = TestScripts TestWhatIsPrintedHasNamesInLowerCamelCase TestHiddenIsLikeAbsent TestMemoryIsBounded \
           TestReservationCoversWhatCommandsTake TestFillingGoesOnWhereItStopped \
           TestPruneGoesThroughManyManifestsInBatches TestUnreadablePagesEndTheReadingOfASnapshot \
           TestStreamsAndImportsAreLimited TestReferrersArePaged TestActivitiesAreLimited TestNamesInALayerAreLimited
# It also leaves out tests that change the address of a follower. hashicorp/raft 1.7 and 1.8 then rewrite its ID with the
# same value, while updateLastAppended reads it without the lock.
UNRACED += TestNodesFindEachOtherAtNewAddresses TestAddressesChange
# The race detector ends a huge allocation with an error of its own.
UNRACED += TestASmallMachineLowersTheLimitAndDoesNotBlameTheInput
# It makes each sync.Pool drop a random quarter of its items, so a count of allocations would be random and too high.
COUNTING = $$(awk -F '[ (]' '/^func /{ test = $$2 } /AllocsPerRun\(/{ print test }' $(call files_with,AllocsPerRun))
UNRACED += $(COUNTING)
# By default a program under the race detector sleeps for a second at its end, and tests run hundreds. It makes a
# password cost a second of CPU, and finds nothing in its hash.
RACED    = CGO_ENABLED=1 $(GO_FLAGS) GORACE=atexit_sleep_ms=10 $(GO) test $(THRIFTY) $(JSON) \
           -vet=off -race -gcflags=golang.org/x/crypto/blowfish=-race=false \
           -count=$(COUNT) -shuffle=on -timeout 30m -skip "^($$(echo $(UNRACED) | tr ' ' '|'))\$$"

# The tests of whole nodes run alone, because they have real deadlines.
race: ## unit tests with goroutines under the race detector (COUNT times)
	@$(APT) $(C_COMPILER)
	$(RACED) $(call packages_of,$(RACY))
	$(RACED) ./test/node

SAMPLED_FILES = $(call files_with,'"skerry.dev/skerry/test/rounds"')
LONG_FILES    = $(call files_with,"^func ($(LONG_NAMES))\b")

all-rounds: build ## the long tests, and all seeds, faults and kills of those that run only a sample in make test
	tests=$$(test/rounds/tests $(SAMPLED_FILES)) && \
	ROUNDS=all $(HEAP) $(TAGGED),crash,sites -timeout 20m -parallel 4 -run "$$tests|$(LONG)" \
	  $(call packages_of,$(SAMPLED_FILES) $(LONG_FILES))

SYSTEM_FILES = $(call files_with,'^//go:build system')

system: build ## unit tests that need root, git or openssl: full and failing disks, other users, the last release
	@$(APT) $(EXT4) $(FUSE) openssl=openssl age=age
	$(TAGGED),system,sites $(AS_ROOT_WITH_PATH) -shuffle=on -timeout 15m -run "$(call tests_in,$(SYSTEM_FILES))" \
	  $(call packages_of,$(SYSTEM_FILES))

FILE_CLIENTS = curl=curl wget=wget dnf=dnf createrepo_c=createrepo-c rpmbuild=rpm
PROXIES      = /usr/sbin/nginx=nginx /usr/lib/nginx/modules/ngx_stream_module.so=libnginx-mod-stream \
               /usr/sbin/haproxy=haproxy caddy=caddy

clients: build ## skopeo, podman, buildah, docker, ctr, crictl, crane, regctl, helm, cosign, oc, flux, trivy and oras-go against bin/skerry
	@$(APT) $(CLIENTS) $(FILE_CLIENTS) $(PROXIES) $(DOCKER) \
	  /usr/sbin/update-ca-certificates=ca-certificates umoci=umoci gpg=gpg gpg-agent=gpg-agent
	$(call with,CRANE REGCTL DISTRIBUTION TRAEFIK OC MORE_CLIENTS TALOS KO CRICTL VERIFIER SCHEMA_TOOLS) \
	sigstore=$(SIGSTORE) && SIGSTORE_SKOPEO=$$sigstore/skopeo $(TAGGED),clients -timeout 20m ./test/clients

runtimes: build ## the manual's steps with current Docker, podman and containerd; DOCKERD is the full path of another daemon (RUN)
	@$(APT) $(NETNS) patchelf=patchelf runc=runc conmon=conmon curl=curl /usr/sbin/haproxy=haproxy \
	  /usr/sbin/update-ca-certificates=ca-certificates
	$(call with,RUNTIMES DEBIAN_DISTRIBUTION) PATH=$$PATH:/usr/sbin && \
	$(TAGGED),runtimes $(AS_ROOT_WITH_PATH) -timeout 20m -v -run '$(value RUN)' ./test/runtimes

storage: build ## blobs in S3, Google Cloud Storage and Azure, as versitygw, SeaweedFS, Garage, fake-gcs-server and Azurite serve them
	@$(APT) skopeo=skopeo
	$(call with,GO_STORES AZURITE CONDA_STORES OLLAMA) $(TAGGED),storage -timeout 20m -parallel 4 ./test/storage

cluster: build ## several nodes in network namespaces: lose, cut, pause and replace them, with clients between them; chaos
	@$(APT) $(CLIENTS) $(NETNS) /usr/sbin/keepalived=keepalived curl=curl jq=jq
	$(call with,CRANE) $(TAGGED),cluster $(AS_ROOT_WITH_PATH) -timeout 30m -parallel 4 ./test/cluster

UPGRADE_FILES = $(call files_with,'^//go:build cluster && upgrades')

upgrades: build ## clusters and sites with two versions; the older one is UPGRADE_FROM, or the commit in test/cluster/upgraded-from
	@$(APT) $(NETNS)
	@test/cluster/programs env $(BUILD)
	$(TAGGED),cluster,upgrades $(AS_ROOT_WITH_PATH) -timeout 30m -parallel 4 -run "$(call tests_in,$(UPGRADE_FILES))" \
	  ./test/cluster
	$(TAGGED),sites,upgrades -timeout 10m -run TestUpgradeOf ./test/sites

kube: build ## users, roles and objects of a real Kubernetes API server, and what happens without it
	@$(APT) $(CLIENTS) rsync=rsync aws=awscli
	$(call with,PLANE STANDINS CRANE OC GO_STORES) \
	$(TAGGED),kube $(AS_ROOT_WITH_PATH) -timeout 25m -parallel 4 ./test/kube

kubelet: build ## the StatefulSet under a real kubelet, with containerd, kube-proxy and CoreDNS: good days and bad days
	@$(APT) $(PODS) $(TOUR)
	$(call with,PLANE COREDNS STANDINS CRANE TRAEFIK) helm4=$(HELM4) && \
	HELM4="$$helm4/helm" $(TAGGED),kubelet $(AS_ROOT_WITH_PATH) -timeout 25m -parallel 8 ./test/kubelet

console: build ## the web console in a real browser: large and small, light and dark, without JavaScript, by keyboard
	@$(APT) skopeo=skopeo chromium=chromium
	bin=$$(packaging/tools/npm test/console/axe) && AXE="$${bin%/.bin}/axe-core/axe.min.js" $(TAGGED),console -timeout 20m ./test/console

directories: build ## logins by OpenLDAP and by Samba as a domain controller, on three nodes and with real clients; needs root
	@$(APT) $(CLIENTS) $(DOCKER) $(TOUR) ip=iproute2 \
	  /usr/share/doc/samba-ad-dc=samba-ad-dc /usr/share/samba/setup/provision.ldif=samba-ad-provision
	$(call with,OC) $(TAGGED),directories $(AS_ROOT_WITH_PATH) -timeout 20m -parallel 4 ./test/directories ./test/tour

acme: build ## certificates from a real ACME server, and what happens without it
	@$(APT) pebble=pebble pebble-challtestsrv=pebble /usr/sbin/knotd=knot
	$(TAGGED),acme -timeout 10m ./test/acme

alerts: build ## alert rules, that they fire and when, and the dashboard's queries, by promtool
	$(call with,PROMTOOL) $(TAGGED),alerts ./test/alerts

# Installed, ipxe would change the boot menu of this machine, and Kea would start. The installer has a signed kernel.
BOOT = ipxe=$$(packaging/tools/unpack ipxe) && kea=$$(packaging/tools/unpack kea-dhcp4-server) && \
       installer=$$(packaging/tools/unpack debian-installer-$$(. /etc/os-release && echo $$VERSION_ID)-netboot-amd64) && \
       IPXE=$$ipxe KEA=$$kea INSTALLER=$$installer $(TAGGED),boot $(AS_ROOT_WITH_PATH) -timeout 100m

boot: build ## one QEMU machine boots from files by the manual's recipe; dnsmasq and Kea check their configurations
	@$(APT) $(RACK)
	$(BOOT) -skip 'UEFI|SecureBoot' ./test/boot

powerloss: build ## cut the power of its disk, a FUSE file system, and look at what is left
	@$(APT) $(FUSE)
	$(TAGGED),crash -timeout 30m ./test/crash/powerloss
	$(TAGGED),crash $(AS_ROOT) -timeout 15m ./test/crash/volume

corruption-slice: build ## the first ten faults of make corruption
	@$(APT) $(FUSE)
	$(TAGGED),crash -timeout 15m ./test/corruption

EXAMPLE = -homepage https://example.org/skerry -maintainer 'Ann Lee <ann@example.org>'

packaging: build ## installs the packages on a Debian root, runs the image, checks unit, manual and completions
	@$(APT) debootstrap=debootstrap lintian=lintian rpm=rpm rpmlint=rpmlint systemd-analyze=systemd man=man-db \
	  mandoc=mandoc zsh=zsh fish=fish skopeo=skopeo podman=podman runc=runc \
	  ip=iproute2 nsenter=util-linux qemu-aarch64=qemu-user openssl=openssl curl=curl $(EXT4)
	@rm -rf bin/packaging && mkdir bin/packaging
	@openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bin/packaging/key.pem
	$(DIST) -out ../../bin/packaging/new -version 1.2.4 $(EXAMPLE) release
	$(DIST) -out ../../bin/packaging/again -version 1.2.4 $(EXAMPLE) -key ../../bin/packaging/key.pem release
	$(DIST) -out ../../bin/packaging/old -version 1.2.3 -arch $$($(GO) env GOARCH) packages
	cd packaging/build && $(TEST) ./...
	$(HEAP) $(TAGGED),packaging -run GoInstallFrom -timeout 20m ./test
	$(call with,CRANE) root=$$(packaging/tools/debian) && \
	SKERRY_DEBIAN=$$root $(TAGGED),packaging $(AS_ROOT) -timeout 10m ./test/packaging
