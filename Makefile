# make test       Skerry's own tests; they need Go and make, and no root
# make test-all   also the race detector, lint, and tests that need root or other people's programs
# make help       all targets, in groups
#
# Every tool is pinned here or in a go.mod that packaging/tools/install builds.

GO      ?= go
DATA    ?= data
LISTEN  ?= localhost:5000
# Of the first of three nodes.
PORT    ?= 5001
FUZZTIME ?= 1m
# How often make race runs each test.
COUNT   ?= 1
SUMMARY ?= bin/summary
BENCH   ?=
# make figures: the parts to measure, which test/bench/README.md lists.
PARTS   ?= main
# make bench-deltas: the pairs of test/bench/delta-pairs, and their compressors.
PAIRS   ?= postgresql typescript maven debian traefik-stripped traefik
COMPRESSORS ?= go6,go1,gzip,klauspost,zstd
# make chaos: how long, the seed of its faults (default a random one), among how many nodes, and
# what the names of faults must have in them (default all).
CHAOS   ?= 1h
SEED    ?=
NODES   ?= 3
FAULT   ?=
# make corruption: the faults for each kind of file. make lost-state: those of the database.
FAULTS  ?= 2000
# make sites-model and lifecycle-model: how many seeds, from SEED on.
SEEDS   ?=
# make years: a pattern for the names of the lives, and flags; see test/years/doc.go.
LIFE    ?= .
YEARS   ?=
# JSON=-json makes the test targets report events, which test/tally counts.
JSON    ?=
# The stages of make test, and the rest of make test-all. Of those joined by +, two run at once: some compute, and
# others mostly wait. Tests of the cluster measure how long clients wait, so only lint runs beside them, with a low
# priority.
OWN      = unit+sites+crash+conformance
REST     = packages tools race+storage+kube+clients+packaging+console+system+all-rounds+powerloss+corruption-slice+directories+alerts+acme+boot kubelet cluster+lint

DEV      = $$(packaging/tools/install packaging/tools)
LINTER   = $$(packaging/tools/conda golangci-lint=2.12.2)
CRANE    = $$(packaging/tools/conda crane=0.21.6 cosign=3.0.4 kubernetes-helm=3.19.0)
# Helm 4 applies on the server's side.
HELM4    = $$(packaging/tools/conda kubernetes-helm=4.2.0)
REGCTL   = $$(packaging/tools/install packaging/tools/clients)
# Distribution's own registry, as what lies upstream.
FAR      = $$(packaging/tools/install test/bench/distribution)
# Without the discovery of scrape targets, which is most of it and checks no rule.
PROMTOOL = $$(packaging/tools/unpack prometheus)
# What Debian packages bring: a compiler for the race detector, a disk that can fail, the clients,
# leave for ordinary users to mount the disk whose power is cut, and an ACME
# server.
RACE     = gcc=gcc /usr/include/stdlib.h=libc6-dev
EXT4     = /usr/sbin/mkfs.ext4=e2fsprogs
DEBIAN   = skopeo=skopeo podman=podman buildah=buildah ctr=containerd zstd=zstd
# Debian 13 has the client in a package of its own, docker-cli.
DOCKER   = /usr/sbin/dockerd=docker.io 'docker=^docker(-cli|\.io)$$'
SYSTEMCA = /usr/sbin/update-ca-certificates=ca-certificates
# Proxies that clients come through.
PROXIES  = /usr/sbin/nginx=nginx /usr/lib/nginx/modules/ngx_stream_module.so=libnginx-mod-stream /usr/sbin/haproxy=haproxy caddy=caddy
TRAEFIK  = $$(packaging/tools/conda traefik=3.7.1)
# Debian builds skopeo and podman without sigstore.
SIGSTORE = $$(packaging/tools/conda skopeo=1.22.0)
OC       = $$(packaging/tools/conda openshift-cli=4.20.2)
MORE     = $$(packaging/tools/conda docker-buildx=0.34.1 docker-compose=5.5.1 flux=2.8.8 trivy=0.70.0)
TALOS    = $$(packaging/tools/conda talosctl=1.12.6)
# Further builders, whose layers must come as deltas.
KO       = $$(packaging/tools/conda ko=0.18.1)
UMOCI    = umoci=umoci
FUSE     = fusermount3=fuse3
NETNS    = ip=iproute2 iptables=iptables $(EXT4)
DIRECTORIES = /usr/sbin/slapd=slapd /usr/share/doc/samba-ad-dc=samba-ad-dc /usr/share/samba/setup/provision.ldif=samba-ad-provision \
           ip=iproute2
