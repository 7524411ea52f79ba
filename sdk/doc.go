// Package sdk is the Go SDK for Rowel plugins. It is compiled into the plugin, so it depends only on the standard
// library and avoids encoding/json and other reflection-heavy packages, which increase size and start-up time.
//
// A plugin calls [Register] once. The host then calls a [Policy] in each scheduling cycle, a [Check] (health check)
// periodically on each node, and an [Admission] rule for each submission.
//
//	package main
//
//	import (
//		"github.com/rowelhq/rowel/sdk"
//		"github.com/rowelhq/rowel/sdk/backfill"
//	)
//
//	func init() {
//		sdk.Register(sdk.Policy{Info: sdk.Info{Name: "mine", Version: "1.0.0"}, Schedule: backfill.EASY})
//	}
//
//	func main() {}
//
// Build it with
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o mine.wasm .
//
// The same code runs natively under go test: see [Run] and package sdktest. Only the _wasip1 files are specific to
// WebAssembly.
package sdk
