package plugin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func ptr[T any](v T) *T { return &v }

func TestCheckSaysWhatTheGuestSays(t *testing.T) {
	for answer, want := range map[string]Finding{
		`{"verdict":"fit"}`: {Standing: StandingFit},
		`{"verdict":"unfit","reason":"/scratch is full"}`:    {Standing: StandingUnfit, Reason: "/scratch is full"},
		`{"verdict":"unfit","reason":"red \u001b[31malert"}`: {Standing: StandingUnfit, Reason: "red  [31malert"},
	} {
		p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, answer, "").bytes(), Limits{})
		got, err := p.Check(t.Context(), &abi.CheckRequest{Node: "n1"})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", answer, err, diff)
		}
	}
}

func TestAdmissionSaysWhatTheGuestSays(t *testing.T) {
	for answer, want := range map[string]Ruling{
		`{"verdict":"accept"}`:                                   {Admitted: true},
		`{"verdict":"reject","message":"no account"}`:            {Message: "no account"},
		`{"verdict":"amend","set":{"time_seconds":60,"nice":0}}`: {Admitted: true, Set: &abi.Amendment{TimeSeconds: ptr(uint64(60)), Nice: ptr(uint32(0))}},
	} {
		p := load(t, cold(abi.KindAdmission, abi.OnFailureDeny, answer, "").bytes(), Limits{})
		got, err := p.Admit(t.Context(), &abi.AdmissionRequest{User: "ada"})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", answer, err, diff)
		}
	}
}

func TestOperatorBoundsVerdicts(t *testing.T) {
	const answer = `{"verdict":"fit"}`
	for room, fits := range map[int64]bool{int64(len(answer)): true, int64(len(answer)) - 1: false} {
		p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, answer, "").bytes(), Limits{Verdict: room})
		got, err := p.Check(t.Context(), &abi.CheckRequest{Node: "n1"})
		if err != nil || (got.Standing == StandingFit) != fits || (p.Stats().Strikes[FaultOutput] == 0) != fits {
			t.Errorf("with room for %d bytes: %+v, %v", room, got, err)
		}
	}
}

func TestAnswerThatIsNoneIsAFaultAndOnFailureDecides(t *testing.T) {
	tests := []struct{ kind, answer, cause string }{
		{abi.KindCheck, ``, "invalid JSON in the response"},
		{abi.KindCheck, `{"verdict":"fit"} {}`, "trailing data"},
		{abi.KindCheck, `{"verdict":"fit","reson":"x"}`, `unknown field "reson"`},
		{abi.KindCheck, `{"verdict":"maybe"}`, `invalid verdict "maybe"`},
		{abi.KindCheck, `{"verdict":"unfit"}`, "verdict unfit requires a reason"},
		{abi.KindCheck, "{\"verdict\":\"\xff\"}", "not valid UTF-8"},
		{abi.KindCheck, `{"verdict":"unfit","reason":"` + strings.Repeat("x", 2000) + `"}`, "2000 bytes, the limit is 1024"},
		{abi.KindAdmission, `{"verdict":"fit"}`, `invalid verdict "fit"`},
		{abi.KindAdmission, `{"verdict":"reject"}`, "verdict reject requires a message"},
		{abi.KindAdmission, `{"verdict":"amend"}`, "has no amendment"},
		{abi.KindAdmission, `{"verdict":"amend","set":{}}`, "has no amendment"},
		{abi.KindAdmission, `{"verdict":"amend","set":{"uid":0}}`, `unknown field "uid"`},
		{abi.KindAdmission, `{"verdict":"amend","set":{"nodes":-1}}`, "invalid JSON in the response"},
		{abi.KindAdmission, `{"verdict":"accept","set":{"nodes":1}}`, "verdict accept cannot change the submission"},
	}
	for _, test := range tests {
		t.Run(test.kind+" "+test.answer[:min(len(test.answer), 40)], func(t *testing.T) {
			for _, mode := range failureModes[test.kind] {
				p := load(t, cold(test.kind, mode, test.answer, "").bytes(), Limits{})
				fault := onFailure(t, p, mode)
				if fault.Kind != FaultMalformed || !strings.Contains(fault.Cause.Error(), test.cause) {
					t.Errorf("got %v, want a malformed answer with %q", fault, test.cause)
				}
				if strikes := p.Stats().Strikes[FaultMalformed]; strikes != 1 {
					t.Errorf("%d strikes", strikes)
				}
			}
		})
	}
}

