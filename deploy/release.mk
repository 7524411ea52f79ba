# The targets that package a release. The Makefile includes this file.

NFPM        = github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.11.0

.PHONY: operator image native-share deb rpm packages release test-install test-release test-systemd test-journeys vuln

##@ Packages and releases

# A release is built and scanned with the Go that go.mod names, whichever is installed.
deb rpm packages image vuln: export GOTOOLCHAIN = auto

# It is a separate Go module, so building a controller fetches nothing of Kubernetes.
operator: ## build bin/rowel-operator, which runs a cluster's jobs as pods
	go -C kubernetes build -ldflags '-X main.version=$(VERSION)' -o ../bin/ ./cmd/rowel-operator

# The same commit and CA bundle give the same image: it contains no date and no path of the build machine.
STATIC := CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION)'

# The CAs that the image trusts; by default the build machine's, at Debian's or Red Hat's path.
CA_BUNDLE ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt))

# A tag cannot contain a plus sign.
IMAGE = rowel:$(subst +,_,$(VERSION))

# bin/rowel, from `build`, is for deploy/agent.Containerfile.
image: build ## build the container image rowel:VERSION with buildah; CA_BUNDLE=FILE sets its CA certificates
	@grep -qs 'BEGIN CERTIFICATE' '$(CA_BUNDLE)' || \
		{ echo "no CA certificates in '$(CA_BUNDLE)': install ca-certificates, or set CA_BUNDLE to a PEM file" >&2; exit 1; }
	install -D -m 644 '$(CA_BUNDLE)' bin/static/ca-certificates.crt
	$(STATIC) -o bin/static/ ./cmd/rowel
	cd kubernetes && $(STATIC) -o ../bin/static/ ./cmd/rowel-operator
	buildah build --timestamp 0 --build-arg VERSION=$(VERSION) --file deploy/Containerfile --tag $(IMAGE) .

COMMIT_TIME     = $(shell test -e .git && git log -1 --format=%ct || stat -c %Y go.mod)
PACKAGE_VERSION = $(shell deploy/package/version.sh '$(VERSION)' $(COMMIT_TIME))

ARCHS ?= amd64 arm64

# $(call share,ROWEL) writes that program's manual pages, completions and Slurm links, the manual and the dependencies'
# licenses to bin/share. If it does not run on this machine, one is built that does.
share = rm -rf bin/share && rowel=$(1) && export GOOS= GOARCH= && \
	{ $$rowel version >/dev/null 2>&1 || { rowel=bin/share/rowel && CC= go build -o $$rowel ./cmd/rowel; }; } && \
	go run ./core/internal/mangen -version '$(PACKAGE_VERSION)' -time $(COMMIT_TIME) $$rowel bin/share/man1 && \
	deploy/package/stage.sh $$rowel bin/share $(COMMIT_TIME) && \
	deploy/package/licenses.sh $(ARCHS) >bin/share/THIRD-PARTY-LICENSES && \
	for shell in bash zsh fish; do $$rowel completion $$shell >bin/share/$$shell || exit; done

nfpm = VERSION='$(PACKAGE_VERSION)' SOURCE_DATE_EPOCH=$(COMMIT_TIME) GOOS= GOARCH= go run $(NFPM) package

# $(call package,FORMAT,ARCH,PROGRAMS,TARGET) packs the programs of one directory, and writes the package to another.
# It also writes rowel-slurm, which is the same for all architectures.
package = ARCH=$(2) PROGRAMS=$(3) \
	GLIBC=$$({ echo 2; grep -aohE 'GLIBC_2\.[0-9]+' $(3)/rowel $(3)/rowel-lite | cut -d_ -f2; } | sort -V | tail -n 1) \
	$(nfpm) --config deploy/package/nfpm.yaml --packager $(1) --target $(4)/ && \
	$(nfpm) --config deploy/package/slurm/nfpm.yaml --packager $(1) --target $(4)/

native-share: build
	@$(call share,bin/rowel)

deb: ## build Debian packages for this machine's glibc, bin/rowel_VERSION_ARCH.deb and bin/rowel-slurm_VERSION_all.deb
rpm: ## build RPMs for this machine's glibc, bin/rowel-VERSION-1.ARCH.rpm and bin/rowel-slurm-VERSION-1.noarch.rpm
deb rpm: native-share
	@arch=$$(go env GOARCH) && $(call package,$@,$$arch,bin,bin)