ACME     = pebble=pebble pebble-challtestsrv=pebble /usr/sbin/knotd=knot
# What test/tour runs.
TOUR     = /usr/sbin/slapd=slapd age-keygen=age curl=curl
PACKAGE  = debootstrap=debootstrap lintian=lintian rpm=rpm rpmlint=rpmlint systemd-analyze=systemd man=man-db \
           mandoc=mandoc zsh=zsh fish=fish skopeo=skopeo podman=podman runc=runc \
           ip=iproute2 nsenter=util-linux qemu-aarch64=qemu-user openssl=openssl curl=curl $(EXT4)
# make vm: the release whose package is installed first.
INSTALLED ?= $(file < test/cluster/upgraded-from)
DIST     = $(SAME) $(HEAP) $(GO) run -C packaging/build . -root ../..
# What unpacks a system must be root; everything is built before, by whoever runs make.
ASROOT   = $(if $(filter 0,$(shell id -u)),,-exec 'sudo -E')
# The same with the programs of PATH.
AMONGROOT = $(if $(filter 0,$(shell id -u)),,-exec "sudo -E env PATH=$$PATH")
VERSION ?=
# make dist and make image: the publisher's home page (a URL) and contact (NAME <ADDRESS>). Both are optional.
PUBLISHER = -homepage "$$HOMEPAGE" -maintainer "$$MAINTAINER"
EXAMPLE  = -homepage https://example.org/skerry -maintainer 'Ann Lee <ann@example.org>'
# The object stores that test/storage runs.
STORES   = $$(packaging/tools/install test/storage/servers):$$(packaging/tools/npm test/storage/azurite):$$(packaging/tools/conda seaweedfs=4.18 garage=2.2.0)
NODE     = node=nodejs npm=npm skopeo=skopeo
# What writes a Java database for Trivy, and a package to scan.
SCANS    = sqlite3=sqlite3 /usr/share/doc/python3-yaml=python3-yaml
# Real jars. They are only unpacked, so no Java is installed.
JARS     = ant groovy junit4 libapache-poi-java libbcprov-java libderby-java libdom4j-java libh2-java libhsqldb-java \
           liblog4j1.2-java liblog4j2-java liblucene8-java libpostgresql-jdbc-java libspring-beans-java libspring-core-java \
           libtomcat10-embed-java libtomcat10-java libxalan2-java libxerces2-java
BROWSER  = chromium=chromium
# Programs that read files, and machines that boot from them.
READERS  = curl=curl wget=wget dnf=dnf createrepo_c=createrepo-c rpmbuild=rpm
RACK     = qemu-system-x86_64=qemu-system-x86 /usr/lib/ipxe/qemu=ipxe-qemu /usr/sbin/dnsmasq=dnsmasq-base ip=iproute2 \
           /usr/share/doc/kea-common=kea-common
UEFI     = /usr/share/OVMF=ovmf xorriso=xorriso mcopy=mtools
# Installed, ipxe would change the boot menu of this machine, and Kea would start. The installer has a signed kernel.
BOOT     = ipxe=$$(packaging/tools/unpack ipxe) && kea=$$(packaging/tools/unpack kea-dhcp4-server) && \
           installer=$$(packaging/tools/unpack debian-installer-$$(. /etc/os-release && echo $$VERSION_ID)-netboot-amd64) && \
           IPXE=$$ipxe KEA=$$kea INSTALLER=$$installer $(TAGGED),boot $(AMONGROOT) -timeout 100m
# A Kubernetes control plane, and our own programs beside it.
PLANE    = $$(packaging/tools/conda kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)
# What makes it a cluster that runs pods.
COREDNS  = $$(packaging/tools/conda coredns=1.8.4)
PODS     = ctr=containerd runc=runc /usr/lib/cni/bridge=containernetworking-plugins ip=iproute2 iptables=iptables \
           curl=curl openssl=openssl skopeo=skopeo $(RACE)
