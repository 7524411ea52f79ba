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
		if s.askShadow(t.Context(), <-s.shadowed); asked.Spec.Comment != "" {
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
