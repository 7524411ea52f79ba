package planted

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const oldSource = `package part

import "time"

func Old(n int) bool { return n > 0 }
`

// newSource has a fault of every kind, and code that would not compile with a switch in it.
const newSource = oldSource + `
type Box struct {
	Size int
	Wait time.Duration
	Next *Box
}

func New(n int, open bool) (b Box) {
	var fixed [min(1, 2)]int
	if open && n < 5 {
		b = Box{Size: min(n, 3), Wait: 5, Next: nil}
	}
	for b.Size += fixed[0]; ; {
		return b
	}
	panic("unreachable")
}
`

const ownTest = `package part

import "testing"

func TestNew(t *testing.T) {
	if New(4, true).Size != 3 || New(4, false).Size != 0 {
		t.Fail()
	}
}

func TestBroken(t *testing.T) { t.Fatal(New(9, true)) }
`

const ownersTest = `package whole

import ("testing"; "example/whole/internal/part")

func TestWait(t *testing.T) {
	if part.New(1, true).Wait != 5 {
		t.Fail()
	}
}
`

func exampleExperiment(t *testing.T) experiment {
	root := newRepository(t, map[string]string{"go.mod": "module example\ngo 1.26\n", "whole/internal/part/part.go": oldSource})
	writeFiles(t, root, map[string]string{
		"whole/internal/part/part.go": newSource, "whole/internal/part/part_test.go": ownTest, "whole/whole_test.go": ownersTest,
	})
	return experiment{root: root, since: "HEAD", limit: time.Hour, only: regexp.MustCompile(""), sample: 100}
}

func TestOnlyTheUntestedFaultsOfNewLinesSurvive(t *testing.T) {
	describe := func(faults []fault) (effects []string) {
		for _, f := range faults {
			effects = append(effects, f.effect)
		}
		slices.Sort(effects)
		return effects
	}
	outcomes := exampleExperiment(t).run(t)
	if len(outcomes) != 1 {
		t.Fatalf("faults in %d packages", len(outcomes))
	}
	want := map[string][]string{
		"caught": {
			"Size zero: min(n, 3)", "Wait zero: 5", "always false: open && n < 5", "always true: open",
			"dropped: b = Box{Size: min(n, 3), Wait: 5, Next: nil}", "only the first argument: min(n, 3)",
		},
		"survived": {"always true: n < 5", "other bound: n < 5"},
	}
	got := map[string][]string{"caught": describe(outcomes[0].caught), "survived": describe(outcomes[0].survived)}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestFaultsAfterTheTimeLimitAreNeitherCaughtNorSurvivors(t *testing.T) {
	e := exampleExperiment(t)
	e.limit, e.sample = time.Nanosecond, 3
	if o := e.run(t)[0]; len(o.sampled) != 3 || len(o.caught)+len(o.survived) > 0 {
		t.Errorf("got %+v", o)
	}
}

func TestSurvivorRemainsOneUntilAnotherPackageCatchesIt(t *testing.T) {
	o := outcome{survived: []fault{{id: 1}, {id: 2}}}
	o.addCaught(nil) // the time limit has passed
	o.addCaught([]fault{{id: 2}})
	if len(o.caught) != 1 || len(o.survived) != 1 || o.survived[0].id != 1 {
		t.Errorf("got %+v", o)
	}
}

const embeddingSource = `package sdk

import _ "embed"

//go:embed sdk.go
var Source string

func Large(n int) bool { return n > 9 }
`

const embeddingTest = `package sdk

import "testing"

func TestLarge(t *testing.T) {
	if Large(9) {
		t.Fail()
	}
}
`

const sourceReadersTest = `package reader

import ("strings"; "testing"; "example/sdk")

func TestSmall(t *testing.T) {
	if Small(1) || !strings.Contains(sdk.Source, "n > 9") {
		t.Fail()
	}
}
`

func TestOtherPackagesSeeEmbeddedSourcesWithoutSwitches(t *testing.T) {
	root := newRepository(t, map[string]string{"go.mod": "module example\ngo 1.26\n"})
	writeFiles(t, root, map[string]string{
		"sdk/sdk.go":            embeddingSource,
		"sdk/sdk_test.go":       embeddingTest,
		"reader/reader.go":      "package reader\n\nfunc Small(n int) bool { return n < 1 }\n",
		"reader/reader_test.go": sourceReadersTest,
	})
	e := experiment{root: root, since: "HEAD", limit: time.Hour, only: regexp.MustCompile(""), sample: 100}
	caught := map[string]int{}
	for _, o := range e.run(t) {
		caught[o.dir] = len(o.caught)
	}
	if diff := cmp.Diff(map[string]int{"reader": 1, "sdk": 1}, caught); diff != "" {
		t.Error(diff)
	}
}