// onFailure asks a plugin that fails, holds the outcome against its mode, and returns the fault.
func onFailure(t *testing.T, p *Plugin, mode string) *Fault {
	t.Helper()
	var err, fault error
	if p.Manifest().Kind == abi.KindCheck {
		var got Finding
		got, err = p.Check(t.Context(), &abi.CheckRequest{})
		want := Finding{Standing: StandingKept}
		if mode == abi.OnFailureDrain {
			want = Finding{Standing: StandingUnfit}
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(Finding{}, "Reason", "Fault")); diff != "" {
			t.Error(diff)
		}
		fault = got.Fault
	} else {
		var got Ruling
		got, err = p.Admit(t.Context(), &abi.AdmissionRequest{})
		if got.Admitted != (mode == abi.OnFailureAllow) || !got.Admitted && !strings.Contains(got.Message, "the rule itself failed: ") {
			t.Errorf("on_failure %s gives %+v", mode, got)
		}
		fault = got.Fault
	}
	var asFault *Fault
	if err != nil || !errors.As(fault, &asFault) {
		t.Fatalf("got the fault %v, the error %v", fault, err)
	}
	return asFault
}

func TestRuleThatTrapsOrLoopsLetsItsOnFailureDecide(t *testing.T) {
	for kind, body := range map[FaultKind][]byte{FaultTrap: unreachable, FaultDeadline: forever} {
		for _, mode := range []string{abi.OnFailureAllow, abi.OnFailureDeny} {
			module := cold(abi.KindAdmission, mode, "", "").set(abi.ExportAdmit, body).bytes()
			p := load(t, module, Limits{})
			if kind == FaultDeadline {
				p.limits.Deadline = 50 * time.Millisecond
			}
			if fault := onFailure(t, p, mode); fault.Kind != kind {
				t.Errorf("got %v, want kind %s", fault, kind)
			}
		}
	}
}

func TestOpenCircuitIsNotAskedAndOnFailureDecides(t *testing.T) {
	p := load(t, cold(abi.KindCheck, abi.OnFailureDrain, "junk", "").bytes(), Limits{Strikes: 2})
	for range 2 {
		onFailure(t, p, abi.OnFailureDrain)
	}
	if fault := onFailure(t, p, abi.OnFailureDrain); fault.Kind != FaultOpen || p.Stats().Cycles != 2 {
		t.Errorf("got %v after %d calls", fault, p.Stats().Cycles)
	}
}

func TestOpenCheckIsRetriedWithBackoff(t *testing.T) {
	p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, "junk", "").bytes(), Limits{Strikes: 1})
	began := time.Now()
	var called []int
	for minute := range 100 {
		p.breaker.now = func() time.Time { return began.Add(time.Duration(minute) * time.Minute) }
		if onFailure(t, p, abi.OnFailureKeep).Kind != FaultOpen {
			called = append(called, minute)
		}
	}
	if diff := cmp.Diff([]int{0, 1, 3, 7, 15, 31, 61, 91}, called); diff != "" || !p.Open() {
		t.Errorf("open: %v; minutes of the calls:\n%s", p.Open(), diff)
	}
}

func TestAutomationClosesItsBreakerByItself(t *testing.T) {
	p := load(t, cold(abi.KindAutomation, "", `{}`, "").bytes(), Limits{Strikes: 1})
	p.Strike(FaultDeadline, errors.New("too slow"))
	if _, fault, _ := p.React(t.Context(), &abi.AutomationRequest{}); fault == nil {
		t.Error("it was called at once")
	}
	p.breaker.now = func() time.Time { return time.Now().Add(time.Minute) }
	if _, fault, err := p.React(t.Context(), &abi.AutomationRequest{}); fault != nil || err != nil || p.Open() {
		t.Errorf("the trial gave %v, %v; open: %v", fault, err, p.Open())
	}
}

func TestCheckAndAdmissionRuleCloseTheirBreakersByThemselves(t *testing.T) {
	check := load(t, cold(abi.KindCheck, abi.OnFailureKeep, `{"verdict":"fit"}`, "").bytes(), Limits{Strikes: 1})
	rule := load(t, cold(abi.KindAdmission, abi.OnFailureDeny, `{"verdict":"accept"}`, "").bytes(), Limits{Strikes: 1})
	check.Strike(FaultDeadline, errors.New("too slow"))
	rule.Strike(FaultDeadline, errors.New("too slow"))
	if fault := onFailure(t, check, abi.OnFailureKeep); !strings.Contains(fault.Error(), "too slow") {
		t.Errorf("%v does not give the last fault", fault)
	}
	if fault := onFailure(t, rule, abi.OnFailureDeny); fault.Kind != FaultOpen {
		t.Errorf("the rule was called at once: %v", fault)
	}
	check.breaker.now = func() time.Time { return time.Now().Add(time.Minute) }
	rule.breaker.now = check.breaker.now
	found, err := check.Check(t.Context(), &abi.CheckRequest{})
	if err != nil || found.Standing != StandingFit || check.Open() {
		t.Errorf("got %+v, %v; open: %v", found, err, check.Open())
	}
	if ruling, err := rule.AdmitJob(t.Context(), &abi.AdmissionRequest{}); err != nil || !ruling.Admitted || rule.Open() {
		t.Errorf("got %+v, %v; open: %v", ruling, err, rule.Open())
	}
}