STANDINS = $$(packaging/tools/install test/kube/servers)
# The tag of packaging/goflags, for commands that need further tags.
SMALLER  = disable_grpc_modules,urfave_cli_no_docs
# The program, the tests, the go commands that tests run and lint all have the same flags, so each package is compiled
# only once.
SAME     = CGO_ENABLED=0 GOFIPS140=$(file < packaging/gofips140) $(FLAGS)
FLAGS    = GOFLAGS="$$GOFLAGS $$(grep -v '^\#' $(CURDIR)/packaging/goflags)"
# The go command, the compiler and the tests need less CPU if they collect their garbage less often.
HEAP     = GOGC=400 GOMEMLIMIT=1GiB
THRIFTY  = -toolexec $(CURDIR)/packaging/tools/thrifty
BUILD    = $(SAME) $(GO) build $(THRIFTY)
# The commit of the sources, which the program adds to its version. Go's own record of it would also depend on the tags
# of the clone. Without git, it is empty.
COMMIT   = $$(git describe --always --abbrev=12 --exclude='*' --dirty=.dirty 2>/dev/null | sed 's/^/+g/')
# A commit from the future would make the program take a right clock for a wrong one.
COMMITTED = $(shell t=$$(git log -1 --format=%ct 2>/dev/null) && [ $$t -le $$(date +%s) ] && echo $$t)
LINKED = skerry.dev/skerry/appliance/build
# The linter keeps findings with the paths of the checkout that it first saw. In another checkout it would then miss their
# nolint comments, so each checkout has a cache of its own.
LINTED   = GOLANGCI_LINT_CACHE="$${XDG_CACHE_HOME:-$$HOME/.cache}/golangci-lint$(CURDIR)"
# Lint vets the tests. A further tag follows TAGGED after a comma.
TEST     = $(SAME) PROGRAM=$(CURDIR)/bin/skerry $(GO) test $(THRIFTY) $(JSON) -count=1 -vet=off
TAGGED   = $(TEST) -tags $(SMALLER)
TALLY    = mkdir -p $(dir $(SUMMARY)) && bin/tally -summary $(SUMMARY) -at-once 2
# The files whose tests run only a sample of their rounds in make test.
SAMPLED  = $$(grep -rl --include='*_test.go' '"skerry.dev/skerry/test/rounds"' $(SOURCES))
# The tests that make test leaves to make all-rounds, and their files.
LONG     = ^($$(grep ^Test test/rounds/long.txt | paste -sd '|'))\$$
LONGFILES = $$(grep ^Test test/rounds/long.txt | sed 's/.*/func &(/' | grep -rlF -f - --include='*_test.go' $(SOURCES))
# The files with the tag system, and the tests in them.
SYSTEM   = $$(grep -rl --include='*_test.go' '^//go:build system' $(SOURCES))
SYSTEMS  = sed -n 's/^func \(Test[^(]*\).*/\1/p' $(SYSTEM) | paste -sd '|'
# Packages start in this order. Their tests take long, so at the end they would leave a core idle. Those that wait and
# those that compute take turns.
LONGFIRST = ./test/node ./appliance/cli ./appliance/storage/replicate ./raft ./meta ./kube ./appliance/airgap/archive \
            ./kube/imagestream ./appliance/airgap/bundle ./kube/usage ./blobstore/object ./tls ./test/promises \
            ./test/routes ./test/tally ./test
SOURCES  = ./appliance ./blobstore ./kube ./meta ./raft ./tls ./test
FOLDERS  = sed 's,/[^/]*$$,,' | sort -u
# The race detector runs in the packages in which the code or a test starts a goroutine.
RACY     = $$(grep -rlE --include='*.go' --exclude-dir=testdata '^\s*go \w|\.Go\(' $(filter-out ./test,$(SOURCES)) | $(FOLDERS))
# It leaves out tests that only start other processes, and long tests that do one thing at a time. make unit runs them.
UNRACED  = TestScripts TestWhatIsPrintedHasNamesInLowerCamelCase TestHiddenIsLikeAbsent TestMemoryIsBounded \
           TestReservationCoversWhatCommandsTake TestFillingGoesOnWhereItStopped \
           TestPruneGoesThroughManyManifestsInBatches TestUnreadablePagesEndTheReadingOfASnapshot \
           TestStreamsAndImportsAreLimited TestReferrersArePaged TestActivitiesAreLimited TestNamesInALayerAreLimited
# It also leaves out tests that change the address of a follower. hashicorp/raft 1.7 and 1.8 then rewrite its ID with the
# same value, while updateLastAppended reads it without the lock.
UNRACED += TestNodesFindEachOtherAtNewAddresses TestAddressesChange
# By default a program under the race detector sleeps for a second at its end, and tests run hundreds. It makes a
# password cost a second of CPU, and finds nothing in its hash.
RACED    = CGO_ENABLED=1 $(FLAGS) GORACE=atexit_sleep_ms=10 $(GO) test $(THRIFTY) $(JSON) \
           -vet=off -race -gcflags=golang.org/x/crypto/blowfish=-race=false \
           -count=$(COUNT) -shuffle=on -timeout 30m -skip "^($$(echo $(UNRACED) | tr ' ' '|'))\$$"

.DEFAULT_GOAL := check
.PHONY: $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' Makefile)

##@ Start here

run: build ## build, and serve https://localhost:5000 with its data under ./data
	bin/skerry serve --data $(DATA) --listen $(LISTEN)

test: build tally ## unit tests, the real binary, conformance, crashes, sites and old data; ends with "N passed, N failed"
	@$(TALLY) $(OWN)

