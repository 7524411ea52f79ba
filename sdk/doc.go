// Package sdk is the Go SDK for Rowel plugins. It is compiled into the plugin, so it depends only on the standard
// library and avoids encoding/json and other reflection-heavy packages, which increase size and start-up time.
//
// A plugin calls [Register] once, with one of these types:
//
//   - [Rule] orders and defers jobs, and excludes or prefers nodes. [Gate] is its low-level form.
//   - [Policy] places jobs on nodes in each scheduling cycle.
//   - [Admission] accepts, rejects or amends each submission.
//   - [Check] is a health check, which runs periodically on each node.
//   - [Automation] reacts to events with actions.
//
// This is a complete plugin:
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
