// Package view formats command output: tables, JSON, progress bars, plots and the job fields that several commands
// share.
//
// The JSON types here and in the command packages are a stable interface, described in docs/reference/json.md. Fields may be
// added but never renamed or removed. Times are RFC 3339 in UTC or null, durations are seconds, states are names, and
// lists are never null.
package view