build: ## the static binary, bin/skerry, reproducible
	@[ -e bin/skerry ] || echo "Building bin/skerry. The first build on a machine takes several minutes."
	@$(SAME) packaging/tools/progress $(GO) build -v $(THRIFTY) \
	  -ldflags="-s -w -X $(LINKED).stamp=$(COMMIT) -X $(LINKED).committed=$(COMMITTED)" -o bin/skerry .

check: build lint unit ## the quick check of a change; lint needs micromamba

cluster-demo: build ## build, and serve one registry by three nodes on 127.0.0.1:5001 to 5003, with data under ./data/demo
	@packaging/demo/cluster bin/skerry $(DATA)/demo $(PORT)

##@ Develop

fmt: ## rewrite the files as lint wants them formatted
	bin=$(LINTER) && $$bin/golangci-lint fmt

licenses: ## regenerate the text of skerry licenses, after a change of the modules or the console's assets
	$(TEST) -run UpToDate ./appliance/build/licenses -update

lint: ## vet, gofumpt and the linters of .golangci.yml; no fixes, only findings
	bin=$(LINTER) && export $(SAME) $(LINTED) && nice $$bin/golangci-lint run --allow-parallel-runners --timeout 20m && \
	cd packaging/build && nice $$bin/golangci-lint run --allow-parallel-runners --timeout 20m

test-all: machine build tally ## make test, the race detector, lint, and all that needs root or other people's programs
	@$(TALLY) $(OWN) $(REST)

test-rest: machine build tally ## make test-all without make test
	@$(TALLY) $(REST)

tally:
	@$(BUILD) -o bin/tally ./test/tally

machine: ## what this machine lacks for make test-all
	@packaging/tools/machine

packages: ## the Debian packages that tests need, if they are missing
	@packaging/tools/packages $(RACE) $(DEBIAN) $(DOCKER) $(SYSTEMCA) $(FUSE) $(ACME) $(NETNS) $(NODE) $(BROWSER) $(PACKAGE) \
	  $(PROXIES) $(UMOCI) $(READERS) $(RACK) $(PODS) $(DIRECTORIES) $(TOUR) openssl=openssl age=age

tools: ## the pinned programs that tests run, installed or built once and kept in ~/.cache/skerry-tools
	@bin=$(LINTER) && bin=$(CRANE) && bin=$(PLANE) && bin=$(COREDNS) && bin=$(TRAEFIK) && bin=$(OC) && bin=$(PROMTOOL)
	@bin=$(REGCTL) && bin=$(FAR) && bin=$(STANDINS) && bin=$(SIGSTORE)
	@bin=$$(packaging/tools/install test/clients/crictl) && bin=$$(packaging/tools/install test/storage/servers)
	@bin=$$(packaging/tools/install test/clients/verifier)

upgrades: ## the programs that nodes are upgraded from and to: of UPGRADE_FROM, else test/cluster/upgraded-from
	@test/cluster/programs env $(BUILD)

clean: ## what build, dist and run made; the data of make run stays
	rm -rf bin dist

help: ## this list
	@awk -F ':.*## ' '/^##@ /{printf "%s%s:\n", gap, substr($$0, 5); gap = "\n"} \
	  /^[a-z-]+:.*## /{printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Stages of make test

# These tests must not read /etc/skerry/skerry.yaml, which belongs to a registry of this machine.
$(subst +, ,$(OWN)) all-rounds: export SKERRY_CONFIG = /dev/null

unit: build ## the tests without a tag: units, commands, old data, ladder and tidy
	@packaging/tools/in-memory env $(HEAP) $(TEST) -shuffle=on -p 4 -parallel 4 -timeout 15m -skip "$(LONG)" $(LONGFIRST) ./...

sites: build ## a centre and its sites: rollouts, crashes, withdrawals, restores and logins
	@$(HEAP) $(TAGGED),sites -timeout 10m -parallel 4 -skip "$(LONG)" ./test/sites

crash: build ## kill it at the worst instants and look at what is left
	@$(HEAP) $(TAGGED),crash -timeout 15m -skip "$(LONG)" ./test/crash

conformance: build ## the OCI distribution specification, section by section, against bin/skerry
	@$(HEAP) $(TAGGED),conformance -timeout 15m ./test/conformance

##@ Further stages of make test-all

# In Go 1.26, all timers of a synctest bubble share one context of the race detector, which crashes if two threads fire
# them at once. So one thread runs the tests, except those of whole nodes: they have no bubbles, and real deadlines.
race: ## unit tests with goroutines under the race detector (COUNT times)
	@packaging/tools/packages $(RACE)
	$(RACED) -cpu=1 $(RACY)
	$(RACED) ./test/node

all-rounds: build ## the long tests, and all seeds, faults and kills of those that run only a sample in make test
	tests=$$(test/rounds/tests $(SAMPLED)) && \
	ROUNDS=all $(HEAP) $(TAGGED),crash,sites -timeout 20m -parallel 4 -run "$$tests|$(LONG)" \
	  $$(ls $(SAMPLED) $(LONGFILES) | $(FOLDERS))

