package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestJobsWithoutAnAccountAreRefusedOrGetOne(t *testing.T) {
	const refusal = "missing account: give one with --account"
	for _, test := range []struct {
		config, partition, account string
		verdict, message, given    string
	}{
		{`{}`, "main", "physics", abi.VerdictAccept, "", ""},
		{`{}`, "main", "", abi.VerdictReject, refusal, ""},
		{`{"help":"ask help@example.org"}`, "main", "", abi.VerdictReject, refusal + "; ask help@example.org", ""},
		{`{"partitions":["gpu"]}`, "main", "", abi.VerdictAccept, "", ""},
		{`{"partitions":["gpu"]}`, "gpu", "", abi.VerdictReject, refusal, ""},
		{`{"default":"guests"}`, "main", "", abi.VerdictAmend, "account guests is charged by default", "guests"},
		{`{"default":"guests"}`, "main", "physics", abi.VerdictAccept, "", ""},
	} {
		got := sdktest.Admit(t, rule, test.config, abi.AdmissionRequest{Job: abi.Submission{Partition: test.partition, Account: test.account}})
		given := ""
		if got.Set != nil && got.Set.Account != nil {
			given = *got.Set.Account
		}
		if got.Verdict != test.verdict || got.Message != test.message || given != test.given {
			t.Errorf("%s, a job of account %q in %s: %+v", test.config, test.account, test.partition, got)
		}
	}
}
