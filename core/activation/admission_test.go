package activation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// gate installs the admission rule under a name of its own, which is not the guest's: so
// one module makes several rules.
func (s *site) gate(name string) core.PluginRef {
	s.t.Helper()
	ref := core.PluginRef{Name: name, Version: "1.0.0"}
	p := core.Plugin{Name: name, Version: ref.Version, Kind: core.PluginAdmission, OnFailure: abi.OnFailureDeny, SHA256: digest(gateModule(s.t))}
	s.install(p, gateModule(s.t))
	return ref
}

func job(name string) *core.Submission {
	return &core.Submission{
		Spec:    core.JobSpec{Name: name, User: "ada", UID: 7, Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/"},
		Payload: core.Payload{Argv: []string{"true"}},
	}
}

func TestWithoutRulesEveryJobIsLetIn(t *testing.T) {
	s := newSite(t)
	if notes, err := s.Admit(t.Context(), "ada", job("a")); err != nil || len(notes) != 0 {
		t.Errorf("got %q, %v", notes, err)
	}
}

func TestRulesAreAskedInTheirOrder(t *testing.T) {
	s := newSite(t)
	first, second := s.gate("gate"), s.gate("door")
	s.activate(core.ActivatePlugin{Plugin: second, Config: `{"mark":"2"}`})
	s.activate(core.ActivatePlugin{Plugin: first, Config: `{"mark":"1"}`, Position: 1})
	asked := job("a")
	notes, err := s.Admit(t.Context(), "ada", asked)
	if err != nil {
		t.Fatal(err)
	}
	if asked.Spec.Comment != "12" || !slices.Equal(notes, []string{"gate: marked with 1", "door: marked with 2"}) {
		t.Errorf("the comment is %q and the notes are %q", asked.Spec.Comment, notes)
	}
	if got := s.Rulings(); got[VerdictAmended] != 2 {
		t.Errorf("the rulings are %v", got)
	}
}

func TestRefusalNamesTheRule(t *testing.T) {
	s := newSite(t)
	s.activate(core.ActivatePlugin{Plugin: s.gate("gate"), Config: `{"refuse":"eve"}`})
	_, err := s.Admit(t.Context(), "eve", job("a"))
	if core.KindOf(err) != core.Denied || err.Error() != "admission rule gate rejected the job: ask eve to go away" {
		t.Errorf("got %v", err)
	}
	if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil {
		t.Errorf("another user is refused: %v", err)
	}
}

func TestRuleCannotMakeAJobThatCannotBe(t *testing.T) {
	s := newSite(t)
	s.activate(core.ActivatePlugin{Plugin: s.gate("gate"), Config: `{"nodes":4000000}`})
	asked := job("a")
	_, err := s.Admit(t.Context(), "ada", asked)
	if core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "rule gate amended the job into an invalid one") {
		t.Errorf("got %v", err)
	}
	if asked.Spec.Nodes != 1 {
		t.Errorf("the refused job asks for %d nodes now", asked.Spec.Nodes)
	}
}

func TestFailingRuleDecidesByItsOnFailure(t *testing.T) {
	s := newSite(t)
	s.activate(core.ActivatePlugin{Plugin: s.gate("gate"), Config: `{"poison":"bomb"}`})
	for i := range 3 { // two strikes would open the circuit
		_, err := s.Admit(t.Context(), "ada", job("bomb"))
		if core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "the rule itself failed") {
			t.Errorf("at time %d: %v", i, err)
		}
	}
	if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil {
		t.Errorf("one kind of job has disabled the rule: %v", err)
	}
}

func TestRuleThatFailsItsTrialIsNotPrepared(t *testing.T) {
	s := newSite(t)
	err := s.Prepare(t.Context(), core.ActivatePlugin{Plugin: s.gate("gate"), Config: `{"trap":true}`})
	if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "synthetic job") {
		t.Errorf("got %v", err)
	}
}

func TestNewLeaderAsksTheRulesOfTheState(t *testing.T) {
	s := newSite(t)
	s.apply(core.ActivatePlugin{Plugin: s.gate("gate"), Config: `{"refuse":"eve"}`}) // on another controller
	s.run()
	_, err := s.Admit(t.Context(), "eve", job("a"))
	for errors.Is(err, ErrLoading) { // as a client does
		_, err = s.Admit(t.Context(), "eve", job("a"))
	}
	if core.KindOf(err) != core.Denied {
		t.Errorf("before the rule was loaded: %v", err)
	}
}

