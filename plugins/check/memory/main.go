// Memory is a health check that drains a node while its total or available memory is too low.
package main

import (
	_ "embed"
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is what Configure was given, in MiB.
var settings struct{ total, available uint64 }

var check = sdk.Check{
	Info: sdk.Info{
		Name: "memory", Version: "0.3.0", ConfigSchema: schema,
		Description: "Keeps jobs off nodes with too little total or available memory.",
	},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge, Closes: closes,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings.total = v.Get("min_total_mib").Uint(0)
	settings.available = v.Get("min_available_mib").Uint(128)
	return nil
}

func judge(node *abi.CheckRequest) string {
	if total := node.Facts.MemoryMiB; total != nil && *total < settings.total {
		return "the machine has " + mib(*total) + " of memory, the minimum is " + mib(settings.total)
	}
	return ""
}

// closes finds what jobs can cause.
func closes(node *abi.CheckRequest) string {
	if available := node.Facts.AvailableMiB; available != nil && *available < settings.available {
		return mib(*available) + " of memory are available, the minimum is " + mib(settings.available)
	}
	return ""
}

func mib(n uint64) string { return strconv.FormatUint(n, 10) + " MiB" }
