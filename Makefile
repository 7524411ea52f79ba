# The everyday targets. test/suite.mk has the parts of test-all and the long tests, deploy/release.mk the packages.

# Tools are pinned here and run by `go run pkg@version`, so that go.mod stays the product's.
GOFUMPT     = mvdan.cc/gofumpt@v0.12.0
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
CONTROLLER  = sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0
RUN_BUF    ?= go run github.com/bufbuild/buf/cmd/buf@v1.75.0

MODULE = github.com/rowelhq/rowel

# The number is in core/buildinfo/version.txt.
VERSION := $(shell core/buildinfo/version.sh)

# Without the tag, a Markdown library that Rowel does not call is initialised at every start.
TAGS = -tags=urfave_cli_no_docs

# Compilers and linkers are short-lived, so they collect garbage only when they grow large. Their output is the same.
TOOLS = '-toolexec=env GOGC=off GOMEMLIMIT=1GiB'

# The demo, the linters and the tests compile our packages without debug information, and many without inlining. They
# share one compilation with the builds that tests start. Other goals use the release's flags, and with FAST= all do.
FAST_GOALS = $(filter-out test-release% test-kubelet,$(filter demo lint% proto% reference compat test test-%,$(MAKECMDGOALS)))
FAST      ?= $(if $(filter-out $(FAST_GOALS),$(or $(MAKECMDGOALS),build)),,yes)

# Inlining is half of the time that these take to compile, and their tests compute little. The patterns are relative, to
# the root and to kubernetes/test: for an import path, go compiles a regular expression for each package that it loads.
UNINLINED  = cmd/... test/... core/api/... core/consensus/... \
	core/activation core/agent core/controller core/dispatch core/wire/wireconnect
FAST_FLAGS = -gcflags=work=-dwarf=false $(foreach root,. ../..,$(UNINLINED:%='-gcflags=$(root)/%=-dwarf=false -l'))
LINK_FLAGS = $(if $(FAST),-w) -X main.version=$(VERSION)

override export GOFLAGS := $(or $(GOFLAGS),$(shell go env GOFLAGS)) -trimpath $(TAGS) $(TOOLS) $(if $(FAST),$(FAST_FLAGS))

.DELETE_ON_ERROR:
.PHONY: build demo test test-all lint lint-style proto proto-api plugins clean help

# rowel uses the rowel-lite beside it only if that has the build ID linked in here.
LITE_ID = $(MODULE)/cmd/rowel/internal/cli/lite/redirect.buildID

# $(call programs,DIR) builds both into DIR.
programs = test/scripts/progress.sh '$(1)/rowel-lite and $(1)/rowel' go list -v -export ./cmd/rowel/rowel-lite ./cmd/rowel && \
	go build -ldflags '$(LINK_FLAGS)' -o $(1)/rowel-lite ./cmd/rowel/rowel-lite && \
	go build -ldflags "$(LINK_FLAGS) -X $(LITE_ID)=$$(GOOS= GOARCH= go run cmd/buildid $(1)/rowel-lite)" -o $(1)/rowel ./cmd/rowel

# rowel-lite embeds no plugin, so its packages use the cores that the plugins leave idle.
build: ## build bin/rowel, bin/rowel-lite, the shipped plugins and, with libpmix, bin/rowel-pmix (the default target)
	@test/scripts/progress.sh bin/rowel-lite go list -v -export ./cmd/rowel/rowel-lite cmd/buildid & \
		$(MAKE) --silent --no-print-directory plugins; made=$$?; wait $$! && exit $$made
	@$(call programs,bin)
	@bin/rowel pmix-helper bin >/dev/null 2>&1 || \
		echo "The optional PMIx helper was not built; for the reason, run: bin/rowel pmix-helper"

demo: build ## run examples/hello.sh as a job on a temporary single-process cluster
	bin/rowel dev --port 0 --wasm -- examples/hello.sh

# -count=1 because Go's result cache does not know the programs that tests build. `make lint` runs vet.
TEST_OPTIONS = -count=1 -vet=off -parallel 8 -timeout 30m
GOTEST       = test $(TEST_OPTIONS) $(TESTFLAGS)

# Tests also wait, so more packages run at a time than there are cores.
CORES  := $(shell nproc)
OVERLAP = -p $$(($(CORES) + 1))