// lenientGate installs the admission rule with on_failure allow.
func (s *site) lenientGate() core.PluginRef {
	p := core.Plugin{Name: "gate", Version: "1.0.0", Kind: core.PluginAdmission, OnFailure: abi.OnFailureAllow, SHA256: digest(gateModule(s.t))}
	s.install(p, gateModule(s.t))
	return p.Ref()
}

// wantRetry requires a retryable error with this text for a submission and for an update.
func (s *site) wantRetry(ctx context.Context, text string) {
	s.t.Helper()
	_, submitted := s.Admit(ctx, "ada", job("a"))
	_, updated := s.AdmitUpdate(ctx, Update{Old: &core.Job{Spec: &job("a").Spec}}, job("b"))
	for _, err := range []error{submitted, updated} {
		if core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), text) {
			s.t.Errorf("got %v, want a retryable error with %q", err, text)
		}
	}
}

func TestRuleThatIsLoadingPassesNoJob(t *testing.T) {
	s := newSite(t)
	ref := s.lenientGate()
	short, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	s.apply(core.ActivatePlugin{Plugin: ref}) // on another controller
	s.wantRetry(short, "gate@1.0.0 is still loading")

	s.activate(core.ActivatePlugin{Plugin: ref, Config: `{"mark":"1"}`})
	if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil {
		t.Fatal(err)
	}
	s.apply(core.ActivatePlugin{Plugin: ref, Config: `{"refuse":"ada"}`}) // the previous activation must not judge
	s.wantRetry(short, "gate@1.0.0 is still loading")
}

func TestRuleThatDoesNotStartPassesNoJob(t *testing.T) {
	s := newSite(t)
	s.run()
	s.apply(core.ActivatePlugin{Plugin: s.lenientGate(), Config: `{"trap":true}`})
	s.Settle(t.Context())
	s.wantRetry(t.Context(), "gate@1.0.0 failed to start")
	s.apply(core.DeactivatePlugin{Name: "gate"})
	if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil {
		t.Errorf("after the deactivation: %v", err)
	}
}

func TestOnlyPluginsOfAKindAreWaitedFor(t *testing.T) {
	s := newSite(t)
	s.apply(core.ActivatePlugin{Plugin: mode, Partition: core.ShadowSlot})
	if s.Await(t.Context(), core.PluginPolicy) {
		t.Error("the scheduler waited for a shadow policy")
	}
	s.apply(note("a"))
	if _, err := s.Admit(t.Context(), "ada", job("a")); err != nil || s.Loading(core.PluginPolicy) != "plugin mode@1.0.0" {
		t.Errorf("while %q loads: %v", s.Loading(core.PluginPolicy), err)
	}
	ended := make(chan bool)
	go func() { ended <- s.Await(t.Context(), core.PluginPolicy) }()
	s.apply(core.DeactivatePlugin{Name: mode.Name})
	<-ended
}

func TestManyPluginsLoadInOneGo(t *testing.T) {
	s := newSite(t)
	for i := range maxSpares + 2 {
		s.apply(core.ActivatePlugin{Plugin: s.gate(fmt.Sprint("gate", i)), Config: fmt.Sprintf(`{"mark":"%d"}`, i)})
	}
	s.run()
	s.until("all have loaded", func() bool { // Standings fills no seat
		return !slices.ContainsFunc(s.Standings(), func(p Standing) bool { return p.State != StandingActive })
	})
}

func TestRulesKnowThePartitions(t *testing.T) {
	s := newSite(t)
	for i, cpus := range []uint32{4, 16} {
		s.apply(core.RegisterNode{Name: fmt.Sprintf("n%d", i), Agent: "a", Capacity: core.Resources{CPUs: cpus, MemoryMiB: 1024}})
	}
	s.apply(core.DrainNode{Name: "n0", Drain: true})
	want := abi.Partition{Name: core.DefaultPartition, Nodes: 2, InService: 1, CPUs: 16, Memory: 1024, Default: true, State: "up", TotalCPUs: 20}
	if got := s.partitions(s.store.View()); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