system: build ## unit tests that need root, git or openssl: full and failing disks, other users, the last release
	@packaging/tools/packages $(EXT4) openssl=openssl age=age
	$(TAGGED),system,sites $(AMONGROOT) -shuffle=on -timeout 15m -run "^($$($(SYSTEMS)))\$$" $$(ls $(SYSTEM) | $(FOLDERS))

clients: build ## skopeo, podman, buildah, docker, ctr, crictl, crane, regctl, helm, cosign, oc, flux, trivy and oras-go against bin/skerry
	@packaging/tools/packages $(DEBIAN) $(READERS) $(PROXIES) $(DOCKER) $(SYSTEMCA) $(UMOCI)
	bin=$(CRANE) && regctl=$(REGCTL) && far=$(FAR) && traefik=$(TRAEFIK) && oc=$(OC) && more=$(MORE) && \
	talos=$(TALOS) && ko=$(KO) && sigstore=$(SIGSTORE) && SIGSTORE_SKOPEO=$$sigstore/skopeo \
	PATH="$$bin:$$regctl:$$far:$$traefik:$$oc:$$more:$$talos:$$ko:$$PATH" \
	$(TAGGED),clients -timeout 20m ./test/clients

storage: build ## blobs in S3, Google Cloud Storage and Azure, as versitygw, SeaweedFS, Garage, fake-gcs-server and Azurite serve them
	@packaging/tools/packages $(NODE)
	stores=$(STORES) && PATH="$$stores:$$PATH" $(TAGGED),storage -timeout 20m -parallel 4 ./test/storage

cluster: build upgrades ## several nodes in network namespaces: lose, cut, pause, replace and upgrade them, with clients between them; chaos
	@packaging/tools/packages $(DEBIAN) $(NETNS)
	bin=$(CRANE) && export PATH="$$bin:$$PATH" && $(TAGGED),cluster $(AMONGROOT) -timeout 30m -parallel 4 ./test/cluster

kube: build ## users, roles and objects of a real Kubernetes API server, and what happens without it
	@packaging/tools/packages $(DEBIAN)
	plane=$(PLANE) && own=$(STANDINS) && clients=$(CRANE) && oc=$(OC) && \
	export PATH="$$plane:$$own:$$clients:$$oc:$$PATH" && \
	$(TAGGED),kube $(AMONGROOT) -timeout 15m -parallel 4 ./test/kube

kubelet: build ## the StatefulSet under a real kubelet, with containerd, kube-proxy and CoreDNS: good days and bad days
	@packaging/tools/packages $(PODS) $(TOUR)
	plane=$(PLANE) && dns=$(COREDNS) && own=$(STANDINS) && clients=$(CRANE) && traefik=$(TRAEFIK) && \
	export PATH="$$plane:$$dns:$$own:$$clients:$$traefik:$$PATH" && \
	helm4=$(HELM4) && export HELM4="$$helm4/helm" && \
	$(TAGGED),kubelet $(AMONGROOT) -timeout 25m -parallel 8 ./test/kubelet

console: build ## the web console in a real browser: large and small, light and dark, without JavaScript, by keyboard
	@packaging/tools/packages $(NODE) $(BROWSER)
	bin=$$(packaging/tools/npm test/console/axe) && AXE="$${bin%/.bin}/axe-core/axe.min.js" $(TAGGED),console -timeout 20m ./test/console

directories: build ## logins by OpenLDAP and by Samba as a domain controller, on three nodes and with real clients; needs root
	@packaging/tools/packages $(DIRECTORIES) $(DEBIAN) $(DOCKER) $(TOUR)
	oc=$(OC) && export PATH="$$oc:$$PATH" && \
	$(TAGGED),directories $(AMONGROOT) -timeout 20m -parallel 4 ./test/directories ./test/tour

acme: build ## certificates from a real ACME server, and what happens without it
	@packaging/tools/packages $(ACME)
	$(TAGGED),acme -timeout 10m ./test/acme

alerts: build ## alert rules, that they fire and when, and the dashboard's queries, by promtool
	bin=$(PROMTOOL) && PATH="$$bin:$$PATH" $(TAGGED),alerts ./test/alerts

boot: build ## one QEMU machine boots from files by the manual's recipe; dnsmasq and Kea check their configurations
	@packaging/tools/packages $(RACK)
	$(BOOT) -skip 'UEFI|SecureBoot' ./test/boot

powerloss: build ## cut the power of its disk, a FUSE file system, and look at what is left
	@packaging/tools/packages $(FUSE)
	$(TAGGED),crash -timeout 30m ./test/crash/powerloss
	$(TAGGED),crash $(ASROOT) -timeout 15m ./test/crash/volume

