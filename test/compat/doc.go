// Package compat checks this source tree against the programs of the last release, and the data of every release.
//
// The tests with the build tag "compat" build the last release from the git history, and compare what its manual shows:
// the Go API, the protobuf schema, commands, flags, metrics and plugins. Run them with `make compat`. The tests of
// fixtures need no history: they open the files in testdata that each release's binary wrote.
package compat
