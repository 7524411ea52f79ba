# The settings of every build, and the rules for the shipped plugins' modules. The Makefile includes this file.

# Tools are pinned here and run by `go run pkg@version`, so that go.mod stays the product's.
GOFUMPT     = mvdan.cc/gofumpt@v0.12.0
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
CONTROLLER  = sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0
RUN_BUF    ?= go run github.com/bufbuild/buf/cmd/buf@v1.76.0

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

# rowel uses the rowel-lite beside it only if that has the build ID linked in here.
LITE_ID = $(MODULE)/cmd/rowel/internal/cli/lite/redirect.buildID

# $(call programs,DIR) builds both into DIR.
programs = test/scripts/progress.sh '$(1)/rowel-lite and $(1)/rowel' go list -v -export ./cmd/rowel/rowel-lite ./cmd/rowel && \
	go build -ldflags '$(LINK_FLAGS)' -o $(1)/rowel-lite ./cmd/rowel/rowel-lite && \
	go build -ldflags "$(LINK_FLAGS) -X $(LITE_ID)=$$(GOOS= GOARCH= go run cmd/buildid $(1)/rowel-lite)" -o $(1)/rowel ./cmd/rowel

# -count=1 because Go's result cache does not know the programs that tests build. `make lint` runs vet.
TEST_OPTIONS = -count=1 -vet=off -parallel 8 -timeout 30m
GOTEST       = test $(TEST_OPTIONS) $(TESTFLAGS)

# Tests also wait, so more packages run at a time than there are cores.
CORES  := $(shell nproc)
OVERLAP = -p $$(($(CORES) + 1))

# The tests that -short skips add their names to this file, for test-rest.
SLOW_TESTS = bin/slow-tests.txt

# plugins/KIND/NAME ships as bin/plugins/NAME.wasm. core/plugin embeds the default policy, and checksums of all modules
# and their sources: the binary uses a prebuilt module only if they match.
SHIPPED  := $(patsubst %,bin/plugins/%.wasm,$(notdir $(patsubst %/main.go,%,$(wildcard plugins/*/*/main.go))))
SOURCES  := $(shell find sdk plugins -name node_modules -prune -o -type f \( -name '*.go' -o -name prelude.lua -o -name schema.json \) -not -name '*_test.go' -print)
EMBEDDED := core/plugin/embedded

# A plugin is identified by its SHA-256, so equal sources must give equal bytes.
$(SHIPPED): bin/plugins/%.wasm: go.mod $(SOURCES)
	@echo "compile $@"
	@GOFLAGS= GOOS=wasip1 GOARCH=wasm go build $(TOOLS) -buildmode=c-shared -trimpath -buildvcs=false -ldflags=-w -o $@ ./$(wildcard plugins/*/$*)
	@touch $@

$(EMBEDDED)/backfill.wasm: bin/plugins/backfill.wasm
	@cp $< $@

$(EMBEDDED)/SHA256SUMS: $(SHIPPED)
	@sha256sum $(sort $(SOURCES) $(SHIPPED)) >$@
