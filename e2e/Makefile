# What the tests need, and the long runs, which docs/internals/verification.md describes. The Makefile of the repository
# includes this one, so run make there.
ifndef BINARY
$(error run make in the root of the repository)
endif

.PHONY: etcd last-release rootfs patronis bench enumerate histories branches breaks liars versions life screenshot gallery store ceph opentofu
.PHONY: chaos bootstraps scale-to-zero chaos-group chaos-doctor recover patroni verdicts defects fuzz

etcd: ## build the pinned etcd servers for the tests (takes minutes the first time)
	@cd e2e && go run ./cmd/buildetcd

LAST_RELEASE := fb0ddc49
last-release: ## build the last release for the tests of an upgrade (needs the history of the repository)
	@to=$(CACHE)/last-release; [ "$$(cat $$to/commit 2>/dev/null)" = $(LAST_RELEASE) ] || { \
		source=$$(mktemp -d) && trap 'rm -rf "$$source"' EXIT && git archive $(LAST_RELEASE) | tar -xC "$$source" && \
		$(MAKE) -s -C "$$source" build VERSION=$(LAST_RELEASE) BINARY=$$to/elastic-etcd && echo $(LAST_RELEASE) >$$to/commit; }

ROOTS ?= bullseye trixie sid
rootfs: ## build small Debian roots with other versions of systemd for the tests (root only)
	@for suite in $(ROOTS); do e2e/harness/machine/mkroot.sh $$suite $(CACHE)/rootfs/$$suite || exit 1; done

PATRONIS ?= sid trixie
patronis: ## unpack the current Patroni (Debian unstable's) and an old one for the tests (needs apt)
	@for suite in $(PATRONIS); do e2e/harness/cluster/getpatroni.sh $$suite $(CACHE)/patroni/$$suite || exit 1; done

# Prints the table rows that tests and benchmarks log. Failures and skipped tests go to standard error.
ROWS = awk 'BEGIN { print "| what | it takes | beside it | |\n|---|---|---|---|" } \
	/_test.go:[0-9]+: \|/ { sub(/^[^|]*/, ""); print; fflush(); next } \
	/_test.go:|FAIL|NOT TESTED/ { print > "/dev/stderr" } /FAIL/ { bad = 1 } END { exit bad }'
BENCH = go test -v -run '^$$' -timeout 1h

bench: build etcd ## print the table of docs/internals/performance.md, on an idle machine (up to two hours, 10 GB of disk)
	@{ go test -count=1 -v -run '^TestRoundTrips' ./internal/adapter/etcdapi; cd e2e/suite/bench; go test -count=1 -v -run '^TestJoinEntries$$' .; \
		$(BENCH) -bench Size .; \
		$(BENCH) -bench 'Join|Resume|BenchmarkRestart|BenchmarkBootstrap|Generator|Reload|TrialStart|BenchmarkIdle' -benchtime 30x .; \
		$(BENCH) -bench BenchmarkDoctor -benchtime 5x .; \
		$(BENCH) -bench 'Replace|Register|Wait|Defrag' -benchtime 3x .; \
		$(BENCH) -bench Maintenance -benchtime 3x .; \
		$(BENCH) -bench SetupNew -benchtime 3x .; \
		$(BENCH) -bench SelfRepair -benchtime 5x .; \
		$(BENCH) -bench Rolling -benchtime 5x .; \
		$(BENCH) -bench FullCluster -benchtime 1x .; \
		$(BENCH) -bench Waker -benchtime 3x .; \
		$(BENCH) -bench Termination -benchtime 5x .; \
		$(BENCH) -bench DownSince -benchtime 1x .; \
		$(BENCH) -bench 'BenchmarkFrequent|SnapshotLog|KeysBack' -benchtime 1x .; \
		$(BENCH) -bench BenchmarkChanges -benchtime 1x .; \
		$(BENCH) -bench RestoreChanges -benchtime 3x .; \
		$(BENCH) -bench 'DistantBucket|Commands' -benchtime 1x .; \
		$(BENCH) -bench Upload -benchtime 3x .; \
		$(BENCH) -bench 'BenchmarkRewind|SnapshotList' -benchtime 3x .; \
		$(BENCH) -bench BenchmarkData -benchtime 1x .; } | $(ROWS)

# Test the decision on every cluster of up to seven members, and compare the simulator with real etcd (long).
enumerate: build etcd
	@ELASTIC_ETCD_ENUMERATE=7 go test -count=1 -run TestEveryCluster -timeout 30m -v ./joiner
	@ELASTIC_ETCD_ENUMERATE=7 go test -count=1 -run TestCrashAtEveryStep -timeout 4h -v ./internal/testenv/simulator
	@ELASTIC_ETCD_ENUMERATE=3 go test -count=1 -run TestLiar -timeout 4h -v ./internal/testenv/simulator
	@ELASTIC_ETCD_ENUMERATE=5 go test -count=1 -run TestTogether -timeout 4h -v ./internal/testenv/simulator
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

versions: ## like test-all, but on every version of etcd and systemd, and with further seeds and stories (hours)
	@ELASTIC_ETCD_ALL_VERSIONS=1 $(MAKE) -s TIMEOUT=$(if $(SUITES),5h,24h) test-all
	@$(if $(filter units,$(or $(SUITES),units)),$(MAKE) -s month)