packages: plugins ## build Debian packages and RPMs for glibc 2.28 and ARCHS="amd64 arm64" in bin/packages; requires micromamba
	rm -rf bin/packages
	@for arch in $(ARCHS); do \
		CC=$$(deploy/package/compiler.sh $$arch) && export CC CGO_ENABLED=1 GOOS=linux GOARCH=$$arch && \
		echo "compile bin/packages/$$arch" && $(call programs,bin/packages/$$arch) && \
		READELF=$${CC%gcc}readelf deploy/package/check-binary.sh bin/packages/$$arch/* || exit; \
	done
	@$(call share,bin/packages/$$(go env GOHOSTARCH)/rowel)
	@for arch in $(ARCHS); do for format in deb rpm; do \
		$(call package,$$format,$$arch,bin/packages/$$arch,bin/packages) || exit; \
	done; done

release: packages ## build all files of a release in bin/release: the packages, an archive for each of ARCHS, licenses and checksums
	rm -rf bin/release
	install -D -m 644 -t bin/release bin/packages/*.deb bin/packages/*.rpm bin/share/THIRD-PARTY-LICENSES
	@for arch in $(ARCHS); do \
		deploy/package/archive.sh bin/release/rowel_*_$$arch.deb 'bin/release/rowel-$(VERSION)-linux-'$$arch.tar.gz $(COMMIT_TIME) || exit; \
	done
	cd bin/release && sums=$$(LC_ALL=C sha256sum -- *) && echo "$$sums" | tee SHA256SUMS

# The tests run offline, so this first fetches nfpm and the modules that `go install` reads.
test-install: ## test `go install` and the Debian package
	go mod download
	go run $(NFPM) --version >/dev/null
	go $(GOTEST) $(TAGS),install ./test/install

SYSTEMD_TEST = root=$$(test/install/systemd/testdata/debian.sh) && CI=true go $(GOTEST) $(TAGS),install ./test/install/systemd -root "$$root"
NEWEST_DEB   = -deb "$$PWD/$$(ls -t bin/rowel_*.deb | head -n 1)"

test-systemd: deb ## run the manual's examples with the Debian package and a real systemd, in namespaces; requires root
	$(SYSTEMD_TEST) -skip '^Test(RPM|Journey)' $(NEWEST_DEB)

test-journeys: deb ## the same for long procedures, such as the upgrade from the last release; requires root and the git history
	slurm=$$(test/install/systemd/testdata/debian.sh slurm) && \
	$(SYSTEMD_TEST) -timeout 90m -run '^TestJourney' -slurm-root "$$slurm" $(NEWEST_DEB) $(TESTFLAGS)

# The second RPM is for the upgrade.
test-release: private PACKAGE_VERSION = 999
test-release: release ## inspect the files of a release, run them on glibc 2.28 and beside Slurm, and install the RPM; requires Debian on amd64 and root
	bash -c '. test/scripts/tools.sh && install_debian rpm=rpm secilc=secilc gcc=gcc libc6-dev ip=iproute2 busybox-static && install_qemu && "$$@"' - \
		env CI=true go $(GOTEST) $(TAGS),install ./test/install/release -packages "$$PWD/bin/release"
	$(WITH_SLURM) go $(GOTEST) -run '^TestArchive$$' ./test/differential -archive "$$PWD"/bin/release/*-amd64.tar.gz
	@$(call package,rpm,amd64,bin/packages/amd64,bin/share)
	$(SYSTEMD_TEST) -run '^TestRPM$$' -rpm "$$PWD"/bin/release/*.x86_64.rpm -newer-rpm "$$PWD"/bin/share/*.x86_64.rpm

# The vulnerability database is a Go module too, so the scan needs only the module proxy.
VULNDB = golang.org/x/vulndb

vuln: ## scan the code and its dependencies for known vulnerabilities with govulncheck
	go mod verify
	go -C kubernetes mod verify
	go mod download $(VULNDB)@latest
	rm -rf bin/vulndb
	go run $(VULNDB)/cmd/indexdb@latest -vulns "$$(go list -m -f '{{.Dir}}' $(VULNDB)@latest)/data/osv" -out bin/vulndb
	@go list -m -f 'Vulnerability database as of {{.Time.Format "2 January 2006"}}.' $(VULNDB)@latest
	go run $(GOVULNCHECK) -db file://$(CURDIR)/bin/vulndb ./...
	go -C kubernetes run $(GOVULNCHECK) -db file://$(CURDIR)/bin/vulndb ./...
