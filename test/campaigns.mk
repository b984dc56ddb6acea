# Tests that CI does not run. SEED is the first seed of a random test, and SEEDS is their number.

##@ Long and special tests, outside make test-all

# The packages of make test whose tests use real time, or run whole nodes.
STRESSED = ./kube ./tls ./appliance/mirror/delta/exchange ./appliance/storage/replicate ./appliance/cli ./test/node \
           ./test/sites ./test/crash ./test/conformance
# The rounds of each package, and the number of busy processes beside them.
REPEAT ?= 10
LOAD   ?= $(shell echo $$((2 * $$(nproc))))

# The sources with random pauses, and the program that is built from them. bin/skerry never has pauses.
PAUSED = $(CURDIR)/bin/paused

stress stress-round: override SKERRY_BINARY = $(PAUSED)/skerry

stress: tally ## concurrent tests, repeated and shuffled, with random pauses and beside CPU load (PKG, RUN, REPEAT, LOAD, SEED)
	@$(GO_ENV) $(GO) run ./test/pauses $(PAUSED)
	@$(BUILD) -overlay $(PAUSED)/overlay.json -ldflags="-s -w $(STAMPS)" -o $(SKERRY_BINARY) .
	@PKG='$(or $(PKG),$(STRESSED))' REPEAT=$(REPEAT) LOAD=$(LOAD) SEED=$(SEED) RUN='$(value RUN)' \
	  test/stress env $(TAGGED),sites,crash,conformance -overlay $(PAUSED)/overlay.json

# One round of test/stress, which sets the variables. Only the packages of make unit keep their files in memory.
stress-round: export SKERRY_CONFIG = /dev/null
stress-round: export PAUSE_SEED = $(ROUND_SEED)
stress-round:
	@$(TEST_ENV) $(if $(filter $(subst +, ,$(stages.test)),$(notdir $(ROUND_PKG))),env $(HEAP),$(IN_MEMORY)) \
	  $(GO) tool -C $(ROUND_PKG) test2json -t -p $(ROUND_PKG) $(ROUND_TESTS) -test.v=test2json -test.paniconexit0 \
	  -test.shuffle=$(ROUND_SEED) -test.parallel=4 -test.timeout=15m \
	  $(if $(value RUN),-test.run='$(value RUN)',-test.skip="$(LONG)")

FUZZTIME ?= 1m

fuzz: ## every fuzz target for a minute each (FUZZTIME)
	@$(GO) list ./... | while read -r p; do \
	  $(GO) test -list '^Fuzz' $$p | grep ^Fuzz | while read -r f; do \
	    $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$p || exit 1; done || exit 1; done

load-distribution: build ## the test of bundle load --registry with Debian's Distribution; make clients uses version 3
	@$(APT) $(CLIENTS)
	$(call with,CRANE REGCTL DEBIAN_DISTRIBUTION) $(TAGGED),clients -run LoadsIntoDistribution ./test/clients

# Real jars. They are only unpacked, so no Java is installed.
JARS = ant groovy junit4 libapache-poi-java libbcprov-java libderby-java libdom4j-java libh2-java libhsqldb-java \
       liblog4j1.2-java liblog4j2-java liblucene8-java libpostgresql-jdbc-java libspring-beans-java libspring-core-java \
       libtomcat10-embed-java libtomcat10-java libxalan2-java libxerces2-java

scans: build ## the findings of vulnerability scans beside those of Trivy, on the same database
	@$(APT) $(SCANS)
	$(call with,MORE_CLIENTS DOTNET) jars=$$(for p in $(JARS); do packaging/tools/unpack $$p || exit; done) && \
	JARS="$$jars" $(TAGGED),scans -v -timeout 20m ./test/scans

bad-deltas: build ## 1,000 damaged and hostile deltas from mock senders; make clients sends one of each kind
	$(TAGGED),clients -v -run AfterABadDelta -timeout 1h ./test/clients -args -bad-deltas 1000

