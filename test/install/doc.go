// Package install tests the ways to install Rowel: `go install`, with and without Go at run time, and the Debian
// package. The tests compile the whole program twice, so they have the build tag install: run `make test-install`.
package install
