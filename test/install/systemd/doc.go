// Package systemd runs the manual's examples with the Debian package, on machines that boot a real systemd in
// namespaces. The tests take minutes, so they have the build tag install: run `make test-systemd`.
package systemd
