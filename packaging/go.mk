# How the Makefile calls the go command. make build must also work on macOS, with BSD tools and GNU make 3.81.

GO ?= go

# The program, the tests, the go commands that tests run and lint all have the same flags, so each package is compiled
# only once.
GO_ENV   = CGO_ENABLED=0 GOFIPS140=$(shell cat packaging/gofips140) $(GO_FLAGS)
GO_FLAGS = GOFLAGS="$$GOFLAGS $$(grep -v '^\#' $(CURDIR)/packaging/goflags)"
# The tags of packaging/goflags, for commands that need further tags.
GO_TAGS  = disable_grpc_modules,urfave_cli_no_docs

# The go command, the compiler and the tests need less CPU if they collect their garbage less often.
HEAP    = GOGC=400 GOMEMLIMIT=1GiB
THRIFTY = -toolexec $(CURDIR)/packaging/tools/thrifty

BUILD = $(GO_ENV) $(GO) build $(THRIFTY)
DIST  = $(GO_ENV) $(HEAP) $(GO) run -C packaging/build . -root ../..

# The commit of the sources, which the program adds to its version. Go's own record of it would also depend on the tags
# of the clone. Without git, it is empty.
COMMIT    = $$(git describe --always --abbrev=12 --exclude='*' --dirty=.dirty 2>/dev/null | sed 's/^/+g/')
# A commit from the future would make the program take a right clock for a wrong one.
COMMITTED = $(shell t=$$(git log -1 --format=%ct 2>/dev/null) && [ $$t -le $$(date +%s) ] && echo $$t)
STAMPS    = -X skerry.dev/skerry/appliance/build.stamp=$(COMMIT) -X skerry.dev/skerry/appliance/build.committed=$(COMMITTED)

# The program that tests start. Without this variable, they would build their own.
SKERRY_BINARY ?= $(CURDIR)/bin/skerry
TEST_ENV       = $(GO_ENV) SKERRY_BINARY='$(SKERRY_BINARY)'

# Lint vets the tests. test/tally sets JSON=-json, and counts the events.
CACHED_TEST = $(TEST_ENV) $(GO) test $(THRIFTY) $(JSON) -vet=off
TEST        = $(CACHED_TEST) -count=1
# Further tags follow after a comma, as in $(TAGGED),sites.
TAGGED      = $(TEST) -tags $(GO_TAGS)
IN_MEMORY   = packaging/tools/in-memory env $(HEAP)

# These flags run a test program as root. The user who runs make still builds it.
AS_ROOT           = $(if $(filter 0,$(shell id -u)),,-exec 'sudo -E')
AS_ROOT_WITH_PATH = $(if $(filter 0,$(shell id -u)),,-exec "sudo -E env PATH=$$PATH")
