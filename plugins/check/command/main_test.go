package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestVerdicts(t *testing.T) {
	for _, test := range []struct {
		result abi.CommandResult
		want   string
	}{
		{abi.CommandResult{Name: "nhc", Stderr: "a warning"}, ""},
		{abi.CommandResult{Name: "nhc", ExitCode: 1, Stdout: "ok\n/home is not mounted\n"}, "nhc: exit code 1: /home is not mounted"},
		{abi.CommandResult{Name: "nhc", ExitCode: 2, Stderr: "\uFFFD", InvalidUTF8: true}, "nhc: exit code 2 (invalid UTF-8 in the output): \uFFFD"},
		{abi.CommandResult{Name: "ping", ExitCode: 1, Stdout: "100% packet loss\n\n"}, "ping: exit code 1: 100% packet loss"},
		{abi.CommandResult{Name: "site", ExitCode: 1}, ""},
		{abi.CommandResult{Name: "site", Drain: "tmp is full"}, "tmp is full"},
		{abi.CommandResult{Name: "site", ExitCode: -1, Error: "timed out after 1s"}, "site: timed out after 1s"},
	} {
		request := abi.CheckRequest{Commands: []abi.CommandResult{{Name: "healthy"}, test.result}}
		if got := sdktest.Judge(t, check, `{"ignore_exit_code":["site"]}`, request); got.Reason != test.want {
			t.Errorf("%+v: got %q, want %q", test.result, got.Reason, test.want)
		}
	}
}
