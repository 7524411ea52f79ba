//go:build !wasip1

package sdk

import "embed"

// Source is the SDK itself, tests and all, by paths below this directory: so that a module
// that uses it can be made where no copy can be fetched. Guests do not have it.
//
//go:embed *.go abi/*.go backfill/*.go cycle/*.go json/*.go plancheck/*.go sdktest/*.go synthetic/*.go
//go:embed parts/*.go parts/*/*.go
var Source embed.FS

// RustSource is the Rust SDK, in the directory rust.
//
//go:embed rust/*.toml rust/src rust/examples
var RustSource embed.FS
