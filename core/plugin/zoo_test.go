package plugin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// What the zoo does with a seed.
const (
	seedGood       = 0
	seedPanic      = 1
	seedLoop       = 2
	seedExit       = 3
	seedHoard      = 4
	seedGarbage    = 5
	seedLogForever = 6
	seedZeros      = 7
	seedOutside    = 8
	seedHuge       = 9
	seedWrongJob   = 10
	seedChatter    = 11
	seedNothing    = 12
	seedRecursion  = 13
	seedBadLog     = 14
	seedLeak       = 15
	seedGrab       = 16
	seedScribble   = 17
	// Those from 18 on lie in well-formed plans: core/scheduler's tests tell them.
	seedNoSuchNode = 22
	seedNoSuchKind = 23
	seedOtherCycle = 24
	seedLively     = 25
)

// zooLimits leaves room for 30 MiB of zeros but not for hoarding.
var zooLimits = Limits{Memory: 128 << 20, Deadline: time.Minute, Strikes: 100}

func TestEachKindOfBadGuestIsAFaultOfItsKind(t *testing.T) {
	testenv.Slow(t)
	tests := map[string]struct {
		seed  uint64
		kind  FaultKind
		cause string
	}{
		"panic":             {seedPanic, FaultTrap, "panic: it  [31mhurts at main.go:"},
		"exit 0":            {seedExit, FaultExit, "exited with code 0"},
		"3 GiB at once":     {seedGrab, FaultMemory, "memory limit of 128 MiB"},
		"its own memory":    {seedScribble, FaultTrap, ""},
		"node that is not":  {seedNoSuchNode, FaultMalformed, "names node 4000000000 of 2"},
		"kind that is not":  {seedNoSuchKind, FaultMalformed, "unknown kind 77"},
		"another cycle":     {seedOtherCycle, FaultMalformed, "is for cycle 43, expected cycle 42"},
		"memory hog":        {seedHoard, FaultMemory, "memory limit of 128 MiB"},
		"endless recursion": {seedRecursion, FaultMemory, "memory limit of 48 MiB"},
		"garbage":           {seedGarbage, FaultMalformed, "not a plan"},
		"no answer at all":  {seedNothing, FaultMalformed, "not a plan"},
		"30 MiB of zeros":   {seedZeros, FaultMalformed, "not a plan"},
		"answer outside":    {seedOutside, FaultMalformed, "outside its memory"},
		"answer of 2 GiB":   {seedHuge, FaultOutput, "the limit is 33554432"},
		"job that is not":   {seedWrongJob, FaultMalformed, "names job 4000000000 of 3"},
		"endless loop":      {seedLoop, FaultDeadline, "timed out after"},
		"endless log":       {seedLogForever, FaultDeadline, "timed out after"},
	}
	good := load(t, zooModule(t), zooLimits)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			limits := zooLimits
			if test.seed == seedRecursion {
				limits.Memory = 48 << 20 // to be there sooner
			}
			bad := load(t, zooModule(t), limits)
			if test.kind == FaultDeadline {
				bad.limits.Deadline = 200 * time.Millisecond // for this call only: a start can take longer under load
			}
			began := time.Now()
			_, err := bad.Cycle(t.Context(), picture(test.seed))
			var fault *Fault
			if !errors.As(err, &fault) || fault.Kind != test.kind || !strings.Contains(fault.Cause.Error(), test.cause) {
				t.Fatalf("got %v, want a fault of kind %s with %q", err, test.kind, test.cause)
			}
			if took := time.Since(began); test.kind == FaultDeadline && took > 5*time.Second {
				t.Errorf("a deadline of %v took %v", bad.limits.Deadline, took)
			}
			bad.limits.Deadline = limits.Deadline
			for who, p := range map[string]*Plugin{"another plugin": good, "the same plugin": bad} {
				if _, err := p.Cycle(t.Context(), picture(seedGood)); err != nil {
					t.Errorf("%s cannot go on: %v", who, err)
				}
			}
			stats := bad.Stats()
			if stats.Cycles != 2 || stats.Instances != 2 || stats.Strikes[test.kind] != 1 || stats.LastStrike.Kind != test.kind {
				t.Errorf("the figures are %+v", stats)
			}
		})
	}
}

