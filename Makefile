# make run     builds and starts Skerry
# make quick   tests the packages that you have changed
# make test    runs Skerry's own tests, which need Go and make, and no root
# make help    lists all targets, also those of the included files

include packaging/go.mk packaging/tools/tools.mk
include test/stages.mk test/campaigns.mk test/bench/bench.mk

# Each stage of test/stages.mk is in one row. CI runs test, base and one share (ADR 176).
# Of the stages that are joined by +, two run at once. The others measure how long clients wait, so they run alone.
# So does cluster, except for lint, which has a low priority.
stages.test    = unit+sites+crash+conformance
stages.base    = cluster+lint
stages.share-1 = race
stages.share-2 = packaging+storage+console+boot
stages.share-3 = kube+runtimes+system+directories+alerts+acme kubelet
stages.share-4 = clients+all-rounds+powerloss+corruption-slice upgrades

SHARES = share-1 share-2 share-3 share-4
ROWS   = test base $(SHARES)

SUMMARY ?= bin/summary
TALLY    = mkdir -p $(dir $(SUMMARY)) && bin/tally -summary $(SUMMARY) -at-once 2

.DEFAULT_GOAL := check
.PHONY: $(SHARES) $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST))

##@ Start here

DATA   ?= data
LISTEN ?= localhost:5000
PORT   ?= 5001

run: needs-linux build ## build, and serve https://localhost:5000 with its data under ./data (LISTEN, DATA)
	bin/skerry serve --data $(DATA) --listen $(LISTEN)

test: build tally ## unit tests, the real binary, conformance, crashes, sites and old data; ends with "N passed, N failed"
	@$(TALLY) $(stages.test)

build: ## the static binary, bin/skerry, reproducible
	@[ -e bin/skerry ] || echo "Building bin/skerry. The first build on a machine takes several minutes."
	@$(GO_ENV) packaging/tools/progress $(GO) build -v $(THRIFTY) -ldflags="-s -w $(STAMPS)" -o bin/skerry .

cluster-demo: needs-linux build ## build, and serve one registry by three nodes on 127.0.0.1:5001 to 5003, with data under ./data/demo (PORT)
	@packaging/demo/cluster bin/skerry $(DATA)/demo $(PORT)

needs-linux:
	@[ "$$(uname -s)" = Linux ] || { \
	  echo "Skerry's server needs Linux. Here, make build writes bin/skerry, which manages a registry and creates bundles."; \
	  exit 1; } >&2

##@ Develop

quick: tally ## the unit tests of the changed packages (BASE), or of PKG (TAGS=a,b); RUN selects tests
	@[ -z "$(TAGS)" ] || [ -n "$(PKG)" ] || { echo "TAGS needs PKG, as in: make quick PKG=./test/sites TAGS=sites"; exit 1; }
	@packages="$(or $(PKG),$$(test/changed $(BASE)))" && PKG=$$packages bin/tally quick-tests

# The stage of make quick. Only tests with a tag or with the package test/skerry may start the program.
quick-tests: export SKERRY_CONFIG = /dev/null
quick-tests:
	@imports=$$($(GO) list -buildvcs=false -tags '$(TAGS)' -f '{{.Imports}} {{.TestImports}} {{.XTestImports}}' $(PKG)) && \
	if [ -n "$(TAGS)" ] || echo "$$imports" | grep -q /test/skerry; then $(MAKE) build; fi
	@$(IN_MEMORY) $(CACHED_TEST) -tags '$(GO_TAGS),$(TAGS)' -p 4 -parallel 4 \
	  $(if $(value RUN),-run '$(value RUN)',-skip "$(LONG)") $(PKG)

check: build lint unit ## lint and all unit tests

env: ## the flags of make build for your own go commands and your editor: eval "$(make env)"
	@export $(GO_ENV) && echo export CGO_ENABLED=$$CGO_ENABLED GOFIPS140=$$GOFIPS140 GOFLAGS=\"-vet=off $$GOFLAGS\"

fmt: ## rewrite the files as lint wants them formatted
	$(call with,LINTER) golangci-lint fmt

licenses: ## regenerate the text of skerry licenses, after a change of the modules or the console's assets
	$(TEST) -run UpToDate ./appliance/build/licenses -update

chart: ## copy the manifests of packaging/kubernetes into the chart, after a change of them
	packaging/tools/chart-files packaging/helm

clean: ## remove bin and dist; the data of make run stays
	rm -rf bin dist

help: ## this list
	@awk -F ':.*## ' '/^##@ /{printf "%s%s:\n", gap, substr($$0, 5); gap = "\n"} \
	  sub(/^..SHARES.:/, "share-N:") || /^[a-z-]+:.*## /{printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ All tests, and their parts in CI

test-all: machine build tally ## make test, the base and all shares
	@$(TALLY) $(foreach row,$(ROWS),$(stages.$(row)))

base: machine build tally ## the stages that every CI run has after make test
	@$(TALLY) $(stages.base)

$(SHARES): machine build tally ## one share of the other stages
	@$(TALLY) $(stages.$@)

stages: ## list the stages of make test, of the base and of each share
	@$(foreach row,$(ROWS),echo '$(row): $(subst +, ,$(stages.$(row)))';)

machine: ## list what this machine lacks for the base and the shares
	@packaging/tools/machine

tally:
	@$(BUILD) -o bin/tally ./test/tally

##@ Release

# The publisher's home page (a URL) and contact (NAME <ADDRESS>) are optional.
RELEASE = $(DIST) -out ../../dist -version '$(VERSION)' -homepage "$$HOMEPAGE" -maintainer "$$MAINTAINER"

dist: ## all files of a release, with the programs for Windows and macOS, in dist/ (VERSION, HOMEPAGE, MAINTAINER, SIGNING_KEY)
	@rm -f dist/skerry_* dist/SHA256SUMS*
	$(RELEASE) -laptops -key '$(abspath $(SIGNING_KEY))' release

image: ## the image for both architectures as an OCI layout, dist/image (VERSION, HOMEPAGE, MAINTAINER)
	$(RELEASE) image

vuln: ## known vulnerabilities that our code reaches (asks vuln.go.dev)
	@$(call with,DEV) govulncheck ./...
