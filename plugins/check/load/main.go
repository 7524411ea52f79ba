// Load is a health check that drains a node while its load average far exceeds its CPU count.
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
	perCPU  float64
	minutes int64 // over which the load is averaged: 1, 5 or 15
}

var check = sdk.Check{
	Info: sdk.Info{
		Name: "load", Version: "0.3.0", ConfigSchema: schema,
		Description: "Keeps jobs off overloaded nodes.",
	},
	Configure: configure, OnFailure: abi.OnFailureKeep, Closes: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings.perCPU = v.Get("max_per_cpu").Float(4)
	settings.minutes = v.Get("minutes").Int(5)
	return nil
}

func judge(node *abi.CheckRequest) string {
	load := node.Facts.Load5
	switch settings.minutes {
	case 1:
		load = node.Facts.Load1
	case 15:
		load = node.Facts.Load15
	}
	most := settings.perCPU * float64(node.Facts.CPUs)
	if node.Facts.CPUs == 0 || load <= most {
		return ""
	}
	return "the load average over " + strconv.FormatInt(settings.minutes, 10) + " min is " + oneDigit(load) + ", the limit for " +
		strconv.FormatUint(uint64(node.Facts.CPUs), 10) + " CPUs is " + oneDigit(most)
}

func oneDigit(f float64) string { return strconv.FormatFloat(f, 'f', 1, 64) }
