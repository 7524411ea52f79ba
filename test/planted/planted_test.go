// Package planted measures how many faults in changed lines the tests catch: make test-planted.
//
// The packages are compiled once, with a switch for each fault. A first run of each test shows which faults it reaches,
// so a fault is tried only against those tests, the quickest first.
package planted

import (
	"cmp"
	"context"
	"flag"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	since  = flag.String("since", "", "plant faults in the lines changed since this `commit`; without it and -paths, since the last release")
	paths  = flag.String("paths", "", "plant faults only in these `files and directories`; without -since, in all of their lines")
	limit  = flag.Duration("limit", 0, "stop after this `time`")
	also   = flag.String("also", "", "try the survivors against the tests in these `directories` too")
	only   = flag.String("only", "", "run only the tests that match this `regexp`")
	seed   = flag.Uint64("seed", 0, "of the sample; 0 draws one")
	sample = flag.Int("faults", 300, "the most faults to try in each package")
)

// leastPercent of the tried faults must be caught. That is 90% of the faults with an effect: in core/state, about 8% have
// none, which only reading can tell.
const leastPercent = 83

// experiment chooses the faults and the tests.
type experiment struct {
	root   string
	since  string
	paths  []string
	limit  time.Duration
	also   []string
	only   *regexp.Regexp
	seed   uint64
	sample int
}

// outcome has the sampled faults of one package.
type outcome struct {
	dir              string
	sampled          []fault
	caught, survived []fault
}

// addCaught moves those of some faults that are survivors of this package to its caught ones.
func (o *outcome) addCaught(caught []fault) {
	o.survived = slices.DeleteFunc(o.survived, func(survivor fault) bool {
		isCaught := slices.ContainsFunc(caught, func(f fault) bool { return f.id == survivor.id })
		if isCaught {
			o.caught = append(o.caught, survivor)
		}
		return isCaught
	})
}

func (e experiment) run(t *testing.T) []*outcome {
	ctx, cancel := context.WithTimeout(t.Context(), e.limit)
	defer cancel()
	faults, overlays := plant(t, e.root, changedLines(t, e.root, e.since, e.paths))
	tr := &trial{t: t, ctx: ctx, root: e.root, overlays: overlays, faults: len(faults), only: e.only, traces: map[string][]trace{}}

	outcomes := e.draw(faults)
	for _, o := range outcomes {
		o.caught, o.survived = tr.try(o.dir, o.sampled)
	}
	// Other packages' tests get the time that is left. A survivor that they have no time for remains one.
	others := slices.Clone(e.also)
	for _, o := range outcomes {
		others = append(others, slices.DeleteFunc(owners(o.dir), func(dir string) bool { return slices.Contains(others, dir) })...)
	}
	for _, dir := range others {
		var survivors []fault
		for _, o := range outcomes {
			if slices.Contains(e.also, dir) || slices.Contains(owners(o.dir), dir) {
				survivors = append(survivors, o.survived...)
			}
		}
		if len(survivors) == 0 {
			continue
		}
		caught := tr.tryFurther(dir, survivors)
		for _, o := range outcomes {
			o.addCaught(caught)
		}
	}
	return outcomes
}

// draw returns a sample of each package's faults in random order. The package with the most comes first.
func (e experiment) draw(faults []fault) []*outcome {
	byDir := map[string]*outcome{}
	for _, i := range rand.New(rand.NewPCG(e.seed, 0)).Perm(len(faults)) {
		dir := faults[i].dir()
		o := cmp.Or(byDir[dir], &outcome{dir: dir})
		byDir[dir] = o
		if len(o.sampled) < e.sample {
			o.sampled = append(o.sampled, faults[i])
		}
	}
	return slices.SortedFunc(maps.Values(byDir), func(a, b *outcome) int {
		return cmp.Or(len(b.sampled)-len(a.sampled), strings.Compare(a.dir, b.dir))
	})
}

// owners returns the package whose directory "internal" holds a package, such as core/state for its parts. Commands
// have none, because the tests of cmd/rowel run a binary without switches.
func owners(dir string) []string {
	at := strings.LastIndex(dir, "/internal/")
	if at < 0 || dir[:at] == "cmd/rowel" {
		return nil
	}
	return []string{dir[:at]}
}

func TestPlantedFaultsAreCaught(t *testing.T) {
	if *limit <= 0 {
		testenv.Optional(t, "-limit: run make test-planted")
	}
	root, err := testenv.SourceDir()
	must(t, err)
	e := experiment{
		root: root, since: *since, paths: strings.Fields(*paths), limit: *limit, also: strings.Fields(*also),
		seed: cmp.Or(*seed, 1+rand.Uint64N(1e6)), sample: *sample,
	}
	e.only, err = regexp.Compile(*only)
	must(t, err)
	if releases := testenv.Releases(); e.since == "" && len(e.paths) == 0 {
		e.since = releases[len(releases)-1].Commit
	}
	for _, path := range e.paths {
		if git(t, root, "ls-files", "--cached", "--others", "--", path) == "" {
			t.Fatalf("no file matches %q: give paths from the root of the repository", path)
		}
	}

	caught, survived, untried := 0, 0, 0
	for _, o := range e.run(t) {
		slices.SortFunc(o.survived, func(a, b fault) int { return a.id - b.id })
		for _, f := range o.survived {
			t.Log("survived:", f)
		}
		left := len(o.sampled) - len(o.caught) - len(o.survived)
		t.Logf("%s: %d caught, %d survived, %d not tried", o.dir, len(o.caught), len(o.survived), left)
		caught, survived, untried = caught+len(o.caught), survived+len(o.survived), untried+left
	}
	t.Logf("seed %d: caught %d of %d; %d not tried within %v", e.seed, caught, caught+survived, untried, e.limit)
	if caught+survived == 0 && untried > 0 {
		t.Error("no fault was tried in time: raise MINUTES, or choose fewer files with PLANT")
	}
	if 100*caught < leastPercent*(caught+survived) {
		t.Errorf("fewer than %d%% were caught: add tests for the survivors that have an effect", leastPercent)
	}
}
