# The parts of test-all, and the tests that it leaves out. The Makefile includes this file.

.PHONY: lint-scripts test-rust reference test-rest test-chaos test-cluster test-slow test-race test-kubernetes test-timed test-short test-packages test-slurm
.PHONY: test-pairs test-release-candidate compat test-mutations test-planted test-ecosystem test-parallelcluster test-differential test-migration test-fidelity test-kubelet test-node test-gpu test-gpu-archive torture fuzz bench bench-peers bench-containers soak

##@ Longer tests and benchmarks

# Beside compilers, real clusters miss their heartbeats and deadlines.
test-rest: plugins ## after make test, run the rest of test-all
	@sh test/scripts/list-skips.sh $(MAKE) --no-print-directory --keep-going --jobs 1 RACED=core \
		test-slow test-race test-kubernetes test-slurm test-chaos test-cluster test-timed

test-cluster: plugins
	@go $(GOTEST) -skip '^Test(Smoke|Timed|Chaos(Disaster)?$$)' ./test/e2e

CHAOS_SEEDS ?= $(ROWEL_SEEDS)

test-chaos: plugins
	@ROWEL_SEEDS='$(CHAOS_SEEDS)' go $(GOTEST) -run '^TestChaos(Disaster)?$$' ./test/e2e

# The race detector runs the core's packages that start goroutines.
UNRACED = core core/cluster core/config core/plugin/meter core/scaffold core/scheduler/internal/% core/state \
	core/trial core/wire core/internal/%gen $(filter-out %/btree %/delta %/readahead,$(wildcard core/state/internal/*))

# The scheduler's slow tests start none, so it leaves those to test-slow.
RACED_IF_QUICK = core/scheduler

# $(call raced,DIRECTORIES) gives those of them and below them.
raced = $(if $(1),$(filter-out $(UNRACED),$(patsubst $(MODULE)/%,%,$(shell go list $(1:%=./%/...)))))

$(SLOW_TESTS):
	@$(MAKE) --no-print-directory test

# Each line of the file is a package and a test. RACED has the directories for which test-race runs too.
ELSEWHERE = test/ecosystem $(filter-out $(RACED_IF_QUICK),$(call raced,$(RACED)))

test-slow: plugins $(SLOW_TESTS)
	@test -s $(SLOW_TESTS) || { echo "$(SLOW_TESTS) lists no tests: run make test first" >&2; exit 1; }
	@go $(GOTEST) $(OVERLAP) -run "^($$(cut -d' ' -f2 $(SLOW_TESTS) | sort -u | paste -sd'|'))$$" \
		$(filter-out $(ELSEWHERE:%=./%),$(sort $(shell cut -d' ' -f1 $(SLOW_TESTS))))

# Compiling plugins takes six times as long under the detector, and hashicorp/raft's updateLastAppended reads a server's
# ID while its address changes. The linker may take generic code such as sync.Map's from these packages, so their atomic
# operations must remain calls: otherwise the detector reports false races anywhere in the program.
# The detector slows every call, so all of our packages keep their inlining.
UNWATCHED = github.com/tetratelabs/wazero/... github.com/hashicorp/raft $(MODULE)/core/plugin/meter
RACETEST  = $(GOTEST) $(OVERLAP) -exec 'env -u GOEXPERIMENT' -race -gcflags=work=-dwarf=false $(UNWATCHED:%='-gcflags=%=-race=false -d=ssa/intrinsics/off')
RACE     ?= core

# Without the detector, those packages would allocate through functions that it does not see, and it would report the reuse of
# memory as a race. The builds that tests start keep the default.
RACE_GO = GOEXPERIMENT=nosizespecializedmalloc go

# By default, every process built with -race sleeps for a second when it exits.
test-race: export GORACE = atexit_sleep_ms=0
test-race: plugins ## run the race detector on RACE="core/api core/agent", by default on all of core
	@packages='$(addprefix ./,$(filter-out $(RACED_IF_QUICK),$(call raced,$(RACE))))'; \
	test '$(RACE)' = $(RACED_IF_QUICK) || $(RACE_GO) $(RACETEST) $${packages:?RACE names no package that the race detector runs}
	@$(if $(filter core $(RACED_IF_QUICK),$(RACE)),$(RACE_GO) $(RACETEST) -short ./$(RACED_IF_QUICK))

test-kubernetes: plugins
	@go -C kubernetes/test $(GOTEST) ../...

# Data that the earlier stages left unwritten would delay the controllers' fsync.
test-timed: plugins ## run the tests that assert a duration, one at a time; the machine must be idle
	@sync --file-system "$${TMPDIR:-/tmp}"
	@go $(GOTEST) -parallel 1 -run '^TestTimed' ./test/e2e

reference: plugins ## generate the pages of docs/reference from the source
	ROWEL_UPDATE_REFERENCE=1 go $(GOTEST) -run 'Reference|ManualIsMade' ./cmd/rowel ./cmd/rowel/internal/slurm/slurmcmd ./cmd/rowel/internal/slurm/slurmrest \
		./cmd/rowel/internal/replay/simulatecmd ./core/controller ./sdk/abi ./test/differential ./test/structure

LINTED_SCRIPTS = .ci/run core/buildinfo/version.sh test/scripts/*.sh test/testdata/*.sh test/differential/testdata/move/*.sh test/differential/testdata/fidelity/*.sh \
	$(patsubst %,test/%/testdata/*.sh,compat ecosystem differential install/systemd install/release node) \
	test/ecosystem/testdata/pytorch/*.sh test/differential/testdata/rerun/*.sh test/gpu/stage.sh test/gpu/testdata/*.sh test/node/run.sh test/node/testdata/guest/usr/local/sbin/* \
	$(addprefix deploy/package/,*.sh preinst postinst prerm postrm slurm/postinst slurm/prerm) \
	test/ecosystem/testdata/parallelcluster/*.sh kubernetes/test/kubelet/run.sh kubernetes/test/kubelet/testdata/guest/init

lint-scripts: ## run shellcheck, ruff and eslint
	shellcheck $(wildcard $(LINTED_SCRIPTS))
	ruff check -q --no-cache test/ecosystem/testdata/parallelcluster test/ecosystem/testdata/pytorch
	npm run --silent --prefix test/testdata/browser lint

RUST_TARGET_DIR ?= $(CURDIR)/bin/rust

test-rust: export CARGO_TARGET_DIR = $(RUST_TARGET_DIR)
test-rust: ## lint and test the Rust SDK
	cd sdk/rust && cargo fmt --check
	cd sdk/rust && cargo clippy -q --all-targets -- -D warnings
	cd sdk/rust && cargo clippy -q --target wasm32-unknown-unknown -- -D warnings
	cd sdk/rust && cargo test -q --lib

test-short: test

test-packages: plugins
	@go $(GOTEST) $(filter-out $(MODULE)/test/e2e $(MODULE)/test/ecosystem,$(shell go list ./...))

test-slurm: plugins
	@go $(GOTEST) ./test/ecosystem

# apidiff is used as a library, so go.mod pins it (golang.org/x/exp).
compat: plugins ## check compatibility with the last release's programs and every release's data; needs the git history
	CI=true go test $(TEST_OPTIONS) $(TAGS),compat -parallel 4 ./test/compat -buf '$(RUN_BUF)' $(TESTFLAGS)
	CI=true go test $(TEST_OPTIONS) $(TAGS),compat -run '^Test(RollingUpgrade|UpgradeOfStores|ReleasedManual|.*OlderAgents)' ./test/e2e $(filter-out -update,$(TESTFLAGS))

test-mutations: plugins ## check that each timed test fails when its watcher is disabled; some require root
	go $(GOTEST) -v -run '^TestMutations$$' ./test/e2e -mutate

test-ecosystem: plugins ## install third-party Slurm clients from Debian and conda-forge and test with them; requires root
	CI=true test/scripts/tools.sh go $(GOTEST) -parallel 2 $(TAGS),ecosystem ./test/ecosystem -skip '^TestParallelCluster$$'

test-parallelcluster: plugins ## run the cloud scripts in PARALLELCLUSTER=DIR, the src directory of aws-parallelcluster-node; requires root
	bash -c '. test/scripts/tools.sh && install_python ROWEL_TEST_PYTHON_AWS boto3=1.43.107 retrying=1.4.2 && "$$@"' - \
		env CI=true PARALLELCLUSTER=$(abspath $(PARALLELCLUSTER)) go $(GOTEST) $(TAGS),ecosystem -run '^TestParallelCluster$$' ./test/ecosystem

SEEDS      ?= 1-300
RULE_SEEDS ?= 1-147,149-179,181-237,239-300

WITH_SLURM = bash -c '. test/scripts/tools.sh && install_slurm && CI=true "$$@"' -

# Most of a seed's time is spent waiting.
test-differential: plugins ## unpack Slurm 24.11 and compare its decisions with Rowel's for SEEDS and RULE_SEEDS; requires root
	$(WITH_SLURM) go test -count=1 -parallel 8 -timeout 0 -run '^Test(Seeds|Administration)$$' ./test/differential -seeds '$(SEEDS)' $(TESTFLAGS)
	$(WITH_SLURM) go test -count=1 -parallel 8 -timeout 0 -run '^TestRuleSeeds$$' ./test/differential -seeds '$(RULE_SEEDS)' $(TESTFLAGS)

test-pairs: plugins ## unpack Slurm 24.11 and compare jobs, steps and listings whose options cross, for SEEDS; requires root
	$(WITH_SLURM) go test -count=1 -vet=off -parallel 8 -timeout 0 -run '^TestPairs$$' ./test/differential -seeds '$(SEEDS)' $(TESTFLAGS)

MINUTES ?= 15

test-planted: plugins ## plant faults in the lines changed SINCE=COMMIT, or in PLANT=PATHS, for MINUTES=15, and list those that no test catches
	go test -count=1 -vet=off -timeout 0 -v -run '^TestPlanted' ./test/planted -since '$(SINCE)' -paths '$(PLANT)' -limit $(MINUTES)m $(TESTFLAGS)

test-migration: plugins ## unpack Slurm 24.11 and move running sites from it; requires root
	$(WITH_SLURM) go test -count=1 -parallel 3 -timeout 30m -run '^TestMove$$' ./test/differential -move '*' $(TESTFLAGS)

test-fidelity: plugins ## run a workload on Slurm 24.11 and on Rowel, and compare each record with its replay; 17 minutes; requires root
	$(WITH_SLURM) go test -count=1 -v -parallel 6 -timeout 60m -run '^TestFidelity$$' ./test/differential -fidelity $(TESTFLAGS)

test-kubelet: ## test the image and the manifests with a real kubelet in a QEMU guest; requires root
	bash -c '. test/scripts/tools.sh && install_debian buildah=buildah'
	@$(MAKE) --no-print-directory image
	kubernetes/test/kubelet/run.sh $(IMAGE) $(TESTFLAGS)

# SEEDS on the command line overrides this default.
test-node: SEEDS = 1-20
test-node: deb ## test the Debian package in a QEMU guest with cgroup v2 and homes on NFS, also under the faults of SEEDS; requires root
	test/node/run.sh go test -count=1 -vet=off -v -timeout 2h $(TAGS),node ./test/node $(NEWEST_DEB) -seeds '$(SEEDS)' $(TESTFLAGS)

GPU_TEST = rowel-gpu-test

test-gpu-archive: plugins ## build bin/rowel-gpu-test.tar.xz, which tests a machine with NVIDIA GPUs without Go or a network
	rm -rf bin/$(GPU_TEST)
	test/gpu/stage.sh bin/$(GPU_TEST)
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/$(GPU_TEST)/rowel ./cmd/rowel
	cp LICENSE bin/$(GPU_TEST)
	XZ_OPT="$${XZ_OPT:--T0}" tar -C bin --owner=0 --group=0 -cJf bin/$(GPU_TEST).tar.xz $(GPU_TEST)

test-gpu: test-gpu-archive ## run that archive's test on this machine, with the options in GPUFLAGS; requires an NVIDIA GPU and root
	cd bin && $(GPU_TEST)/test-gpu $(GPUFLAGS)

test-release-candidate: ## run every suite of .ci/run and the long ones, or SUITES, with the release's flags; takes several hours
	FAST= .ci/run $(or $(SUITES),-release)

torture: plugins ## inject power cuts, network partitions and process kills for about four hours on two cores; requires root
	ROWEL_TORTURE=1 go test -count=1 -timeout 6h -run TestChaos ./test/e2e
	ROWEL_TORTURE=1 go test -count=1 -timeout 90m -v -run 'Linearizable|PowerCuts|KilledAgent|ActivationsUnderLoad' ./test/e2e
	ROWEL_TORTURE=1 go test -count=1 -timeout 30m -run '^TestHangOn|^TestEachLoopFreezes' ./test/e2e

FUZZTIME  ?= 10s
BENCHTIME ?= 1s

fuzz: plugins ## run every fuzz target for FUZZTIME=10s, or those whose directory or name matches FUZZ=REGEXP
	@test/scripts/fuzz.sh '$(FUZZTIME)' '$(FUZZ)'

bench: plugins ## run every benchmark; BENCHTIME=5s for steadier figures
	go test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) \
		$$(grep -rl --include='*_test.go' '^func Benchmark' . | xargs -r -n1 dirname | sort -u)

bench-peers: build ## unpack Slurm 24.11 and compare Rowel's commands with its own, as root; for options, PEERSFLAGS=-h
	$(WITH_SLURM) go run ./test/peers $(PEERSFLAGS)

bench-containers: build ## compare a container's start with unsquashfs and Apptainer; for options, see test/scripts/bench-containers.sh
	test/scripts/bench-containers.sh

soak: build ## load three controllers with 10,000 nodes and a million jobs for over an hour, as root; for options, SOAKFLAGS=-h
	go run ./test/soak $(SOAKFLAGS)
