package sdktest

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Judge configures a health check, with "" for no configuration, and calls it for one node. The request and
// the answer are encoded and decoded as in a real cluster. State changes are committed to its Data.
func Judge(t testing.TB, check sdk.Check, config string, node abi.CheckRequest) abi.CheckAnswer {
	t.Helper()
	var answer abi.CheckAnswer
	node.Data.Commit(ask(t, check, config, node, node.Data, &answer))
	return answer
}

// Admit is like Judge for an admission rule and one submission. Unless the rule rejects the submission, state
// changes are committed to its Data.
func Admit(t testing.TB, rule sdk.Admission, config string, submission abi.AdmissionRequest) abi.AdmissionAnswer {
	t.Helper()
	if slices.Contains(rule.Inputs, abi.InputBrief) {
		submission = *submission.Brief()
	}
	var answer abi.AdmissionAnswer
	if changes := ask(t, rule, config, submission, submission.Data, &answer); answer.Verdict != abi.VerdictReject {
		submission.Data.Commit(changes)
	}
	return answer
}

func ask(t testing.TB, p sdk.Plugin, config string, request any, data *abi.Data, to any) []abi.Entry {
	t.Helper()
	text, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	said, changes := answer(t, p, config, text, data)
	if err := json.Unmarshal(said, to); err != nil {
		t.Fatalf("the answer is not JSON: %v", err)
	}
	return changes
}