corruption-slice: build ## the first ten of these faults
	@packaging/tools/packages $(FUSE)
	$(TAGGED),crash -timeout 15m ./test/corruption

packaging: build ## installs the packages on a Debian root, runs the image, checks unit, manual and completions
	@packaging/tools/packages $(PACKAGE)
	@rm -rf bin/packaging && mkdir bin/packaging
	@openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out bin/packaging/key.pem
	$(DIST) -out ../../bin/packaging/new -version 1.2.4 $(EXAMPLE) release
	$(DIST) -out ../../bin/packaging/again -version 1.2.4 $(EXAMPLE) -key ../../bin/packaging/key.pem release
	$(DIST) -out ../../bin/packaging/old -version 1.2.3 -arch $$($(GO) env GOARCH) packages
	cd packaging/build && $(TEST) ./...
	$(HEAP) $(TAGGED),packaging -run GoInstallFrom -timeout 20m ./test
	root=$$(packaging/tools/debian) && bin=$(CRANE) && \
	PATH="$$bin:$$PATH" SKERRY_DEBIAN=$$root $(TAGGED),packaging $(ASROOT) -timeout 10m ./test/packaging

##@ Long and special tests, outside make test-all

fuzz: ## every fuzz target for a minute each (FUZZTIME)
	@$(GO) list ./... | while read -r p; do \
	  $(GO) test -list '^Fuzz' $$p | grep ^Fuzz | while read -r f; do \
	    $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$p || exit 1; done || exit 1; done

load-distribution: build ## the test of bundle load --registry with Debian's Distribution; make clients uses version 3
	@packaging/tools/packages $(DEBIAN)
	bin=$(CRANE) && regctl=$(REGCTL) && far=$$(packaging/tools/debian-registry) && PATH="$$bin:$$regctl:$$far:$$PATH" \
	$(TAGGED),clients -run LoadsIntoDistribution ./test/clients

scans: build ## the findings of vulnerability scans beside those of Trivy, on the same database
	@packaging/tools/packages $(SCANS)
	more=$(MORE) && jars=$$(for p in $(JARS); do packaging/tools/unpack $$p || exit; done) && \
	JARS="$$jars" PATH="$$more:$$PATH" $(TAGGED),scans -v -timeout 20m ./test/scans

bad-deltas: build ## 1,000 damaged and hostile deltas from mock senders; make clients sends one of each kind
	$(TAGGED),clients -v -run AfterABadDelta -timeout 1h ./test/clients -args -bad-deltas 1000

boot-all: build ## the same with a BIOS, with UEFI, and with Secure Boot
	@packaging/tools/packages $(RACK) $(UEFI)
	$(BOOT) -v ./test/boot

tour: build ## each feature once, by the manual, against a process; make directories, kubelet and vm include the tour
	@packaging/tools/packages $(TOUR)
	$(TAGGED),directories -v -timeout 20m ./test/tour

identities: build ## the manual's OIDC examples with Dex and podman, and keyless signatures beside cosign; not in test-all
	@packaging/tools/packages podman=podman curl=curl jq=jq
	bin=$(CRANE) && dex=$$(packaging/tools/install test/identities/dex) && export PATH="$$bin:$$dex:$$PATH" && \
	DEX_WEB=$$($(GO) list -C test/identities/dex -m -f '{{.Dir}}' github.com/dexidp/dex)/web \
	$(TAGGED),identities ./test/identities ./appliance/trust

sites-model: ## random changes and faults at a centre and three sites, in fake time (SEED, SEEDS); make test-all runs 200 seeds
	$(HEAP) $(TEST) -v -run 'TestModel$$' -timeout 0 ./appliance/sites/centre -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),20000)

lifecycle-model: ## all writers of tags with all jobs that delete (SEED, SEEDS); make test-all runs 60 of these 5,000 seeds
	$(HEAP) $(TEST) -v -run 'TestLifecycle$$' -timeout 0 ./appliance/sites/centre -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),5000)

sync-model: ## random commits, reverts, crashes and emergency actions with synced files (SEED, SEEDS); make test-all runs 100 of these 2,000 seeds
	$(HEAP) $(TEST) -run 'TestModel$$' -timeout 0 ./appliance/declare -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),2000)

streams-model: ## random pushes, oc operations, new owners and outages with image streams (SEED); make unit runs 4 of these 1,000 seeds
	$(HEAP) $(TEST) -run 'TestModel$$' -timeout 0 ./kube/imagestream -args -seed $(or $(SEED),1) -seeds 1000

sites-older: build ## centres and sites of release 1.1.0 with this version, in both directions
	@test/cluster/release 1.1.0 a6dced86727f74afd94b8ef5899d9453792e83a1 env $(BUILD)
	$(TAGGED),sites,older -run Older -timeout 10m ./test/sites

