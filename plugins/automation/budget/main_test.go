package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestAccountGetsItsBudget(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"accounts": {"physics": {"gpu_hours": 2}}}`)
	run.Timer().Does(abi.Action{Kind: abi.ActionAllow, Account: "physics", Resource: abi.ResourceGPU, Seconds: 7200})
}
