// Package compat checks this source tree against every release (testenv.Releases): the Go API, the protobuf schema,
// commands, flags and their abbreviations, configuration keys, metrics, plugins and stored data.
//
// Most tests have the build tag "compat" and derive their expectations from the releases in the git history. Run them
// with `make compat`. TestFixtures needs no history: it opens the files in testdata that each release's binary wrote.
package compat
