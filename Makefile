# elastic-etcd. "make help" lists the targets.

VERSION ?= $(shell [ -e .git ] && git describe --tags --match 'v[0-9]*' --always --dirty 2>/dev/null || echo dev)
# Aligning functions on amd64 as on arm64 saves 0.4 MB.
LDFLAGS := -s -w -funcalign=16 -X github.com/sttts/elastic-etcd/cli.stamped=$(VERSION) -X github.com/sttts/elastic-etcd/cli.projectURL=$(PROJECT_URL)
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
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.9.0
ACTIONLINT  := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOLANGCI    := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0

# The end-to-end suites that share slots (see e2e/harness/slots), and those that have no TestMain and run one after another.
SLOT_SUITES  = $(sort $(patsubst e2e/suite/%/main_test.go,%,$(shell find e2e/suite -name main_test.go)))
OTHER_SUITES = $(filter-out $(SLOT_SUITES),$(sort $(patsubst e2e/suite/%/,%,$(dir $(shell find e2e/suite -name '*_test.go')))))
SUITES      ?= $(SLOT_SUITES)

# How many end-to-end tests run at a time. More would not finish sooner, but delay etcd's answers beyond the two seconds that
# elastic-etcd waits for them.
SLOTS ?= $(shell n=$$(nproc); echo $$((n < 8 ? 3 * n : 24)))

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
.PHONY: help build etcd rootfs patronis demo packages quick test guards test-all suite units provisioning othersuites tools endtoend check compat lint golangci race histories branches breaks liars versions bench enumerate chaos chaos-group scale-to-zero chaos-doctor recover patroni verdicts defects fuzz tour life screenshot store ceph opentofu clean

# Lists the targets marked "###" first, then those marked "##". docs/internals/verification.md describes the other long runs.
help:
	@echo "To begin:"
	@awk -F ':.*### ' '/^[a-z-]+:.*### / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo; echo "More:"
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ### build bin/elastic-etcd: static, trimmed, version stamped
	@go build -ldflags '$(LDFLAGS)' -o $(BINARY) .

etcd: ## build the pinned etcd servers for the tests and the demo (takes minutes the first time)
	@cd e2e && go run ./cmd/buildetcd

ROOTS ?= bullseye trixie sid
rootfs: ## build small Debian roots with other versions of systemd for the tests (root only)
	@for suite in $(ROOTS); do e2e/harness/machine/mkroot.sh $$suite $(CACHE)/rootfs/$$suite || exit 1; done

PATRONIS ?= sid trixie
patronis: ## unpack the current Patroni (Debian unstable's) and an old one for the tests (needs apt)
	@for suite in $(PATRONIS); do e2e/harness/cluster/getpatroni.sh $$suite $(CACHE)/patroni/$$suite || exit 1; done

demo: ### bootstrap a secure cluster, get deleted keys back, replace a lost host (V=1 shows the commands)
	@echo "building elastic-etcd and etcd 3.6.18, which takes minutes once"
	@$(DOTS) $(MAKE) -s build && cd e2e && go run ./cmd/buildetcd 3.6.18 && go build -o ../bin/demo ./cmd/demo
	@echo; bin/demo $(if $(V),-v)

packages: ### build the packages of elastic-etcd and etcd 3.7 in dist/, as deb and rpm, and bin/elastic-etcd (MINORS=3.6 and ARCH=arm64 choose others)
	@VERSION='$(VERSION)' BINARY='$(BINARY)' packaging/packages.sh '$(DIST)'

quick: ### before each commit: gofmt, vet and the tests that need no etcd (under two minutes when warm)
	@$(GOFMT)
	@go vet ./...
	@go test -short ./...

# "make quick" and "make check" run vet, which would take a fifth of the time here.
test: ### run the unit tests, and the main paths on real etcd servers and, as root, on a real systemd
	@echo "building elastic-etcd"
	@$(DOTS) $(MAKE) -s build; status=$$?; echo; exit $$status
	@cd e2e && go run ./cmd/buildetcd -etcdutl 3.6 3.7
	@$(SLACK) $(REPORT) -require suite/mainpaths.txt suite/mainpaths.sh $(SLOTS)

