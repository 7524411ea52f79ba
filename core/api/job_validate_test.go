package api

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestSubmissionIsValidatedBeforeTheRulesSeeIt(t *testing.T) {
	f, now := newFixture(t), time.Now()
	gres := func(g core.Gres) jobChange { return func(s *core.JobSpec) { s.Gres = g } }
	validate := func(caller identity, job core.Submission) error {
		return f.drafterAs(caller).validate(core.SubmitJobs{Jobs: []core.Submission{job}})
	}
	coded(t, "shards as an ordinary resource", validate(asAlice, jobWith(gres("gpu:1,shard:1"))), "")
	f.must(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 1, Gres: "gpu:1,shard:4"}.Divided()})
	for name, c := range map[string]struct {
		caller identity
		job    jobChange
		want   core.Code
	}{
		"mail to an invalid address": {asAlice, withTerms(core.Terms{MailOn: "END", MailTo: "a b"}), "mail_address_invalid"},
		"a user's priority":          {asAlice, withTerms(core.Terms{Priority: 1}), "priority_needs_operator"},
		"an operator's":              {asOperator, withTerms(core.Terms{Priority: 1}), ""},
		"a deadline":                 {asAlice, withTerms(core.Terms{End: now.Add(time.Hour)}), ""},
		"one in the past":            {asAlice, withTerms(core.Terms{End: now.Add(-time.Hour)}), "deadline_too_early"},
		"one before the job's begin": {
			asAlice, withTerms(core.Terms{End: now.Add(time.Hour), Begin: now.Add(2 * time.Hour)}), "deadline_too_early",
		},
		"GPUs":                        {asAlice, gres("gpu:1"), ""},
		"shards":                      {asAlice, gres("shard:1"), ""},
		"GPUs and the shards of GPUs": {asAlice, gres("gpu:1,shard:1"), "gpus_and_shards"},
	} {
		coded(t, name, validate(c.caller, jobWith(c.job)), c.want)
	}
	for limit, want := range map[int]core.Code{2: "", 1: "script_too_large"} {
		coded(t, "a script of two bytes", checkScriptSize(&core.Submission{Payload: core.Payload{Script: []byte("#!")}}, limit), want)
	}
}
