package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestLoadIsHeldAgainstTheCPUs(t *testing.T) {
	facts := abi.Facts{CPUs: 2, Load1: 9, Load5: 8, Load15: 2.5}
	for config, unfit := range map[string]string{
		`{}`:                              "",
		`{"minutes":1}`:                   "the load average over 1 min is 9.0, the limit for 2 CPUs is 8.0",
		`{"max_per_cpu":3.9}`:             "the load average over 5 min is 8.0, the limit for 2 CPUs is 7.8",
		`{"max_per_cpu":1,"minutes":15}`:  "the load average over 15 min is 2.5, the limit for 2 CPUs is 2.0",
		`{"max_per_cpu":10,"minutes":15}`: "",
	} {
		if got := sdktest.Judge(t, check, config, abi.CheckRequest{Facts: facts}); got.Reason != unfit || got.Closed != (unfit != "") {
			t.Errorf("%s: %q, want %q", config, got.Reason, unfit)
		}
	}
}
