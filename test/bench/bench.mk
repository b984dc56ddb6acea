# The benchmarks. README.md has their methods and results. BENCH has further flags.

##@ Benchmarks

PARTS ?= main

figures: build ## measure the figures of the manual into bin/figures, on an idle machine (PARTS)
	@$(APT) strace=strace /usr/bin/time=time /usr/sbin/nginx=nginx /usr/sbin/slapd=slapd skopeo=skopeo
	@$(BUILD) -o bin/bench ./test/bench
	@far=$(DISTRIBUTION) && $(GO_ENV) DISTRIBUTION=$$far/registry TAGS=$(GO_TAGS),bench test/bench/figures $(PARTS)

bench: ## compare Go benchmarks with the commit BASE (default main)
	@$(call with,DEV) packaging/tools/benchcmp $(or $(BASE),main)

bench-peers: build ## the same work against Skerry and distribution's own registry, as a table
	$(GO) run -buildvcs=false ./test/bench $(BENCH)

bench-cluster: build ## the same work against three nodes and against one, as a table
	$(GO) run -buildvcs=false ./test/bench -cluster $(BENCH)

bench-crowd: build ## 500 and 5000 machines pull at once, from Skerry, nginx and distribution; needs root
	@$(APT) /usr/sbin/nginx=nginx
	$(GO) run -buildvcs=false ./test/bench -rounds 3 -timeout 3h $(or $(BENCH),-crowd 500 -crowd 5000)

bench-cache: build ## images of another registry: pulled through Skerry and distribution's proxy, and from there
	@$(APT) $(CLIENTS)
	$(GO) run -buildvcs=false ./test/bench -cache $(BENCH)

bench-distance: build ## bundles, imports, mirrors and sites over a long line, beside oc, crane and skopeo (ROWS='create/skerry')
	@$(APT) skopeo=skopeo strace=strace /usr/bin/time=time
	$(call with,CRANE OC) $(TAGGED),bench -run '^$$' -bench 'Distance/$(ROWS)' -benchtime 1x -timeout 2h ./test/bench

# The pairs of test/bench/delta-pairs, and their compressors.
PAIRS       ?= postgresql typescript maven debian traefik-stripped traefik
COMPRESSORS ?= go6,go1,gzip,klauspost,zstd

bench-deltas: build ## deltas between two releases of real packages, beside zstd --patch-from (PAIRS, COMPRESSORS)
	@$(APT) zstd=zstd npm=npm strip=binutils
	tars=$$(test/bench/delta-pairs $(PAIRS)) && TARS="$$tars" PAIRS='$(PAIRS)' COMPRESSORS='$(COMPRESSORS)' \
	$(TAGGED),bench -run '^$$' -bench Deltas -benchtime 1x -timeout 1h ./test/bench

bench-thin-line: build ## an update of Debian packages over a line of 64 KiB/s, steady and cut every 10 s
	tars=$$(test/bench/delta-pairs debian) && TARS="$$tars" \
	$(TAGGED),bench -run '^$$' -bench ThinLine -benchtime 1x -timeout 15m ./test/bench

bench-sender: build ## the pulls at a registry while it makes a delta, and while it does not
	tars=$$(test/bench/delta-pairs debian) && TARS="$$tars" \
	$(TAGGED),bench -run '^$$' -bench PullsAtASender -benchtime 1x -timeout 15m ./test/bench

bench-bundle: build ## images from a disk: skerry bundle load beside skopeo sync and the disk's own speed
	@$(APT) $(CLIENTS)
	$(GO) run -buildvcs=false ./test/bench -bundle $(BENCH)

bench-load: build ## skerry bundle load beside skopeo sync, both into Debian's Distribution
	@$(APT) $(CLIENTS)
	far=$(DEBIAN_DISTRIBUTION) && \
	$(GO) run -buildvcs=false ./test/bench -bundle -distribution $$far/registry $(BENCH)

bench-migration: ## the last bundle load --streams and kube check beside the first load (BENCH='-images 20000')
	$(TAGGED),bench -v -run TestMigrationTimes -timeout 1h ./appliance/cli -args $(BENCH)

bench-start: build ## the CPU and memory to start a command or a delta worker (BEFORE: the path of an earlier program)
	@$(APT) /usr/bin/time=time
	$(TAGGED),bench -run '^$$' -bench CommandStart -benchtime 100x ./test/bench

bench-catalog: build ## the CPU and memory for filtering an operator catalog of 250 MiB
	@$(APT) /usr/bin/time=time
	$(TAGGED),bench -run '^$$' -bench Catalog -benchtime 1x ./test/bench

bench-kube: build ## what a Kubernetes cluster with image streams costs the registry, and the last release
	@$(APT) $(CLIENTS)
	@test/cluster/programs env $(BUILD)
	$(call with,PLANE STANDINS) \
	$(TAGGED),kube -run '^$$' -bench Cluster -benchtime 1x -timeout 30m ./test/kube -args -release $(CURDIR)/bin/upgrade/older

bench-files: build ## the server's CPU for a file beside the same blob at /v2/ and among 1.2 million, and 20 clients in a file of 8 GB; wants 20 GB of disk
	@$(APT) curl=curl
	FILE_BYTES=8000000000 $(TAGGED),clients -v -run PiecesOfAFile -bench 'FileBesideItsBlob|FileAmongMany' -benchtime 20x -timeout 30m ./test/clients

bench-scans: build ## a first scan beside Trivy, a database of the published size, and 200,000 images; wants 5 GB of disk
	@$(APT) $(SCANS)
	$(call with,MORE_CLIENTS) $(TAGGED),scans -v -run '^$$' -bench . -benchtime 1x -timeout 30m ./test/scans
	$(TAGGED),bench -v -run '^$$' -bench LargeFirstScan -benchtime 1x ./test/bench
	$(TAGGED) -v -run '^$$' -bench Queries/full-allowlist -benchtime 1x ./appliance/scans

bench-logins: build ## the server's CPU for the requests of a user of a directory, beside those of a local account
	@$(APT) /usr/sbin/slapd=slapd
	$(GO) run -buildvcs=false ./test/bench -logins -rounds 30 -slice 200ms -json '' $(BENCH)

bench-idle: build ## CPU, wake-ups and writes of an idle node with probes, beside distribution, and the traffic of three (BENCH='-before OLD')
	@$(APT) strace=strace
	$(GO) run -buildvcs=false ./test/bench -idle $(BENCH)

bench-sites: build ## what 10,000 simulated sites cost a centre; then kills, cuts, restores and old disks (BENCH='-rounds 100')
	$(TAGGED),sites,bench -v -run TestLongRun -timeout 0 ./test/sites -args $(BENCH)
