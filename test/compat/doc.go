// Package compat checks this source tree against the last release (testenv.Release): the Go API, the protobuf schema,
// commands and flags, configuration keys, metrics, plugins and stored data.
//
// Its tests have the build tag "compat" and need the git history. Run them with `make compat`. They derive their
// expectations from the release itself, so there are no golden files to update.
package compat