drains: build ## drain, update and lose machines of a Kubernetes cluster under pulls and pushes; about 10 minutes
	@packaging/tools/packages $(PODS)
	plane=$(PLANE) && dns=$(COREDNS) && export PATH="$$plane:$$dns:$$PATH" && \
	$(TAGGED),kubelet,drains $(AMONGROOT) -v -timeout 30m -run TestDrains ./test/kubelet

bundles: build ## carry gigabytes over an air gap while everything is killed; wants 15 GB of disk
	$(TAGGED),bundle -v -timeout 20m ./test/bundle

corruption: build ## flipped bits, lost blocks and read errors in each kind of file (FAULTS, SEED); prints the outcomes
	@packaging/tools/packages $(FUSE)
	$(TAGGED),crash -v -timeout 0 ./test/corruption -args -faults $(FAULTS) -seed $(or $(SEED),1) -workers 8

lost-state: ## each part of a data directory and each pair as missing, empty and older; then salvages (FAULTS)
	$(HEAP) $(TEST) -run WithLostState -parallel 3 -timeout 0 ./test/node -args -all-losses
	$(HEAP) $(TEST) -v -run Salvage -timeout 0 ./meta -args -salvage-faults $(FAULTS)

chaos: build ## an hour of chaos (CHAOS) among three nodes (NODES); it tells its SEED, to repeat it
	@packaging/tools/packages $(NETNS)
	CHAOS=$(CHAOS) SEED=$(SEED) NODES=$(NODES) FAULT='$(FAULT)' $(TAGGED),cluster $(ASROOT) -v -run 'TestChaos$$' -timeout 0 ./test/cluster

years: ## eleven years without a visit, in simulated time (LIFE, YEARS); needs user namespaces, and compiles everything again
	@packaging/tools/packages ip=iproute2 unshare=util-linux
	$(if $(findstring -program,$(YEARS)),,GO=$(GO) test/years/build bin/skerry-years env $(BUILD))
	$(TAGGED),years -exec $(CURDIR)/test/years/isolate -v -run '$(LIFE)' -parallel 7 -timeout 1h ./test/years \
	  -args -program $(CURDIR)/bin/skerry-years $(YEARS)

vm: build ## the package on a virtual machine: upgrade, late and full disks, power cuts; needs root on amd64
	@packaging/tools/packages debootstrap=debootstrap qemu-system-x86_64=qemu-system-x86 ssh=openssh-client $(EXT4) $(TOUR)
	@rm -rf bin/vm
	old=$$(mktemp -d) && trap 'rm -rf "$$old"' EXIT && git archive $(INSTALLED) | tar -x -C "$$old" && \
	(cd "$$old" && $(filter-out GOFIPS140=%,$(DIST)) -out $(CURDIR)/bin/vm/old -version 1.2.3 -arch amd64 packages)
	$(DIST) -out ../../bin/vm/new -version 1.2.4 -arch amd64 packages
	image=$$(test/vm/image) && SKERRY_VM=$$image $(TAGGED),vm -v -timeout 1h ./test/vm

##@ Benchmarks

figures: build ## measure the figures of the manual into bin/figures, on an idle machine (PARTS)
	@packaging/tools/packages strace=strace /usr/bin/time=time /usr/sbin/nginx=nginx /usr/sbin/slapd=slapd skopeo=skopeo
	@$(BUILD) -o bin/bench ./test/bench
	@far=$(FAR) && $(SAME) DISTRIBUTION=$$far/registry TAGS=$(SMALLER),bench test/bench/figures $(PARTS)

bench: ## compare Go benchmarks with the commit BASE (default main)
	@bin=$(DEV) && PATH="$$bin:$$PATH" packaging/tools/benchcmp $(or $(BASE),main)

bench-peers: build ## the same work against Skerry and distribution's own registry, as a table
	$(GO) run -buildvcs=false ./test/bench $(BENCH)

bench-cluster: build ## the same work against three nodes and against one, as a table
	$(GO) run -buildvcs=false ./test/bench -cluster $(BENCH)

bench-crowd: build ## 500 and 5000 machines pull at once, from Skerry, nginx and distribution; needs root
	@packaging/tools/packages /usr/sbin/nginx=nginx
	$(GO) run -buildvcs=false ./test/bench -rounds 3 -timeout 3h $(or $(BENCH),-crowd 500 -crowd 5000)

bench-cache: build ## images of another registry: pulled through Skerry and distribution's proxy, and from there
	@packaging/tools/packages $(DEBIAN)
	$(GO) run -buildvcs=false ./test/bench -cache $(BENCH)