guards: build ## run the end-to-end tests that guard data and the quorum (e2e/suite/guards.txt)
	@cd e2e && go run ./cmd/buildetcd -etcdutl 3.6 3.7
	@$(SLACK) $(REPORT) -require suite/guards.txt suite/listed.sh $(SLOTS) guards.txt

# One after another, because compilers would take the processors away from the clusters.
test-all: ### run all tests except the tour, on five minor versions of etcd (over an hour)
	@$(MAKE) -s -j1 units provisioning othersuites endtoend

suite: build etcd ### run one directory of e2e/suite: SUITE=membership or SUITE=systemd/setup, optionally RUN=regexp
	@[ -n "$(SUITE)" ] && [ -d "e2e/suite/$(SUITE)" ] || { echo "make suite: set SUITE to one of:" $$(cd e2e/suite && find * -name '*_test.go' -exec dirname {} + | sort -u); exit 1; }
	@$(SLACK) cd e2e && ELASTIC_ETCD_TEST_SLOTS=$(SLOTS) go test -count=1 -p 16 -parallel $(SLOTS) -timeout $(TIMEOUT) $(if $(RUN),-v -run '$(value RUN)') ./suite/$(SUITE)/...

# The unit tests with their larger enumerations, the branches of the decision, and the raft simulation.
RAFTSIM = go -C raftsim test -json -count=1
units:
	@export ELASTIC_ETCD_ENUMERATE=usual; $(REPORT) go -C .. test -json ./...
	@$(MAKE) -s branches RUNS=cases
	@$(REPORT) $(RAFTSIM) ./...
	@$(REPORT) $(RAFTSIM) $(ETCD_3.5) -run 'TestHistories|TestVerdicts' .
	@$(REPORT) $(RAFTSIM) $(ETCD_3.7) -run 'TestHistories|TestVerdicts' .

# The packages, and the files in contrib.
provisioning: build
	@$(REPORT) go -C ../contrib/check test -json -count=1 -timeout 45m ./...

# The tests of the harness choose their versions themselves. With -p 1, nothing compiles while a suite runs.
othersuites: build etcd
	@unset ELASTIC_ETCD_ALL_VERSIONS; $(REPORT) go test -json -count=1 ./cmd/... ./etcds/... ./harness/...
	@$(REPORT) go test -json -count=1 -p 1 -timeout $(TIMEOUT) $(OTHER_SUITES:%=./suite/%)

# Builds what tests in SUITES would otherwise compile while clusters run. For most programs, that only fills Go's cache.
tools endtoend tour: export ELASTIC_ETCD_TEST_CLOCK_PROGRAM := $(CURDIR)/bin/clock/elastic-etcd
tools:
	@cd e2e && go run ./cmd/buildclock $(ELASTIC_ETCD_TEST_CLOCK_PROGRAM)
	@$(if $(filter systemd/provisioning,$(SUITES)),go test -c -o /dev/null ./cli && go -C contrib/check build -o /dev/null github.com/coreos/butane/internal)

endtoend: build etcd tools
	@$(SLACK) $(REPORT) -slowest 10 suite/run.sh $(SLOTS) '$(SUITES)' -test.shuffle=on -test.timeout=$(TIMEOUT)

# The packages that start goroutines. For the others the race detector has nothing to do.
CONCURRENT := ./boundedfile ./certfile ./cli ./datadir ./discovery/... ./etcdapi ./internal/... ./preflight

check: lint compat race ### run the linters, the compatibility check and the race detector

compat: ## check that every Go identifier, flag, variable, code, JSON key, metric and route of a release still exists
	@cd e2e && go test -count=1 ./suite/compat

lint:
	@$(GOFMT)
	@for m in . e2e e2e/raftsim contrib/check; do (cd $$m && go vet -tags=grpcnotrace,defects,tour ./... && go run $(STATICCHECK) -tags=grpcnotrace,defects,tour ./... && go mod tidy -diff) || exit 1; done
	@go run $(ACTIONLINT)
	@.ci/vulncheck $(GOVULNCHECK)

golangci: ## run the linters of .golangci.yml (the first time builds them, which takes minutes)
	@go run $(GOLANGCI) run

race:
	@CGO_ENABLED=1 go test -short -race $(CONCURRENT)