func TestOnlyAFaultWithoutJobsIsAStrikeOfARule(t *testing.T) {
	rule := load(t, cold(abi.KindGate, abi.OnFailureDeny, "no JSON", "").bytes(), Limits{Strikes: 1})
	for _, jobs := range [][]abi.GateJob{{{ID: 1}}, nil} {
		if _, fault, err := rule.GateJobs(t.Context(), &abi.GateRequest{Jobs: jobs}); fault == nil || err != nil || rule.Open() != (jobs == nil) {
			t.Errorf("%d jobs give %v, %v; open: %v", len(jobs), fault, err, rule.Open())
		}
	}
}

func TestRetriedBreakerOpensAtTheFirstStrikeAndWaitsLonger(t *testing.T) {
	now, b := time.Now(), newBreaker(Limits{Strikes: 2, Window: 10 * time.Minute})
	b.now = func() time.Time { return now }
	b.recordFailure()
	b.recordFailure()
	for _, wait := range []time.Duration{time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, 16 * time.Minute} {
		now = now.Add(wait - time.Second)
		if b.retry(); !b.isOpen() {
			t.Fatalf("it is closed before %v", wait)
		}
		now = now.Add(time.Second)
		if b.retry(); b.isOpen() || !b.recordFailure() {
			t.Fatalf("after %v, it is not retried, or not opened again", wait)
		}
	}
}

func TestCallerThatGivesUpGetsNoRuling(t *testing.T) {
	module := cold(abi.KindAdmission, abi.OnFailureAllow, "", "").set(abi.ExportAdmit, forever).bytes()
	p := load(t, module, Limits{})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	ruling, err := p.Admit(ctx, &abi.AdmissionRequest{})
	if !errors.Is(err, context.DeadlineExceeded) || ruling.Admitted || len(p.Stats().Strikes) > 0 {
		t.Errorf("got %+v, %v, strikes %v", ruling, err, p.Stats().Strikes)
	}
}

func TestPluginIsNotAskedForTheWorkOfAnotherKind(t *testing.T) {
	check := load(t, cold(abi.KindCheck, abi.OnFailureKeep, "", "").bytes(), Limits{})
	if _, err := check.Admit(t.Context(), &abi.AdmissionRequest{}); err == nil || !strings.Contains(err.Error(), "expected admission, got check") {
		t.Errorf("got %v", err)
	}
	if _, err := check.Cycle(t.Context(), picture(seedGood)); err == nil || !strings.Contains(err.Error(), "is not a policy") {
		t.Errorf("got %v", err)
	}
}

func TestAmendedJobIsTheJobWithTheFieldsThatWereSet(t *testing.T) {
	spec := core.JobSpec{Name: "a", Partition: "main", Nodes: 2, Tasks: 2, CPUsPerTask: 3, MemoryMiB: 10, TimeLimit: time.Hour, Nice: 5}
	got := Amend(spec, &abi.Amendment{
		Partition: ptr("debug"), TimeSeconds: ptr(uint64(90)), Nice: ptr(uint32(0)), MemoryMiB: ptr(uint64(20)),
	})
	want := core.JobSpec{Name: "a", Partition: "debug", Nodes: 2, Tasks: 2, CPUsPerTask: 3, MemoryMiB: 20, TimeLimit: 90 * time.Second}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if huge := Amend(spec, &abi.Amendment{TimeSeconds: ptr(^uint64(0))}); huge.TimeLimit <= core.MaxTimeLimit {
		t.Errorf("a time limit without end became %v", huge.TimeLimit)
	}
}

func FuzzCheckAnswer(f *testing.F) {
	f.Add([]byte(`{"verdict":"unfit","reason":"x"}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		var a abi.CheckAnswer
		if decodeStrictly(src, &a) == nil && validateCheckAnswer(&a) == nil && a.Verdict == abi.VerdictUnfit &&
			(a.Reason == "" || len(a.Reason) > 3*abi.MaxSentence || strings.ContainsAny(a.Reason, "\x00\x1b\n")) {
			t.Errorf("took %q", a.Reason)
		}
	})
}

func FuzzAdmissionAnswer(f *testing.F) {
	f.Add([]byte(`{"verdict":"amend","set":{"nodes":2,"partition":"x","time_seconds":18446744073709551615}}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		var a abi.AdmissionAnswer
		if decodeStrictly(src, &a) != nil || validateAdmissionAnswer(&a) != nil {
			return
		}
		if (a.Verdict == abi.VerdictAmend) != (a.Set != nil) {
			t.Errorf("took %+v", a)
		}
		if spec := Amend(core.JobSpec{}, a.Set); spec.TimeLimit < 0 {
			t.Errorf("a time limit of %v", spec.TimeLimit)
		}
	})
}
