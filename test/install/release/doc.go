// Package release inspects the files of `make release`, and runs their programs on glibc 2.28. Its tests are behind
// the build tag install; `make test-release` runs them.
package release
