# elastic-etcd. "make help" lists the targets.

VERSION ?= $(shell [ -e .git ] && git describe --tags --match 'v[0-9]*' --always --dirty 2>/dev/null || echo dev)
# internal/sys/godebug says why the program has an entry point of its own.
ENTRY   := $(if $(filter linux/amd64 linux/arm64,$(shell go env GOOS)/$(shell go env GOARCH)),-E elastic_etcd_entry)
# Aligning functions on amd64 as on arm64 saves 0.4 MB.
LDFLAGS := -s -w -funcalign=16 $(ENTRY) -X github.com/sttts/elastic-etcd/internal/cli.stamped=$(VERSION) -X github.com/sttts/elastic-etcd/internal/cli.projectURL=$(PROJECT_URL)
CACHE   ?= $(CURDIR)/.cache
BINARY  := $(CURDIR)/bin/elastic-etcd

export ELASTIC_ETCD_TEST_CACHE := $(CACHE)/etcd
export ELASTIC_ETCD_BINARY     := $(BINARY)

# The program, its tests and the checks use the same flags, so that each package is compiled only
# once. grpcnotrace leaves out the trace pages of gRPC, which saves 0.4 MB.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell go env GOFLAGS) -trimpath -tags=grpcnotrace

# Versions of the tools that check the code, each run by "go run".
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0
ACTIONLINT  := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOLANGCI    := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0

# The site needs Node.js 26. On a machine without it, .ci/install puts it into .cache/node.
WITH_NODE    := export PATH="$(CACHE)/node/bin:$$PATH";
SITE_MODULES := site/node_modules/.package-lock.json

# Go's limit for a run of end-to-end suites. It includes the wait for slots.
TIMEOUT ?= 4h

# Runs a command in e2e that prints the output of "go test -json". .ci/run sets REPORT_FLAGS, so that a skip fails.
REPORT = mkdir -p bin && cd e2e && go run ./cmd/report $(REPORT_FLAGS) -log $(CURDIR)/bin/$@.json

# The runtime of each Go program sleeps for microseconds at a time. With a timer slack of a
# millisecond, the kernel wakes the many servers of the tests less often.
SLACK = echo 1000000 2>/dev/null >/proc/self/timerslack_ns;

# Prints dots until the rest of the line has finished.
DOTS = while sleep 2; do printf .; done & trap "kill $$!" EXIT;

GOFMT = test -z "$$(gofmt -l . | tee -a /dev/stderr)" || { echo "run gofmt -w on these"; exit 1; }

.DEFAULT_GOAL := help
.PHONY: help build demo packages site quick test guards test-all suite check compat lint race clean

# Lists the targets marked "###" first, then those marked "##".
help:
	@echo "To begin:"
	@awk -F ':.*### ' '/^[a-z-]+:.*### / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo; echo "More:"
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ### build bin/elastic-etcd: static, trimmed, version stamped
	@go build -ldflags '$(LDFLAGS)' -o $(BINARY) .

demo: export ELASTIC_ETCD_VERSIONS := linked
demo: ### bootstrap a secure cluster, get deleted keys back, replace a lost host (V=1 shows the commands)
	@echo "building elastic-etcd and etcd, which takes minutes once"
	@$(DOTS) $(MAKE) -s build && cd e2e && go run ./cmd/buildetcd linked && go build -ldflags='-s -w' -o ../bin/demo ./cmd/demo
	@echo; bin/demo $(if $(V),-v)

packages: ### build the packages of elastic-etcd and etcd 3.7 in dist/, as deb and rpm, and bin/elastic-etcd (MINORS=3.6 and ARCH=arm64 choose others)
	@VERSION='$(VERSION)' BINARY='$(BINARY)' packaging/packages.sh '$(DIST)'

