// Clock is a health check that drains a node while its clock is wrong.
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
var settings struct {
	offset  int64 // milliseconds, either way
	unknown string
}

var check = sdk.Check{
	Info: sdk.Info{
		Name: "clock", Version: "0.3.0", ConfigSchema: schema,
		Description: "Keeps jobs off nodes with clock skew.",
	},
	Configure: configure, OnFailure: abi.OnFailureKeep, Closes: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings.offset = v.Get("max_offset_ms").Int(1000)
	settings.unknown = v.Get("unknown").Text(abi.VerdictFit)
	return nil
}

func judge(node *abi.CheckRequest) string {
	offset := node.Facts.ClockOffset
	switch {
	case offset == nil && settings.unknown == abi.VerdictUnfit:
		return "the clock offset is unknown"
	case offset == nil || *offset <= settings.offset && *offset >= -settings.offset:
		return ""
	}
	return "the clock is off by " + strconv.FormatInt(*offset, 10) + " ms, the limit is " + strconv.FormatInt(settings.offset, 10) + " ms"
}