boot-all: build ## make boot with a BIOS, with UEFI, and with Secure Boot
	@$(APT) $(RACK) /usr/share/OVMF=ovmf xorriso=xorriso mcopy=mtools
	$(BOOT) -v ./test/boot

tour: build ## each feature once, by the manual, against a process; make directories, kubelet and vm include the tour
	@$(APT) $(TOUR)
	$(TAGGED),directories -v -timeout 20m ./test/tour

identities: build ## the manual's OIDC examples with Dex and podman, and keyless signatures beside cosign
	@$(APT) podman=podman curl=curl jq=jq
	$(call with,CRANE DEX) DEX_WEB=$$($(GO) list -C test/identities/dex -m -f '{{.Dir}}' github.com/dexidp/dex)/web \
	$(TAGGED),identities ./test/identities ./appliance/trust

swift: build ## blobs in OpenStack Swift, through its S3 interface and with Keystone's credentials
	@$(APT) skopeo=skopeo keystone-manage=python3-keystone /usr/lib/python3/dist-packages/swift=python3-swift
	$(TAGGED),storage -v -run 'ImageLives|ReachTells|PiecesOfAKilled|HasOneOwner' -parallel 1 -timeout 20m ./test/storage -args -swift

sites-model: ## random changes and faults at a centre and three sites, in fake time (SEED, SEEDS); make test-all runs 200 seeds
	$(HEAP) $(TEST) -v -run 'TestModel$$' -timeout 0 ./appliance/sites/centre -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),20000)

lifecycle-model: ## all writers of tags with all jobs that delete (SEED, SEEDS); make test-all runs 60 of these 5,000 seeds
	$(HEAP) $(TEST) -v -run 'TestLifecycle$$' -timeout 0 ./appliance/sites/centre -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),5000)

rollout-gate-model: ## a rollout with random verdicts and blocks (SEED, SEEDS); make test-all runs 100 of these 2,000 seeds
	$(HEAP) $(TEST) -v -run 'TestGate$$' -timeout 0 ./appliance/sites/centre -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),2000)

sync-model: ## random commits, reverts, crashes and emergency actions with synced files (SEED, SEEDS); make test-all runs 100 of these 2,000 seeds
	$(HEAP) $(TEST) -run 'TestModel$$' -timeout 0 ./appliance/declare -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),2000)

gate-model: ## random pushes, databases, exceptions, retention, pruning, clock steps, restores and lost quorums with a gate (SEEDS); make unit runs 30 of these 2,000 seeds
	$(HEAP) $(TEST) -run 'TestGateAgreesWithAModel$$' -timeout 0 ./appliance/scans -args -gate-seeds $(or $(SEEDS),2000)

outage-model: ## random releases, update checks, pulls, pruning, restarts and outages at a cache (SEED, SEEDS); make test-all runs 100 of these 1,000 seeds
	$(HEAP) $(TEST) -run 'TestOutageModel$$' -timeout 0 ./appliance/mirror/cache -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),1000)

clones-model: ## random clones, crashes, restores and lost requests with a bucket and backups (SEED, SEEDS); make test-all runs 200 of these 2,000 seeds
	$(HEAP) $(TEST) -run 'TestModel$$' -timeout 0 ./appliance/cluster/history -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),2000)

machines-model: ## random pushes, stops, drains, removals, lost disks and new nodes (SEED, SEEDS); make test-all runs 100 of these 1,000 seeds
	@$(IN_MEMORY) $(TEST) -run 'TestReplacingMachinesLosesNoImage$$' -timeout 0 ./appliance/storage/replicate -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),1000)

streams-model: ## random pushes, oc operations, new owners and outages with image streams (SEED); make unit runs 4 of these 1,000 seeds
	$(HEAP) $(TEST) -run 'TestModel$$' -timeout 0 ./kube/imagestream -args -seed $(or $(SEED),1) -seeds 1000