# Prints the table rows that tests and benchmarks log. Failures and skipped tests go to standard error.
ROWS = awk 'BEGIN { print "| what | it takes | beside it | |\n|---|---|---|---|" } \
	/_test.go:[0-9]+: \|/ { sub(/^[^|]*/, ""); print; fflush(); next } \
	/_test.go:|FAIL|NOT TESTED/ { print > "/dev/stderr" } /FAIL/ { bad = 1 } END { exit bad }'
BENCH = go test -run '^$$' -timeout 30m

bench: build etcd ## print the table of docs/internals/performance.md, on an idle machine (55 minutes, 10 GB of disk)
	@{ go test -count=1 -v -run '^TestRoundTrips' ./etcdapi; cd e2e/suite/bench; go test -count=1 -v -run '^TestJoinEntries$$' .; \
		$(BENCH) -bench Size .; \
		$(BENCH) -bench 'Join|Resume|Restart|BenchmarkBootstrap|Generator|Reload|TrialStart|BenchmarkIdle' -benchtime 30x .; \
		$(BENCH) -bench BenchmarkDoctor -benchtime 5x .; \
		$(BENCH) -bench 'Replace|Register|Wait|Defrag' -benchtime 3x .; \
		$(BENCH) -bench Maintenance -benchtime 3x .; \
		$(BENCH) -bench SetupNew -benchtime 3x .; \
		$(BENCH) -bench Rolling -benchtime 5x .; \
		$(BENCH) -bench FullCluster -benchtime 1x .; \
		$(BENCH) -bench Waker -benchtime 3x .; \
		$(BENCH) -bench Termination -benchtime 5x .; \
		$(BENCH) -bench DownSince -benchtime 1x .; \
		$(BENCH) -bench 'BenchmarkFrequent|SnapshotLog' -benchtime 1x .; \
		$(BENCH) -bench Upload -benchtime 3x .; \
		$(BENCH) -bench 'BenchmarkRewind|SnapshotList' -benchtime 3x .; \
		$(BENCH) -bench BenchmarkData -benchtime 1x .; } | $(ROWS)

# Test the decision on every cluster of up to seven members, and compare the simulator with real etcd (long).
enumerate: build etcd
	@ELASTIC_ETCD_ENUMERATE=7 go test -count=1 -run TestEveryCluster -timeout 30m -v ./joiner
	@ELASTIC_ETCD_ENUMERATE=7 go test -count=1 -run TestCrashAtEveryStep -timeout 4h -v ./joiner/simulator
	@ELASTIC_ETCD_ENUMERATE=3 go test -count=1 -run TestLiar -timeout 4h -v ./joiner/simulator
	@ELASTIC_ETCD_ENUMERATE=5 go test -count=1 -run TestTogether -timeout 4h -v ./joiner/simulator
	@cd e2e/raftsim && ELASTIC_ETCD_DEPTH=2 go test -count=1 -timeout 24h -v -run TestEveryFault .
	@cd e2e && ELASTIC_ETCD_ENUMERATE=7 go test -count=1 -parallel 4 -timeout 30m -v -run TestSimulator ./suite/conformance

# Flags that build the raft simulation with the raft library and the rules of another minor version of etcd.
ETCD_3.5 := -modfile=go.35.mod -tags=grpcnotrace,etcd35
ETCD_3.7 := -modfile=go.37.mod -tags=grpcnotrace,etcd37

ETCD ?= 3.6
COUNT ?= 1000000
SEED ?= 0
histories: ## simulate COUNT random histories of real raft nodes, starting at SEED, or one HISTORY (ETCD=3.5, 3.6 or 3.7; 35 minutes)
	@cd e2e/raftsim && go test -c $(ETCD_$(ETCD)) -o ../../bin/histories-$(ETCD).test .
	@cd e2e/raftsim && $(if $(HISTORY),ELASTIC_ETCD_HISTORY='$(HISTORY)' ../../bin/histories-$(ETCD).test -test.v -test.run TestHistories,./search.sh ../../bin/histories-$(ETCD).test $(SEED) $(COUNT))

RUNS ?= cases histories
branches: $(RUNS:%=bin/%.cover) ## check that the cases and 50,000 histories together cover every branch of the decision
	@cd e2e/raftsim && go run ./cmd/branches $(foreach run,$(RUNS),$(run)=../../bin/$(run).cover)

