// GPU-count is a health check that drains a node while its kernel reports fewer GPUs than expected.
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

// settings is what Configure was given.
var settings json.Value

var check = sdk.Check{
	Info: sdk.Info{
		Name: "gpu-count", Version: "0.2.4", ConfigSchema: schema,
		Description: "Keeps jobs off nodes that lost a GPU.",
	},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

func judge(node *abi.CheckRequest) string {
	expected := settings.Get("nodes").Get(node.Node).Uint(settings.Get("expect").Uint(0))
	gpus := node.Facts.GPUs
	switch {
	case expected == 0 || gpus != nil && uint64(*gpus) >= expected:
		return ""
	case gpus == nil:
		return "the GPU count is unknown, " + strconv.FormatUint(expected, 10) + " are expected"
	}
	return "the kernel shows " + strconv.FormatUint(uint64(*gpus), 10) + " GPUs, " + strconv.FormatUint(expected, 10) + " are expected"
}
