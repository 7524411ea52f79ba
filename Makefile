# The everyday targets; `make help` lists all. deploy/build.mk has the compiler's flags, test/suite.mk the longer tests,
# and deploy/release.mk the packages.

include deploy/build.mk

.DEFAULT_GOAL := build
.DELETE_ON_ERROR:
.PHONY: build demo test test-package test-all lint lint-style proto proto-api plugins clean help

##@ Everyday targets

# rowel-lite embeds no plugin, so its packages use the cores that the plugins leave idle.
build: ## build bin/rowel, bin/rowel-lite, the shipped plugins and, with libpmix, bin/rowel-pmix (the default target)
	@test/scripts/progress.sh bin/rowel-lite go list -v -export ./cmd/rowel/rowel-lite cmd/buildid & \
		$(MAKE) --silent --no-print-directory plugins; made=$$?; wait $$! && exit $$made
	@$(call programs,bin)
	@bin/rowel pmix-helper bin >/dev/null 2>&1 || \
		echo "The optional PMIx helper was not built; for the reason, run: bin/rowel pmix-helper"

demo: build ## run examples/hello.sh as a job on a temporary single-process cluster
	bin/rowel dev --port 0 --wasm -- examples/hello.sh

test: plugins ## run the quick tests; TESTFLAGS=-v passes flags to go test
	@test/scripts/progress.sh 'the tests' go list -v -export -test ./...
	@echo "link and run the quick tests of each package"
	@: >$(SLOW_TESTS)
	@ROWEL_SLOW_LOG="$$PWD/$(SLOW_TESTS)" go $(GOTEST) $(OVERLAP) -short ./...
	@echo "make test-all adds the slow, cluster, timed and Kubernetes tests, those that need root or other programs, and the race detector."

test-package: plugins ## run all tests of one package, as in PACKAGE=./core/state
	@go $(GOTEST) $(or $(PACKAGE),$(error name the package, as in: make test-package PACKAGE=./core/state))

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

# The first one compiles the standard library for the others, which are then built in parallel.
plugins: $(EMBEDDED)/backfill.wasm ## build the shipped plugins to WebAssembly
	@$(MAKE) --silent --no-print-directory $(if $(findstring jobserver,$(MAKEFLAGS)),,--jobs $(CORES)) $(EMBEDDED)/SHA256SUMS

clean: ## remove build outputs
	rm -rf bin $(EMBEDDED)/backfill.wasm $(EMBEDDED)/SHA256SUMS

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-23s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

include test/suite.mk deploy/release.mk
