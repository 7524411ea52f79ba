//go:build !wasip1

package sdk

import "embed"

// Source holds the SDK's source and tests, with paths relative to this directory, so that a plugin module can
// be created offline. It is not compiled into guests.
//
//go:embed *.go abi/*.go backfill/*.go cron/*.go cycle/*.go json/*.go ledger/*.go
//go:embed plancheck/*.go sdktest/*.go synthetic/*.go
//go:embed parts/*.go parts/*/*.go parts/internal/*/*.go
var Source embed.FS

// RustSource holds the source of the Rust SDK, below the directory rust.
//
//go:embed rust/*.toml rust/src rust/examples
var RustSource embed.FS
