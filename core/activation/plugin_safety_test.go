package activation

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestSiteChoosesOnFailure(t *testing.T) {
	s := newSite(t)
	ref := s.gate("gate")
	for _, mode := range []string{"allow", "", "allow", "deny"} {
		s.activate(core.ActivatePlugin{Plugin: ref, Config: `{"poison":"bomb"}`, OnFailure: mode})
		if _, err := s.Admit(t.Context(), "ada", job("bomb")); (err == nil) != (mode == "allow") {
			t.Errorf("on_failure %q: %v", mode, err)
		}
	}
}

func TestPolicyThatWaitsHasNoStandIn(t *testing.T) {
	s := newSite(t)
	s.run()
	for _, onFailure := range []string{core.OnFailureWait, ""} {
		s.apply(core.ActivatePlugin{Plugin: mode, Config: `{"unknown":1}`, OnFailure: onFailure})
		s.Settle(t.Context())
		if _, stalled := s.Stalled(core.DefaultPartition); stalled != (onFailure != "") {
			t.Errorf("on_failure %q: stalled is %v", onFailure, stalled)
		}
	}
}

func TestShadowRuleOnlyReports(t *testing.T) {
	s := newSite(t)
	ref := s.gate("gate")
	s.activate(core.ActivatePlugin{Plugin: ref, Config: `{"refuse":"bob"}`})
	s.activate(core.ActivatePlugin{Plugin: ref, Partition: core.ShadowSlot, Config: `{"refuse":"eve","mark":"1","poison":"bomb"}`})
	for user, name := range map[string]string{"eve": "a", "ada": "bomb", "bob": "b"} {
		asked := job(name)
		if _, err := s.Admit(t.Context(), user, asked); (err != nil) != (user == "bob") {
			t.Errorf("%s: %v", user, err)
		}
		if s.applyShadowRule(t.Context(), <-s.shadowed); asked.Spec.Comment != "" {
			t.Errorf("the shadow rule amended the job of %s", user)
		}
	}
	got := s.ShadowFindings()[0]
	if !maps.Equal(got.Outcomes, map[string]uint64{"reject": 1, "fault": 1, "amend": 1}) || s.Rulings()[VerdictFailed] != 0 {
		t.Errorf("findings %+v, rulings %v", got, s.Rulings())
	}
}

func TestAllMissingGrantsAreNamed(t *testing.T) {
	err := requireGrants(&core.Plugin{Grants: []string{"action:drain", "action:resume", "command:x"}}, []string{"action:resume"})
	if err == nil || !strings.Contains(err.Error(), "add --grant action:drain --grant command:x ") {
		t.Errorf("got %v", err)
	}
}

func TestExpectedCallHasTheFewestNodes(t *testing.T) {
	asked := job("a").Spec
	asked.Tasks, asked.MaxNodes = 3, 3
	var expected, others []uint32
	r := review{view: fourNodes(t), rule: "budget"}
	r.call = func(j abi.Submission) (plugin.Ruling, error) {
		if r.expected {
			expected = append(expected, j.Nodes)
		} else {
			others = append(others, j.Nodes)
		}
		return plugin.Ruling{Admitted: true}, nil
	}
	if _, err := r.run(core.Submission{Spec: asked}); err != nil || !slices.Equal(expected, []uint32{1}) || !slices.Contains(others, 3) {
		t.Errorf("expected calls %v, others %v, error %v", expected, others, err)
	}
}

func TestShadowRuleNamesWhatItWouldChange(t *testing.T) {
	s := newSite(t)
	ref := s.gate("gate")
	for config, outcome := range map[string]string{`{"refuse":"bob"}`: "accept", `{"mark":"1"}`: "amend"} {
		s.activate(core.ActivatePlugin{Plugin: ref, Partition: core.ShadowSlot, Config: config})
		if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil {
			t.Fatal(err)
		}
		s.applyShadowRule(t.Context(), <-s.shadowed)
		got := s.ShadowFindings()[0]
		named := len(got.Last) == 1 && got.Last[0].Subject == `new job "a" of ada` && got.Last[0].Reason == "sets comment: marked with 1"
		if !maps.Equal(got.Outcomes, map[string]uint64{outcome: 1}) || named != (outcome == "amend") {
			t.Errorf("%s: the findings are %+v", config, got)
		}
	}
}

func TestShadowRuleGetsACopyOfTheJob(t *testing.T) {
	s := newSite(t)
	c := &candidate{user: "ada", job: job("a"), update: &abi.Update{JobID: 7}}
	c.job.Spec.Terms = &core.Terms{Constraint: "big"}
	s.offerToShadow(&core.Activation{}, c)
	c.job.Spec.Name, c.job.Spec.Terms.Constraint, c.update.JobID = "b", "small", 8
	got := <-s.shadowed
	if got.job.Spec.Name != "a" || got.job.Spec.Terms.Constraint != "big" || got.update.JobID != 7 {
		t.Errorf("it gets %+v and %+v", got.job.Spec, got.update)
	}
	for range 2 { // the rule was deactivated meanwhile
		s.applyShadowRule(t.Context(), got)
	}
	if findings := s.ShadowFindings(); len(findings) > 0 {
		t.Errorf("without a shadow rule: %+v", findings)
	}
}
