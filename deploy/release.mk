# The targets that package a release. The Makefile includes this file.

NFPM        = github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.11.0

.PHONY: operator image deb test-install test-systemd vuln

# A release is built and scanned with the Go that go.mod names, whichever is installed.
deb image vuln: export GOTOOLCHAIN = auto

# It is a separate Go module, so building a controller fetches nothing of Kubernetes.
operator: ## build bin/rowel-operator, which runs a cluster's jobs as pods
	go -C kubernetes build -ldflags '-X main.version=$(VERSION)' -o ../bin/ ./cmd/rowel-operator

# The same commit and CA bundle give the same image: it contains no date and no path of the build machine.
STATIC := CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION)'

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
		go run $(NFPM) package --config deploy/deb/nfpm.yaml --packager deb --target bin/

# The tests run offline, so this first fetches nfpm and the modules that `go install` reads.
test-install: ## test `go install` and the Debian package
	go mod download
	go run $(NFPM) --version >/dev/null
	go $(GOTEST) $(TAGS),install ./test/install

test-systemd: deb ## run the manual's examples with the Debian package and a real systemd, in namespaces; requires root
	root=$$(test/install/systemd/testdata/debian.sh) && CI=true go $(GOTEST) $(TAGS),install ./test/install/systemd \
		-root "$$root" -deb "$$PWD/$$(ls -t bin/rowel_*.deb | head -n 1)"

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