.PHONY: bin/cases.cover bin/histories.cover
bin/cases.cover: # skips the proofs, so that the coverage does not depend on z3
	@mkdir -p bin && go test -short -skip Proofs -coverprofile=$@ ./joiner
bin/histories.cover:
	@mkdir -p bin && cd e2e/raftsim && ELASTIC_ETCD_HISTORIES=50000 go test -coverpkg=github.com/sttts/elastic-etcd/joiner -coverprofile=../../$@ -timeout 1h -run 'TestHistories|TestEveryReason' .

# Break the safety rules on purpose, one line at a time: a test must detect each change (long).
# LAYER=histories runs only that layer of tests, and BREAK=words only the changes with that name.
breaks:
	@cd e2e/raftsim && go run ./cmd/breaks -only=$(LAYER) -named='$(BREAK)'

# Test real clusters against every false answer of the suite "hostile". "make test-all" uses a third of them.
liars: build etcd
	@cd e2e && ELASTIC_ETCD_LIES=all go test -count=1 -v -parallel 6 -timeout 2h -run '^Test(Liar|Forged)' ./suite/hostile

versions: ## run every end-to-end test on every version of etcd and systemd; "make test-all" picks one for most tests (long)
	@ELASTIC_ETCD_ALL_VERSIONS=1 $(MAKE) -s -j1 TIMEOUT=12h othersuites endtoend tour

# The tour consists of all tests with the build tag tour, and of one test that ELASTIC_ETCD_RESTARTS extends. Its
# tests with random faults or steps get one fixed seed. Its tests boot many hosts, so they get a third of the slots.
TOUR     = $(shell grep -rlx '//go:build tour' e2e/suite | xargs sed -n 's/^func \(Test[[:alnum:]_]*\).*/\1/p' | tr '\n' '|')TestSystemdRolloutsUnderPatroni
TOUR_ENV = ELASTIC_ETCD_RESTARTS=5 ELASTIC_ETCD_CHAOS_SEED=1 ELASTIC_ETCD_CHAOS_EVENTS=30 ELASTIC_ETCD_CHAOS_ROUNDS=10 ELASTIC_ETCD_LIFE_SEEDS=1
tour: build etcd tools ## install hosts in every way that the manual describes, and run its other commands (root, long)
	@$(if $(filter bootstrap,$(SUITES)),GOARCH=arm64 go build -o /dev/null .)
	@$(if $(filter systemd/operations,$(SUITES)),go -C e2e/etcds/3.6 build -o /dev/null go.etcd.io/etcd/etcdctl/v3)
	@$(SLACK) export $(TOUR_ENV) TAGS=tour; $(REPORT) -slowest 10 suite/run.sh $$((($(SLOTS) + 2) / 3)) '$(SUITES)' -test.run='^($(TOUR))$$' -test.timeout=$(TIMEOUT)

life: build etcd ## take each kind of cluster through a whole life (root, long; KIND=name, SEED=n and STEPS=a,b repeat one)
	@$(SLACK) cd e2e && ELASTIC_ETCD_LIFE_SEEDS=$(filter-out 0,$(SEED)) ELASTIC_ETCD_LIFE_STEPS=$(STEPS) go test -tags=grpcnotrace,tour -count=1 -v -parallel $$((($(SLOTS) + 2) / 3)) -timeout $(TIMEOUT) -run '^TestSystemdWholeLife$$/$(KIND)' ./suite/systemd/life

screenshot: build ## record the README's picture and the transcripts of the guide's commands on booted hosts (root; needs make rootfs)
	@cd e2e && go run ./cmd/buildetcd 3.6 3.7
	@cd e2e && go test -count=1 -v -timeout $(TIMEOUT) -run '^TestTranscripts$$' ./suite/systemd/transcripts -update

store: ## test whether your S3 store can hold tokens and snapshots: BUCKET='s3://BUCKET/PREFIX?endpoint=URL' (without it, MinIO)
	@cd e2e && go test -count=1 -v -timeout 1h ./suite/stores -bucket="$$BUCKET"

ceph: ## run that test on Ceph (root; needs Debian's radosgw, ceph-mon and ceph-osd)
	@cd e2e && go test -count=1 -v -exec $(CURDIR)/e2e/suite/stores/ceph.sh ./suite/stores

