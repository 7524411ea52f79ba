# Tools are pinned here and run by `go run pkg@version`, so that go.mod stays the product's.
GOFUMPT     = v0.12.0
STATICCHECK = v0.8.2
BUF         = v1.75.0
CONTROLLER  = v0.23.0
GOVULNCHECK = v1.11.0
NFPM        = v2.45.2

# What a caller may set: make test RACE=1 TESTFLAGS=-v, make bench BENCHTIME=5s.
RACE      ?=
TESTFLAGS ?=
BENCHTIME ?= 1s
FUZZTIME ?= 1m
RUN_BUF   ?= go run github.com/bufbuild/buf/cmd/buf@$(BUF)

# The timeout of one package.
TESTLIMIT = 30m

# A source archive has no .git; `git archive` has written its version into archive.txt.
VERSION := $(shell test -e .git && git describe --tags --always --dirty 2>/dev/null || \
	tr ' ' '\n' <core/buildinfo/archive.txt | grep -m1 -x '[^%][^%]*' || echo dev)

# A directory below plugins/KIND is one guest, and ships as bin/plugins/NAME.wasm. The policy that a controller falls
# back to is embedded by core/plugin as well.
EMBEDDED      := core/plugin/embedded/backfill.wasm
CHECKSUMS     := core/plugin/embedded/SHA256SUMS
guests         = $(patsubst plugins/$(1)/%/main.go,bin/plugins/%.wasm,$(wildcard plugins/$(1)/*/main.go))
KINDS         := policy check admission automation
SHIPPED       := $(foreach kind,$(KINDS),$(call guests,$(kind)))
PACKAGES       = $(filter-out $(MODULE)/test $(MODULE)/test/ecosystem,$(shell go list ./...))
GUEST_SOURCES := go.mod $(shell find sdk plugins -name node_modules -prune -o -type f \( -name '*.go' -o -name prelude.lua -o -name schema.json \) -not -name '*_test.go' -print)

.DEFAULT_GOAL := build
.DELETE_ON_ERROR:
.PHONY: help build deb demo test torture lint vuln fuzz bench proto plugins operator image clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# Without this tag, a Markdown library that Rowel does not call is initialised at every start.
TAGS = -tags=urfave_cli_no_docs

# Inlining and debug information take half of the compiler's time, so the checks omit them. Inlining stays where the
# tests spend their time. The standard library keeps Go's defaults, which plugin authors' builds use too.
QUICK   = -l -dwarf=false
INLINED = github.com/tetratelabs/wazero/... google.golang.org/protobuf/... go.etcd.io/bbolt/... honnef.co/go/tools/... \
	github.com/klauspost/compress/flate $(addprefix $(MODULE)/,core core/cluster core/consensus/... core/plugin/... core/scheduler/... sdk/...)

# `make test GCFLAGS=` tests the code as it is released.
GCFLAGS = '-gcflags=all=$(QUICK)' -gcflags=std= $(INLINED:%=-gcflags=%=-dwarf=false)

# The builds that tests start inherit these flags, so all checks share one compilation, also across checkouts.
# Compilers, linters and test processes are short-lived, and spend much of their time collecting garbage by default.
# Compilers also yield to the running tests, whose controllers have timeouts.
TOOLEXEC     := '-toolexec=nice env GOGC=off GOMEMLIMIT=1500MiB'
CHECKS       := lint compat test test-short test-install test-timed test-mutations test-ecosystem test-differential
USER_GOFLAGS := $(shell go env GOFLAGS)
$(CHECKS): export GOFLAGS = $(USER_GOFLAGS) -trimpath $(TAGS) $(TOOLEXEC) -ldflags=-w $(GCFLAGS)
$(CHECKS) demo: export GOGC ?= 400

# rowel uses the rowel-lite beside it only if that has the build ID linked in here. `go tool buildid` would compile the
# standard library a second time, without -trimpath.
LITE_ID = $(MODULE)/cmd/rowel/internal/lite/redirect.buildID

build: plugins ## build bin/rowel, bin/rowel-lite, the shipped plugins and, with libpmix, bin/rowel-pmix (the default target)
	go build -trimpath $(TAGS) -ldflags '-X main.version=$(VERSION)' -o bin/rowel-lite ./cmd/rowel/rowel-lite
	go build -trimpath $(TAGS) -ldflags "-X main.version=$(VERSION) -X $(LITE_ID)=$$(GOOS= GOARCH= go run -trimpath cmd/buildid bin/rowel-lite)" -o bin/rowel ./cmd/rowel
	@bin/rowel pmix-helper bin >/dev/null 2>&1 || \
		echo "The optional PMIx helper was not built; for the reason, run: bin/rowel pmix-helper"

# It is a Go module of its own: who builds or runs a controller fetches nothing of Kubernetes.
operator: ## build bin/rowel-operator, which runs a cluster's jobs as pods
	go -C kubernetes build -trimpath -ldflags '-X main.version=$(VERSION)' -o ../bin/ ./cmd/rowel-operator

# The same commit and CA bundle give the same image: it contains no date and no path of the build machine.
STATIC := CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION)'

# The CAs that the image trusts; by default the build machine's, at Debian's or Red Hat's path.
CA_BUNDLE ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt))

# bin/rowel, from `build`, is for deploy/agent.Containerfile.
image: build ## build the container image rowel:VERSION with buildah; CA_BUNDLE=FILE sets its CA certificates
	@grep -qs 'BEGIN CERTIFICATE' '$(CA_BUNDLE)' || \
		{ echo "no CA certificates in '$(CA_BUNDLE)': install ca-certificates, or set CA_BUNDLE to a PEM file" >&2; exit 1; }
	install -D -m 644 '$(CA_BUNDLE)' bin/static/ca-certificates.crt
	$(STATIC) -o bin/static/ ./cmd/rowel
	cd kubernetes && $(STATIC) -o ../bin/static/ ./cmd/rowel-operator
	buildah build --timestamp 0 --build-arg VERSION=$(VERSION) --file deploy/Containerfile --tag rowel:$(VERSION) .

# Debian wants a version that begins with a digit.
deb: build ## build a Debian package, bin/rowel_VERSION_ARCH.deb
	ARCH=$$(go env GOARCH) VERSION=$$(echo $(VERSION) | sed -E 's/^v//; /^[0-9]+\./!s/^/0~/') \
		LIBC_VERSION=$$(grep -aohE 'GLIBC_2\.[0-9]+' bin/rowel bin/rowel-lite | sort -V | sed -n '$$s/GLIBC_\(.*\)/(>= \1)/p') \
		SOURCE_DATE_EPOCH=$$(test -e .git && git log -1 --format=%ct || stat -c %Y go.mod) \
		go run github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM) package --config deploy/deb/nfpm.yaml --packager deb --target bin/

# The tests run offline, so this first fetches nfpm and the modules that `go install` reads.
.PHONY: test-install
test-install: ## test `go install` and the Debian package
	go mod download
	go run github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM) --version >/dev/null
	go $(GOTEST) $(TAGS),install ./test/install

demo: build ## run examples/hello.sh as a job on a temporary single-process cluster
	bin/rowel dev --port 0 --wasm -- examples/hello.sh

# The race detector looks at the core's goroutines: at packages that have some, and in them at our code. Compiling guests
# under it takes six times as long, and hashicorp/raft reads the ID of a server without its lock while an address of that
# server changes (updateLastAppended), which the detector cannot know to be the same before and after.
MODULE     := github.com/rowelhq/rowel
SEQUENTIAL := $(patsubst %,$(MODULE)/%,core core/cluster core/config core/plugin/meter core/scaffold core/scheduler/internal/% \
	core/state core/trial core/wire)
UNWATCHED  := github.com/tetratelabs/wazero/... github.com/hashicorp/raft $(MODULE)/core/plugin/meter
RACED       = $(if $(RACE),$(filter-out $(SEQUENTIAL),$(filter $(MODULE)/core/%,$(PACKAGES))))
TWICE       = $(patsubst %/,$(MODULE)/%,$(dir $(shell grep -rlF --include='*_test.go' testenv.Sequential core)))

# The linker may take generic code such as sync.Map's from an unwatched package. Its atomic operations must remain calls, or
# the detector misses the synchronization and reports false races anywhere in the program.
NORACE = -dwarf=false -race=false -d=ssa/intrinsics/off

# A test binary does not know its modules' versions. Without wazero's, it cannot use the machine code that rowel cached.
WAZERO   := github.com/tetratelabs/wazero
TESTLINK := '-ldflags=-w -X $(WAZERO)/internal/version.version=$(shell awk '$$1 == "$(WAZERO)" { print $$2 }' go.mod)'

# -count=1 because Go's result cache does not know the programs that tests build. `make lint` runs vet.
GOTEST = test -count=1 -vet=off $(TESTLINK) -parallel 8 -timeout $(TESTLIMIT) $(TESTFLAGS)

test-short: plugins ## run the quick tests
	@sh test/list-skips.sh go $(GOTEST) -short -p 4 $(PACKAGES)
	@echo "Left to make test: slow tests, the cluster tests in test/ and test/ecosystem, and kubernetes/."

test: plugins ## run all tests and list the skipped ones; RACE=1 adds the race detector
	@sh test/list-skips.sh $(MAKE) --no-print-directory --keep-going --jobs 1 test-parallel test-timed

# The parts of `make test`.
.PHONY: test-short test-cluster test-packages test-race test-kubernetes test-slurm test-ecosystem
.PHONY: test-parallel test-timed test-mutations

# The common packages come first, or two parts would each compile them at the same time.
test-parallel:
	@go list -export ./cmd/rowel ./test/testguest >/dev/null
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-cluster test-packages test-race test-kubernetes test-slurm

test-cluster:
	@go $(GOTEST) -skip '^TestTimed' ./test

# Data that the earlier stages left unwritten would delay the controllers' fsync.
test-timed: plugins ## run the tests that assert a duration, one at a time; the machine must be idle
	@sync --file-system "$${TMPDIR:-/tmp}"
	@go $(GOTEST) -parallel 1 -run '^TestTimed' ./test

test-mutations: plugins ## check that each timed test fails when its watcher is disabled; some require root
	go $(GOTEST) -v -run '^TestMutations$$' ./test -mutate

test-packages:
	@go $(GOTEST) $(filter-out $(filter-out $(TWICE),$(RACED)),$(PACKAGES))

# By default, every process built with -race sleeps for a second when it exits.
test-race:
	@$(if $(RACE),GORACE=atexit_sleep_ms=0 ROWEL_SKIP_SEQUENTIAL=1 \
		go $(GOTEST) -race $(UNWATCHED:%='-gcflags=%=$(NORACE)') $(RACED),true)

test-kubernetes:
	@go -C kubernetes/test $(GOTEST) ../...

test-slurm:
	@go $(GOTEST) ./test/ecosystem

test-ecosystem: plugins ## install third-party Slurm clients from Debian and conda-forge and test with them in both modes; requires root
	CI=true test/tools.sh go $(GOTEST) -parallel 2 $(TAGS),ecosystem ./test/ecosystem -both-modes

SEEDS ?= 1-300

# None of these packages starts a service that listens on the network. Most of a seed's time is spent waiting.
.PHONY: test-differential
test-differential: plugins ## install Debian's Slurm and compare its decisions with Rowel's for SEEDS=1-300; requires root
	bash -c '. test/tools.sh && install_debian slurmctld slurmd slurmdbd slurm-wlm-mysql-plugin mariadb-server-core ip=iproute2'
	CI=true go test -count=1 -parallel 8 -timeout 0 -run '^Test(Seeds|Administration)$$' ./test/differential -seeds $(SEEDS) $(TESTFLAGS)

.PHONY: test-kubelet
test-kubelet: image ## test the image and the manifests with a real kubelet in a QEMU guest; requires root
	kubernetes/test/kubelet/run.sh rowel:$(VERSION) $(TESTFLAGS)

torture: plugins ## inject power cuts, network partitions and process kills for up to two hours; requires root
	ROWEL_TORTURE=1 go test -count=1 -timeout 90m -parallel 4 -run TestChaos ./test
	ROWEL_TORTURE=1 go test -count=1 -timeout 90m -v -run 'Linearizable|PowerCuts|KilledAgent|ActivationsUnderLoad' ./test

# The plugins come first: core/plugin embeds one, so the tests would compile all its importers again.
lint: plugins ## run gofumpt, go vet and staticcheck
	@unformatted=$$(go run mvdan.cc/gofumpt@$(GOFUMPT) -l .) || exit 1; \
	if [ -n "$$unformatted" ]; then \
		echo "not gofumpt-clean; run: go run mvdan.cc/gofumpt@$(GOFUMPT) -w ."; echo "$$unformatted"; exit 1; \
	fi
	go vet $(TAGS),compat,install,ecosystem ./...
	go run honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK) $(TAGS),compat,install,ecosystem ./...
	go -C kubernetes/test vet $(TAGS),kubelet ../...
	cd kubernetes/test && go run honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK) $(TAGS),kubelet ../...

# apidiff is used as a library, so go.mod pins it (golang.org/x/exp).
.PHONY: compat
compat: plugins ## check compatibility with every release; needs the git history
	CI=true go $(GOTEST) $(TAGS),compat -parallel 4 ./test/compat -buf '$(RUN_BUF)'
	CI=true go $(GOTEST) $(TAGS),compat -run '^TestRollingUpgrade' ./test

# The database comes as a Go module too, so that whoever can build Rowel can ask it. Much of what it knows is about Go itself: what
# is shipped is built with the Go that go.mod names, whichever is installed.
deb image vuln: export GOTOOLCHAIN = auto

VULNDB = golang.org/x/vulndb

vuln: ## scan the code and its dependencies for known vulnerabilities with govulncheck
	go mod verify
	go -C kubernetes mod verify
	go mod download $(VULNDB)@latest
	rm -rf bin/vulndb
	go run $(VULNDB)/cmd/indexdb@latest -vulns "$$(go list -m -f '{{.Dir}}' $(VULNDB)@latest)/data/osv" -out bin/vulndb
	@go list -m -f 'Vulnerability database as of {{.Time.Format "2 January 2006"}}.' $(VULNDB)@latest
	go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) -db file://$(CURDIR)/bin/vulndb ./...
	go -C kubernetes run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) -db file://$(CURDIR)/bin/vulndb ./...

# Each is DIRECTORY:TEST, of what a controller decodes before it knows who is there.
STRANGERS = core/api:FuzzStrangersRequest core/api/internal/rpc:FuzzParseToken core/pki:FuzzReadCertificates core/consensus/internal/transport:FuzzReadFrame core/oidc:FuzzIDToken

fuzz: ## fuzz the parsers that unauthenticated clients can reach; FUZZTIME=10m runs longer
	for test in $(STRANGERS); do \
		go test -run '^$$' -fuzz "^$${test#*:}\$$" -fuzztime $(FUZZTIME) -parallel 1 ./$${test%:*} || exit; \
	done

bench: plugins ## run every benchmark; BENCHTIME=5s for steadier figures
	go test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) \
		$$(grep -rl --include='*_test.go' '^func Benchmark' . | xargs -r -n1 dirname | sort -u)

.PHONY: bench-peers
bench-peers: build ## compare Rowel's commands with Slurm's, as root; for options, PEERSFLAGS=-h
	go run ./test/peers $(PEERSFLAGS)

.PHONY: soak
soak: build ## load three controllers with 10,000 nodes and a million jobs for over an hour, as root; for options, SOAKFLAGS=-h
	go run ./test/soak $(SOAKFLAGS)

proto: ## generate core/wire and docs/api.md from the .proto files, and the RowelJob CRD
	$(RUN_BUF) generate
	go run mvdan.cc/gofumpt@$(GOFUMPT) -w core/wire/*.pb.go core/wire/wireconnect/*.go
	go generate ./core/internal/jobgen
	cd kubernetes && go run sigs.k8s.io/controller-tools/cmd/controller-gen@$(CONTROLLER) object \
		crd:maxDescLen=200 paths=./api/... output:crd:dir=../deploy/kubernetes/operator
	@# The generated schema admits exponents and integers that Go cannot decode.
	sed -i -e 's/(\[eE\].*\$$$$/([eE][-+]?[0-9]{1,2}))?$$/' -e 's/^\( *\)format: int32$$/&\n\1maximum: 2147483647/' \
		deploy/kubernetes/operator/rowel.dev_roweljobs.yaml

plugins: $(SHIPPED) $(EMBEDDED) $(CHECKSUMS) ## build the shipped plugins to WebAssembly

# A guest is known by the SHA-256 of its bytes: no paths and no commit in it, so that equal sources give equal bytes.
$(foreach kind,$(KINDS),$(eval $(call guests,$(kind)): KIND = $(kind)))
$(SHIPPED): bin/plugins/%.wasm: $(GUEST_SOURCES)
	@mkdir -p $(@D)
	GOFLAGS= GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -buildvcs=false -ldflags=-w -o $@ ./plugins/$(KIND)/$*
	@touch $@

$(EMBEDDED): bin/plugins/backfill.wasm
	@mkdir -p $(@D)
	cp $< $@

# The binary uses a prebuilt module only if the module and its sources match these checksums.
$(CHECKSUMS): $(SHIPPED) $(EMBEDDED)
	@sha256sum $(sort $(filter-out go.mod,$(GUEST_SOURCES)) $(SHIPPED)) >$@

clean: ## remove build outputs
	rm -rf bin $(EMBEDDED) $(CHECKSUMS)