# The tests that -short skips add their names to this file, for test-rest.
SLOW_TESTS = bin/slow-tests.txt

test: plugins ## run the quick tests; TESTFLAGS=-v passes flags to go test
	@test/scripts/progress.sh 'the tests' go list -v -export -test ./...
	@echo "link and run the quick tests of each package"
	@: >$(SLOW_TESTS)
	@ROWEL_SLOW_LOG="$$PWD/$(SLOW_TESTS)" go $(GOTEST) $(OVERLAP) -short ./...
	@echo "make test-all adds the slow, cluster, timed and Kubernetes tests, those that need root or other programs, and the race detector."

test-all: test ## run the whole suite, and list the tests that lack a requirement
	@$(MAKE) --no-print-directory test-rest

lint: plugins lint-style ## run gofumpt, go vet, staticcheck and lint-style
	@unformatted=$$(go run $(GOFUMPT) -l .) || exit 1; \
	if [ -n "$$unformatted" ]; then echo "not formatted; run: go run $(GOFUMPT) -w ."; echo "$$unformatted"; exit 1; fi
	go vet $(TAGS),compat,install,ecosystem,node ./...
	GOGC=400 go run $(STATICCHECK) $(TAGS),compat,install,ecosystem,node ./...
	go -C kubernetes/test vet $(TAGS),kubelet ../...
	cd kubernetes/test && GOGC=400 go run $(STATICCHECK) $(TAGS),kubelet ../...

lint-style: ## report hidden statements in Go code that is new since the last release, or SINCE=COMMIT
	@go run ./test/internal/stylecheck $(if $(SINCE),-since '$(SINCE)')

proto-api:
	$(RUN_BUF) generate
	go run $(GOFUMPT) -w core/wire/*.pb.go core/wire/wireconnect/*.go

proto: proto-api ## generate the messages, their conversions, the API's calls and docs/reference/api.md from the .proto files, and the RowelJob CRD
	go generate ./core/internal/wiregen ./core/internal/jobgen
	cd kubernetes && go run $(CONTROLLER) object crd:maxDescLen=200 paths=./api/... output:crd:dir=../deploy/kubernetes/operator
	@# The generated schema admits exponents and integers that Go cannot decode.
	sed -i -e 's/(\[eE\].*\$$$$/([eE][-+]?[0-9]{1,2}))?$$/' -e 's/^\( *\)format: int32$$/&\n\1maximum: 2147483647/' \
		deploy/kubernetes/operator/rowel.dev_roweljobs.yaml

# plugins/KIND/NAME ships as bin/plugins/NAME.wasm. core/plugin embeds the default policy, and checksums of all modules
# and their sources: the binary uses a prebuilt module only if they match.
SHIPPED  := $(patsubst %,bin/plugins/%.wasm,$(notdir $(patsubst %/main.go,%,$(wildcard plugins/*/*/main.go))))
SOURCES  := $(shell find sdk plugins -name node_modules -prune -o -type f \( -name '*.go' -o -name prelude.lua -o -name schema.json \) -not -name '*_test.go' -print)
EMBEDDED := core/plugin/embedded

# The first one compiles the standard library for the others, which are then built in parallel.
plugins: $(EMBEDDED)/backfill.wasm ## build the shipped plugins to WebAssembly
	@$(MAKE) --silent --no-print-directory $(if $(findstring jobserver,$(MAKEFLAGS)),,--jobs $(CORES)) $(EMBEDDED)/SHA256SUMS

# A plugin is identified by its SHA-256, so equal sources must give equal bytes.
$(SHIPPED): bin/plugins/%.wasm: go.mod $(SOURCES)
	@echo "compile $@"
	@GOFLAGS= GOOS=wasip1 GOARCH=wasm go build $(TOOLS) -buildmode=c-shared -trimpath -buildvcs=false -ldflags=-w -o $@ ./$(wildcard plugins/*/$*)
	@touch $@

$(EMBEDDED)/backfill.wasm: bin/plugins/backfill.wasm
	@cp $< $@

$(EMBEDDED)/SHA256SUMS: $(SHIPPED)
	@sha256sum $(sort $(SOURCES) $(SHIPPED)) >$@

clean: ## remove build outputs
	rm -rf bin $(EMBEDDED)/backfill.wasm $(EMBEDDED)/SHA256SUMS

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

include test/suite.mk deploy/release.mk