waiting-model: ## random mixes of bad lines, limits, bad objects, mirrors and other clients (SEED, SEEDS); make test-all runs 30 of these 1,000 seeds
	$(HEAP) $(TEST) -run 'TestTheLawsHoldForMixedFaults$$' -timeout 0 ./test/lines -args -seed $(or $(SEED),1) -seeds $(or $(SEEDS),1000)

# OLDER names a ready program of the previous release, which is otherwise built.
deletions: build ## this program and the previous release delete the same in 20 random registries (SEED, SEEDS, OLDER)
	@$(if $(OLDER),,test/cluster/release older $$(cat test/cluster/upgraded-from) env $(BUILD))
	$(TAGGED),older -v -timeout 0 ./test/deletions \
	  -args -older $(abspath $(or $(OLDER),bin/upgrade/older)) -seed $(or $(SEED),1) -seeds $(or $(SEEDS),20)

drains: build ## drain, update and lose machines of a Kubernetes cluster under pulls and pushes; about 10 minutes
	@$(APT) $(PODS)
	$(call with,PLANE COREDNS) $(TAGGED),kubelet,drains $(AS_ROOT_WITH_PATH) -v -timeout 30m -run TestDrains ./test/kubelet

bundles: build ## carry gigabytes over an air gap while everything is killed; wants 15 GB of disk
	$(TAGGED),bundle -v -timeout 20m ./test/bundle

# EXE names a ready program for Windows, which is otherwise built.
laptop: build ## the program for Windows under wine: bundles, logins, bad paths, a full disk and Ctrl-C (EXE); needs amd64 and user namespaces
	@$(APT) /usr/lib/wine/wine64=wine64 ip=iproute2 unshare=util-linux
	$(if $(EXE),,GOOS=windows GOARCH=amd64 $(BUILD) -ldflags="-s -w $(STAMPS)" -o bin/skerry.exe .)
	$(TAGGED),laptop -exec $(CURDIR)/test/years/isolate -v -timeout 20m ./test/laptop \
	  -args -exe $(abspath $(or $(EXE),bin/skerry.exe))

# LINE is a pattern such as 64k/import. The jobs mostly wait, so all run at once.
lines: build ## each job over thin and dropping lines with real TCP, beside the previous release and skopeo (LINE); 15 minutes, 40 GB of free disk
	@$(APT) ip=iproute2 unshare=util-linux skopeo=skopeo
	@test/cluster/release older $$(cat test/cluster/upgraded-from) env $(BUILD)
	SKERRY_CONFIG=/dev/null $(TAGGED),lines -exec $(CURDIR)/test/years/isolate -v -run 'Campaign/$(LINE)' -parallel 80 \
	  -timeout 30m ./test/lines -args -older $(CURDIR)/bin/upgrade/older

# DISK is a pattern such as LargePush/eMMC.
disks: build ## pushes, pulls and starts on slow disks, and upload rates beside the previous release (DISK); 10 minutes, 10 GB
	@$(APT) $(FUSE) $(EXT4) unshare=util-linux
	@test/cluster/release older $$(cat test/cluster/upgraded-from) env $(BUILD)
	$(TAGGED),disks -exec '$(if $(AS_ROOT),sudo -E) unshare --mount' -v -run '$(DISK)' -timeout 30m \
	  ./test/disks -args -older $(CURDIR)/bin/upgrade/older

# JOBS is a pattern for the names in test/bench/jobs*.go. MEMORY is in MiB for each node. SKERRY names
# another program. The filled registries stay in FILLED, outside the sources, because go and several tests walk those.
# A job ends after JOB_LIMIT, and each size after LIMIT. 100,000 images need 6 GB of disk, and a million need 25 GB, or
# 60 GB with their backup, its restore and its copy. After a failure, BENCH='-continue DIR' runs further jobs on the
# data that it has left.
SIZES     ?= 10000 100000
JOBS      ?= .
MEMORY    ?= 128
JOB_LIMIT ?= 30m
LIMIT     ?= 2h
FILLED    ?= $(HOME)/.cache/skerry-large