bench-deltas: build ## deltas between two releases of real packages, beside zstd --patch-from (PAIRS, COMPRESSORS)
	@packaging/tools/packages zstd=zstd npm=npm strip=binutils
	tars=$$(test/bench/delta-pairs $(PAIRS)) && TARS="$$tars" PAIRS='$(PAIRS)' COMPRESSORS='$(COMPRESSORS)' \
	$(TAGGED),bench -run '^$$' -bench Deltas -benchtime 1x -timeout 1h ./test/bench

bench-thin-line: build ## an update of Debian packages over a line of 64 KiB/s, steady and cut every 10 s
	tars=$$(test/bench/delta-pairs debian) && TARS="$$tars" \
	$(TAGGED),bench -run '^$$' -bench ThinLine -benchtime 1x -timeout 15m ./test/bench

bench-sender: build ## the pulls at a registry while it makes a delta, and while it does not
	tars=$$(test/bench/delta-pairs debian) && TARS="$$tars" \
	$(TAGGED),bench -run '^$$' -bench PullsAtASender -benchtime 1x -timeout 15m ./test/bench

bench-bundle: build ## images from a disk: skerry bundle load beside skopeo sync and the disk's own speed
	@packaging/tools/packages $(DEBIAN)
	$(GO) run -buildvcs=false ./test/bench -bundle $(BENCH)

bench-load: build ## skerry bundle load beside skopeo sync, both into Debian's Distribution
	@packaging/tools/packages $(DEBIAN)
	far=$$(packaging/tools/debian-registry) && \
	$(GO) run -buildvcs=false ./test/bench -bundle -distribution $$far/registry $(BENCH)

bench-start: build ## the CPU and memory to start a command or a delta worker (BEFORE: the path of an earlier program)
	@packaging/tools/packages /usr/bin/time=time
	$(TAGGED),bench -run '^$$' -bench CommandStart -benchtime 100x ./test/bench

bench-catalog: build ## the CPU and memory for filtering an operator catalog of 250 MiB
	@packaging/tools/packages /usr/bin/time=time
	$(TAGGED),bench -run '^$$' -bench Catalog -benchtime 1x ./test/bench

bench-kube: build upgrades ## what a Kubernetes cluster with image streams costs the registry, and the last release
	@packaging/tools/packages $(DEBIAN)
	plane=$(PLANE) && own=$(STANDINS) && export PATH="$$plane:$$own:$$PATH" && \
	$(TAGGED),kube -run '^$$' -bench Cluster -benchtime 1x -timeout 30m ./test/kube -args -release $(CURDIR)/bin/upgrade/older

bench-files: build ## the server's CPU for a file beside the same blob at /v2/ and among 1.2 million, and 20 clients in a file of 8 GB; wants 20 GB of disk
	@packaging/tools/packages curl=curl
	FILE_BYTES=8000000000 $(TAGGED),clients -v -run PiecesOfAFile -bench 'FileBesideItsBlob|FileAmongMany' -benchtime 20x -timeout 30m ./test/clients

bench-scans: build ## a first scan beside Trivy, and 10,000 images with a database of the published size; wants 5 GB of disk
	@packaging/tools/packages $(SCANS)
	more=$(MORE) && PATH="$$more:$$PATH" $(TAGGED),scans -v -run '^$$' -bench . -benchtime 1x -timeout 30m ./test/scans

bench-logins: build ## the server's CPU for the requests of a user of a directory, beside those of a local account
	@packaging/tools/packages /usr/sbin/slapd=slapd
	$(GO) run -buildvcs=false ./test/bench -logins -rounds 30 -slice 200ms -json '' $(BENCH)

bench-idle: build ## CPU, wake-ups and writes of an idle node with probes, beside distribution, and the traffic of three (BENCH='-before OLD')
	@packaging/tools/packages strace=strace
	$(GO) run -buildvcs=false ./test/bench -idle $(BENCH)

bench-sites: build ## what 10,000 simulated sites cost a centre; then kills, cuts, restores and old disks (BENCH='-rounds 100')
	$(TAGGED),sites,bench -v -run TestLongRun -timeout 0 ./test/sites -args $(BENCH)

##@ Release

dist: ## all files of a release for amd64 and arm64, in dist/ (VERSION, HOMEPAGE, MAINTAINER, SIGNING_KEY)
	@rm -f dist/skerry_* dist/SHA256SUMS*
	$(DIST) -out ../../dist -version '$(VERSION)' $(PUBLISHER) -key '$(abspath $(SIGNING_KEY))' release

image: ## the image for both architectures as an OCI layout, dist/image (VERSION, HOMEPAGE, MAINTAINER)
	$(DIST) -out ../../dist -version '$(VERSION)' $(PUBLISHER) image

vuln: ## known vulnerabilities that our code reaches (asks vuln.go.dev)
	@bin=$(DEV) && $$bin/govulncheck ./...