# VitePress empties this directory, so the environment cannot set it.
SITE_DIR := bin/site
site: $(SITE_MODULES) ## build the manual as a web site with a search in bin/site (needs Node.js 26; PROJECT_URL=... links to the code there, SITE_URL=... is its address)
	@$(WITH_NODE) cd site && npm run -s build -- --outDir '$(abspath $(SITE_DIR))'
	@echo "To read it at http://127.0.0.1:8000, run: python3 -m http.server -b 127.0.0.1 -d $(SITE_DIR)"

$(SITE_MODULES): site/package.json site/package-lock.json
	@$(WITH_NODE) command -v npm >/dev/null || { echo "make site needs Node.js 26 with npm" >&2; exit 1; }
	@$(WITH_NODE) cd site && npm ci

quick: ### before each commit: gofmt, vet and the tests that need no etcd (under two minutes when warm)
	@$(GOFMT)
	@go vet ./...
	@go test -short ./...

# "make quick" and "make check" run vet, which would take a fifth of the time here.
test: ### run the unit tests, and the main paths on real etcd servers and, as root, on a real systemd
	@echo "building elastic-etcd"
	@$(DOTS) $(MAKE) -s build; status=$$?; echo; exit $$status
	@cd e2e && ELASTIC_ETCD_VERSIONS=linked go run ./cmd/buildetcd -etcdutl linked
	@$(SLACK) $(REPORT) -require suite/mainpaths.txt suite/mainpaths.sh

guards: build ## check that each branch of the decision has a case, and run the tests that guard data and the quorum
	@$(MAKE) -s branches RUNS=cases
	@cd e2e/raftsim && go test ./cmd/breaks
	@cd e2e && go run ./cmd/buildetcd -etcdutl 3.6 3.7
	@$(SLACK) $(REPORT) -require suite/guards.txt suite/listed.sh 3.6 guards.txt

test-all: export ELASTIC_ETCD_TEST_CLOCK_PROGRAM := $(CURDIR)/bin/clock/elastic-etcd
test-all: build etcd ### run every test once, on five minor versions of etcd (SUITES='datadir recovery' runs only those)
	@cd e2e && go run ./cmd/buildclock $(ELASTIC_ETCD_TEST_CLOCK_PROGRAM)
	@$(SLACK) $(REPORT) -costs ../bin/costs.txt suite/all.sh $(TIMEOUT) $(SUITES)

suite: build etcd ### run one directory of e2e/suite: SUITE=membership or SUITE=systemd/setup, optionally RUN=regexp
	@[ -n "$(SUITE)" ] && [ -d "e2e/suite/$(SUITE)" ] || { echo "make suite: set SUITE to one of:" $$(e2e/suite/all.sh --list); exit 1; }
	@$(SLACK) cd e2e && go test -tags=grpcnotrace,long -count=1 -p 16 -parallel 1000 -timeout $(TIMEOUT) $(if $(RUN),-v -run '$(value RUN)') ./suite/$(SUITE)/...

check: lint compat race ### run the linters, the compatibility check and the race detector

compat: ## check that each flag, variable, code, JSON key, metric and route in the manual of a release still exists
	@cd e2e && go test -count=1 ./suite/compat

# The cache of golangci-lint has absolute paths, so a shared one reports on the files of another checkout.
lint: export GOLANGCI_LINT_CACHE := $(CURDIR)/bin/golangci-cache
lint:
	@$(GOFMT)
	@for m in . e2e e2e/raftsim contrib/check; do (cd $$m && go vet -tags=grpcnotrace,defects,long ./... && go run $(STATICCHECK) -tags=grpcnotrace,defects,long ./... && go fix -diff -tags=grpcnotrace,defects,long ./... && go mod tidy -diff) || exit 1; done
	@go run $(GOLANGCI) run --disable=govet,staticcheck,unused
	@go run $(ACTIONLINT)
	@.ci/vulncheck $(GOVULNCHECK)

# The packages at the top level start no goroutines.
race:
	@CGO_ENABLED=1 go test -short -race -timeout=30m ./internal/...

clean: ### remove everything that the other targets have built, including the etcd servers
	@rm -rf bin dist .cache site/node_modules

include e2e/Makefile packaging/Makefile.inc