opentofu: build ## validate contrib/opentofu, and apply it to a mock of AWS (needs micromamba and cloud-init; installs 2 GB)
	@[ -x $(CACHE)/opentofu/bin/tofu ] || micromamba create -q -y -p $(CACHE)/opentofu -c conda-forge opentofu terraform-provider-aws moto flask flask-cors
	@contrib/check/opentofu.sh $(CACHE)/opentofu $(BINARY)

ROUNDS ?= 20
chaos: build etcd ## bootstrap, grow and repair clusters under random faults (root, long; ROUNDS=n, SEED=n repeats a round)
	@$(SLACK) cd e2e && ELASTIC_ETCD_CHAOS_ROUNDS=$(ROUNDS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -count=1 -v -p 1 -parallel 8 -timeout 12h -run '^Test(Chaos$(if $(filter-out 0,$(SEED)),,|Faults|Crash))$$' ./suite/chaos ./suite/membership

# Power off all hosts while clients write, and restore from the bucket (ROUNDS=n).
scale-to-zero:
	@ELASTIC_ETCD_ZERO_ROUNDS=$(ROUNDS) $(MAKE) -s suite SUITE=recovery RUN=TestScaleToZero

# Launch, terminate, kill and reboot the hosts of a group at random (long; EVENTS=n, SEED=n).
EVENTS ?= 100
chaos-group: build etcd
	@$(SLACK) cd e2e && ELASTIC_ETCD_CHAOS_EVENTS=$(EVENTS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -tags=grpcnotrace,tour -count=1 -v -timeout 12h -run '^TestChaosGroup$$' ./suite/chaos

# Inject random faults, and compare doctor's outages with what clients saw (root, long; ROUNDS=n, SEED=n, PARALLEL=n clusters simultaneously).
PARALLEL ?= 5
chaos-doctor: ROUNDS = 10
chaos-doctor: build etcd
	@$(SLACK) cd e2e && ELASTIC_ETCD_CHAOS_ROUNDS=$(ROUNDS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -tags=grpcnotrace,tour -count=1 -v -parallel $(PARALLEL) -timeout 12h -run '^TestDoctorChaos$$' ./suite/outages

# Lose most members under load and recover, and compare with etcd's --force-new-cluster (long; ROUNDS=n).
recover: build etcd
	@cd e2e && ELASTIC_ETCD_RECOVER_ROUNDS=$(ROUNDS) go test -count=1 -v -parallel 4 -timeout 12h -run '^TestRecover$$' ./suite/recovery

# Restore and recover etcd below Patroni 3 and 4, and count the rows of PostgreSQL (long; needs make patronis).
patroni: build etcd
	@$(SLACK) cd e2e && go test -tags=grpcnotrace,tour -count=1 -v -parallel 2 -timeout 1h -run '^TestNoRowLost' ./suite/patroni

verdicts: ROUNDS = 100
verdicts: build etcd ## kill members under load and on slow disks: elastic-etcd must not refuse data on which etcd starts (long; ROUNDS=n on each of 3.4 to 3.7)
	@cd e2e && ELASTIC_ETCD_VERDICT_ROUNDS=$(ROUNDS) ELASTIC_ETCD_ALL_VERSIONS=1 go test -count=1 -v -parallel 4 -timeout 12h -run '^TestVerdictsAfterKills$$' ./suite/datadir

defects: build etcd ## build one more old etcd, and check the table of defects against real servers
	@cd e2e && go run ./cmd/buildetcd 3.6.3
	@cd e2e && go test -tags=grpcnotrace,defects -count=1 -v -parallel 4 -timeout 20m -run '^Test(Defects|MoreDefects|PromotionLost|PromotionWarned|UpgradeTooEarly|ReplaceTwoOfFive|ReplaceWithRoom|MovedLearner)$$' ./suite/conformance

FUZZTIME ?= 60s
fuzz: ## fuzz every parser and renderer for FUZZTIME each (long)
	@go test ./... -list '^Fuzz' | awk '/^Fuzz/ { f[n++] = $$1 } /^ok/ { for (i = 0; i < n; i++) print $$2, f[i]; n = 0 }' | \
	while read -r package target; do go test "$$package" -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x || exit 1; done

clean: ### remove everything that the other targets have built, including the etcd servers
	@rm -rf bin dist .cache

include packaging/Makefile.inc