func TestFaultCostsWhatTheGuestRemembers(t *testing.T) {
	p := load(t, zooModule(t), zooLimits)
	// The zoo skips the job of the row that counts its calls: 0, 1, and after the fault 0 again.
	for i, seed := range []uint64{seedGood, seedGood, seedPanic, seedGood} {
		plan, err := p.Cycle(t.Context(), picture(seed))
		if seed == seedPanic {
			continue
		}
		want := &abi.Plan{Cycle: 42, Nodes: []uint32{}, Proposals: []abi.Proposal{
			{Kind: abi.Skip, Reason: abi.BecausePriority, Job: []uint32{0, 1, 9, 0}[i]},
		}}
		if diff := cmp.Diff(want, plan); err != nil || diff != "" {
			t.Errorf("cycle %d: %v\n%s", i, err, diff)
		}
	}
}

func TestGoroutinesGoOnWhereTheyWere(t *testing.T) {
	testenv.Slow(t)
	p := load(t, zooModule(t), zooLimits)
	for range 20 {
		if _, err := p.Cycle(t.Context(), picture(seedLively)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEndlessLogIsBounded(t *testing.T) {
	log, response := recorder()
	p := loadWith(t, Config{CacheDir: testguest.CodeCache(t), Logger: log}, zooModule(t), zooLimits)
	p.limits.Deadline = 200 * time.Millisecond
	if _, err := p.Cycle(t.Context(), picture(seedLogForever)); err == nil {
		t.Fatal("no fault")
	}
	if size := response.Len(); size > 2*100*maxLogLine {
		t.Errorf("the log has %d bytes", size)
	}
	if !strings.Contains(response.String(), "plugin output limit exceeded") {
		t.Error("nothing says that lines were dropped")
	}
	if strings.Contains(response.String(), "\x1b") {
		t.Error("a control character reached the log")
	}
}

func TestLogLinesBeyondTheBoundAreDroppedWithoutAFault(t *testing.T) {
	log, response := recorder()
	p := loadWith(t, Config{CacheDir: testguest.CodeCache(t), Logger: log}, zooModule(t), zooLimits)
	if _, err := p.Cycle(t.Context(), picture(seedChatter)); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(response.String(), "text=chatter"); lines != 100 {
		t.Errorf("%d lines, want 100", lines)
	}
	if !strings.Contains(response.String(), "dropped_lines=400") {
		t.Errorf("the log does not say that 400 lines were dropped:\n%s", response)
	}
}

func TestOperatorBoundsAnswersAndLog(t *testing.T) {
	log, response := recorder()
	limits := zooLimits
	limits.Answer, limits.LogLines, limits.LogBurst = 1<<20, 8, 5
	p := loadWith(t, Config{CacheDir: testguest.CodeCache(t), Logger: log}, zooModule(t), limits)
	for cycle, want := range []int{limits.LogBurst, limits.LogLines, limits.LogLines} {
		if _, err := p.Cycle(t.Context(), picture(seedChatter)); err != nil {
			t.Fatal(err)
		}
		if lines := strings.Count(response.String(), "text=chatter"); lines != want {
			t.Errorf("%d lines after cycle %d, want %d", lines, cycle, want)
		}
	}
	_, err := p.Cycle(t.Context(), picture(seedZeros))
	var fault *Fault
	if !errors.As(err, &fault) || fault.Kind != FaultOutput || !strings.Contains(err.Error(), "the limit is 1048576") {
		t.Errorf("an answer of 30 MiB gives %v", err)
	}
}

func TestLogLineOutsideMemoryIsHarmless(t *testing.T) {
	log, response := recorder()
	p := loadWith(t, Config{CacheDir: testguest.CodeCache(t), Logger: log}, zooModule(t), zooLimits)
	if _, err := p.Cycle(t.Context(), picture(seedBadLog)); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(response.String(), "a line outside its memory") {
		t.Errorf("the log says only %s", response)
	}
}

// A new leader starts an instance of a plugin that has worked elsewhere: it may not start here.
func TestInstanceThatDoesNotStartAgainIsAFaultUntilItDoes(t *testing.T) {
	p := load(t, zooModule(t), zooLimits)
	limits := p.limits
	p.limits.Memory = 1 << 20
	_, _ = p.Cycle(t.Context(), picture(seedPanic)) // it loses its instance
	for range 2 {
		_, err := p.Cycle(t.Context(), picture(seedGood))
		var fault *Fault
		if !errors.As(err, &fault) || fault.Kind != FaultStart {
			t.Fatalf("got %v, want a fault of kind %s", err, FaultStart)
		}
	}
	p.limits = limits
	if _, err := p.Cycle(t.Context(), picture(seedGood)); err != nil {
		t.Errorf("with its memory: %v", err)
	}
	if strikes := p.Stats().Strikes; strikes[FaultStart] != 2 || strikes[FaultTrap] != 1 {
		t.Errorf("the strikes are %v", strikes)
	}
}