.PHONY: month
month: ## save and restore the changes of a simulated month with seeded events (a quarter of an hour)
	@go test -tags=grpcnotrace,long -count=1 -timeout 1h -run '^TestPromiseHoldsForAMonth$$' ./internal/state/frequent

life: build etcd ## take each kind of cluster through a whole life (root, long; KIND=name, SEED=n and STEPS=a,b repeat one)
	@$(SLACK) cd e2e && ELASTIC_ETCD_LIFE_SEEDS=$(filter-out 0,$(SEED)) ELASTIC_ETCD_LIFE_STEPS=$(STEPS) go test -tags=grpcnotrace,long -count=1 -v -parallel 15 -timeout $(TIMEOUT) -run '^TestSystemdWholeLife$$/$(KIND)' ./suite/systemd/life

screenshot: build ## record the README's picture, the transcripts of the guide's commands and the gallery on booted hosts (root; needs make rootfs)
	@cd e2e && go run ./cmd/buildetcd 3.6 3.7
	@cd e2e && go test -count=1 -v -timeout $(TIMEOUT) -run '^TestTranscripts$$' ./suite/systemd/transcripts -update
	@$(MAKE) -s gallery

gallery: build ## record only the screens of the gallery of troubles (root; RUN=regexp chooses some)
	@cd e2e && go test -count=1 -v -timeout $(TIMEOUT) -run '$(value RUN)' ./suite/systemd/gallery -update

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

bootstraps: ROUNDS = 100
bootstraps: build etcd ## kill hosts while they bootstrap from a list: each cluster must be complete, and have its own ID (ROUNDS=n, SEED=n)
	@$(SLACK) cd e2e && ELASTIC_ETCD_BOOTSTRAP_ROUNDS=$(ROUNDS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -count=1 -v -parallel 4 -timeout 12h -run '^TestKilledBootstraps$$' ./suite/bootstrap

# Power off all hosts while clients write, and restore from the bucket (ROUNDS=n).
scale-to-zero:
	@ELASTIC_ETCD_ZERO_ROUNDS=$(ROUNDS) $(MAKE) -s suite SUITE=recovery RUN=TestScaleToZero

# Launch, terminate, kill and reboot the hosts of a group at random (long; EVENTS=n, SEED=n).
EVENTS ?= 100
chaos-group: build etcd
	@$(SLACK) cd e2e && ELASTIC_ETCD_CHAOS_EVENTS=$(EVENTS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -tags=grpcnotrace,long -count=1 -v -timeout 12h -run '^TestChaosGroup$$' ./suite/chaos

# Inject random faults, and compare doctor's outages with what clients saw (root, long; ROUNDS=n, SEED=n, PARALLEL=n clusters simultaneously).
PARALLEL ?= 5
chaos-doctor: ROUNDS = 10
chaos-doctor: build etcd
	@$(SLACK) cd e2e && ELASTIC_ETCD_CHAOS_ROUNDS=$(ROUNDS) ELASTIC_ETCD_CHAOS_SEED=$(filter-out 0,$(SEED)) go test -tags=grpcnotrace,long -count=1 -v -parallel $(PARALLEL) -timeout 12h -run '^TestDoctorChaos$$' ./suite/outages

# Lose most members under load and recover, and compare with etcd's --force-new-cluster (long; ROUNDS=n).
recover: build etcd
	@cd e2e && ELASTIC_ETCD_RECOVER_ROUNDS=$(ROUNDS) go test -count=1 -v -parallel 4 -timeout 12h -run '^TestRecover$$' ./suite/recovery

# Restore and recover etcd below Patroni 3 and 4, and count the rows of PostgreSQL (long; needs make patronis).
patroni: build etcd
	@$(SLACK) cd e2e && go test -tags=grpcnotrace,long -count=1 -v -parallel 2 -timeout 1h -run '^TestNoRowLost' ./suite/patroni

verdicts: ROUNDS = 100
verdicts: build etcd ## kill members under load and on slow disks: elastic-etcd must not refuse sound data, or report that it differs (long; ROUNDS=n on each of 3.4 to 3.7)
	@cd e2e && ELASTIC_ETCD_VERDICT_ROUNDS=$(ROUNDS) ELASTIC_ETCD_ALL_VERSIONS=1 go test -count=1 -v -parallel 4 -timeout 12h -run '^TestVerdictsAfter' ./suite/datadir

defects: build etcd ## build one more old etcd, and check the table of defects against real servers
	@cd e2e && go run ./cmd/buildetcd 3.6.3
	@cd e2e && go test -tags=grpcnotrace,defects -count=1 -v -parallel 4 -timeout 20m -run '^Test(Defects|MoreDefects|PromotionLost|PromotionWarned|UpgradeTooEarly|ReplaceTwoOfFive|ReplaceWithRoom|MovedLearner)$$' ./suite/conformance

FUZZTIME ?= 60s
fuzz: ## fuzz every parser and renderer for FUZZTIME each (long)
	@go test ./... -list '^Fuzz' | awk '/^Fuzz/ { f[n++] = $$1 } /^ok/ { for (i = 0; i < n; i++) print $$2, f[i]; n = 0 }' | \
	while read -r package target; do go test "$$package" -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x || exit 1; done