LARGE = bin/bench -rows '$(value JOBS)' -memory $(MEMORY) -dir $(FILLED) -skerry $(or $(SKERRY),bin/skerry) \
          -job-timeout $(JOB_LIMIT) -timeout $(LIMIT) $(BENCH)

large: $(if $(SKERRY),,build) ## each job of a large registry under a memory limit (SIZES, JOBS, MEMORY, SKERRY); needs root
	@$(BUILD) -o bin/bench ./test/bench
	@status=0; for images in $(SIZES); do $(LARGE) -jobs $$images || status=1; done; exit $$status

large-cluster: $(if $(SKERRY),,build) ## three such nodes: an upgrade, the leader's death, three new machines and a night's jobs
	@$(BUILD) -o bin/bench ./test/bench
	@test/cluster/release older $$(cat test/cluster/upgraded-from) env $(BUILD)
	@for images in $(SIZES); do $(LARGE) -jobs $$images -nodes 3 -before bin/upgrade/older || exit; done

# The faults for each kind of file, or for the database in make lost-state.
FAULTS ?= 2000

corruption: build ## flipped bits, lost blocks and read errors in each kind of file (FAULTS, SEED); prints the outcomes
	@$(APT) $(FUSE)
	$(TAGGED),crash -v -timeout 0 ./test/corruption -args -faults $(FAULTS) -seed $(or $(SEED),1) -workers 8

lost-state: ## each part of a data directory and each pair as missing, empty and older; then salvages (FAULTS)
	$(HEAP) $(TEST) -run WithLostState -parallel 3 -timeout 0 ./test/node -args -all-losses
	$(HEAP) $(TEST) -v -run Salvage -timeout 0 ./meta -args -salvage-faults $(FAULTS)

# FAULT selects the faults whose names contain it. Without SEED, the seed is random.
CHAOS ?= 1h
NODES ?= 3

chaos: build ## an hour of chaos (CHAOS) among three nodes (NODES); it tells its SEED, to repeat it
	@$(APT) $(NETNS)
	CHAOS=$(CHAOS) SEED=$(SEED) NODES=$(NODES) FAULT='$(FAULT)' $(TAGGED),cluster $(AS_ROOT) -v -run 'TestChaos$$' -timeout 0 ./test/cluster

# LIFE is a pattern for the names of the lives, and YEARS has flags; see test/years/doc.go.
LIFE ?= .

years: ## eleven years without a visit, in simulated time (LIFE, YEARS); needs user namespaces, and compiles everything again
	@$(APT) ip=iproute2 unshare=util-linux
	$(if $(findstring -program,$(YEARS)),,GO=$(GO) test/years/build bin/skerry-years env $(BUILD))
	$(TAGGED),years -exec $(CURDIR)/test/years/isolate -v -run '$(LIFE)' -parallel 7 -timeout 1h ./test/years \
	  -args -program $(CURDIR)/bin/skerry-years $(YEARS)

# The release whose package is installed first.
INSTALLED ?= $(shell cat test/cluster/upgraded-from)

vm: build ## the package on a virtual machine: upgrade, late and full disks, power cuts; needs root on amd64
	@$(APT) debootstrap=debootstrap qemu-system-x86_64=qemu-system-x86 ssh=openssh-client $(EXT4) $(TOUR)
	@rm -rf bin/vm
	old=$$(mktemp -d) && trap 'rm -rf "$$old"' EXIT && git archive $(INSTALLED) | tar -x -C "$$old" && \
	(cd "$$old" && $(filter-out GOFIPS140=%,$(DIST)) -out $(CURDIR)/bin/vm/old -version 1.2.3 -arch amd64 packages)
	$(DIST) -out ../../bin/vm/new -version 1.2.4 -arch amd64 packages
	image=$$(test/vm/image) && SKERRY_VM=$$image $(TAGGED),vm -v -timeout 1h ./test/vm
