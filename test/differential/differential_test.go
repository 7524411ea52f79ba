package differential

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

var (
	seeds  = flag.String("seeds", "", "compare these `seeds`, such as 1-300 or 4,7, with a real Slurm")
	only   = flag.Int("round", 0, "play only this `round` of each seed, from 1; the fourth has the heterogeneous jobs")
	shrink = flag.Bool("shrink", false, "reduce each difference to a small case")
	record = flag.Bool("record", false, "save the seeds in testdata, to be replayed without Slurm")
)

// playVariable makes the test binary play a scenario on the system that it names.
const playVariable = "DIFFERENTIAL_PLAY"

func TestMain(m *testing.M) {
	if system := os.Getenv(playVariable); system == "" {
		m.Run()
	} else if err := play(system); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func TestRecordedSeeds(t *testing.T) {
	testenv.Slow(t)
	paths, err := filepath.Glob("testdata/*.json")
	if len(paths) == 0 {
		t.Fatal("no recordings:", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			var r recording
			must(t, readJSON(path, &r))
			for _, d := range compare(&r, onRowel(t, &r)).unexplained {
				t.Error(d.report(r.Scenario))
			}
		})
	}
}

func TestSeeds(t *testing.T) {
	if *seeds == "" {
		testenv.Optional(t, "-seeds: run make test-differential")
	}
	set, err := core.ParseArray(*seeds)
	must(t, err)
	for seed := range set.Indices.All() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s, name := generate(uint64(seed)), fmt.Sprint("seed-", seed)
			if *only > 0 {
				s.Rounds, name = [][]step{s.Rounds[*only-1]}, fmt.Sprint(name, "-round-", *only)
			}
			r := onSlurm(t, s)
			if *record {
				writeJSON(t, "testdata/"+name+".json", r)
			}
			judge(t, r, onRowel(t, r))
		})
	}
}

// TestRuleSeeds plays all the seeds of each site that has one of -seeds. It judges and records only those of -seeds.
func TestRuleSeeds(t *testing.T) {
	if *seeds == "" {
		testenv.Optional(t, "-seeds: run make test-differential")
	}
	set, err := core.ParseArray(*seeds)
	must(t, err)
	var firsts []int
	for seed := range set.Indices.All() {
		firsts = append(firsts, (int(seed)-1)/seedsPerSite*seedsPerSite+1)
	}
	for _, first := range slices.Compact(firsts) {
		name := fmt.Sprint(first, "-", first+seedsPerSite-1)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := onSlurm(t, generateRules(uint64(first)))
			if *record {
				var rounds []int
				for i := range seedsPerSite {
					if set.Indices.Contains(uint32(first + i)) {
						rounds = append(rounds, i)
					}
				}
				writeJSON(t, "testdata/rules-"+name+".json", r.only(rounds...))
			}
			t.Run("rowel", func(t *testing.T) {
				rowel := onRowel(t, r)
				for i := range seedsPerSite {
					if set.Indices.Contains(uint32(first + i)) {
						t.Run(fmt.Sprint(first+i), func(t *testing.T) { judge(t, r.only(i), rowel.only(i)) })
					}
				}
			})
		})
	}
}

// only returns a recording of some rounds.
func (r recording) only(rounds ...int) *recording {
	s := *r.Scenario
	s.Rounds = pick(s.Rounds, rounds)
	r.Scenario, r.Slurm = &s, r.Slurm.only(rounds...)
	return &r
}

func (t transcript) only(rounds ...int) transcript {
	return transcript{pick(t.Rounds, rounds), t.Final}
}

func pick[T any](all []T, indexes []int) (some []T) {
	for _, i := range indexes {
		some = append(some, all[i])
	}
	return some
}

func judge(t *testing.T, r *recording, rowel transcript) {
	result := compare(r, rowel)
	t.Logf("%d steps agree; intended differences: %v", result.agreed, result.intended)
	for _, d := range result.unexplained {
		s := r.Scenario
		if *shrink {
			s, d = smallest(s, d, func(s *scenario) []difference {
				r := onSlurm(t, s)
				return compare(r, onRowel(t, r)).unexplained
			})
		}
		t.Error(d.report(s))
	}
}

// smallest removes steps, options and limits from a scenario for as long as the same kind of difference remains.
func smallest(s *scenario, d difference, differences func(*scenario) []difference) (*scenario, difference) {
	best := *s
	best.Rounds = [][]step{s.Rounds[d.round][:d.step+1]}
	d.round = 0
	try := func(edit func(*scenario)) {
		next := best
		next.Rounds, next.Accounting = [][]step{slices.Clone(best.Rounds[0])}, slices.Clone(best.Accounting)
		edit(&next)
		if found := differences(&next); len(found) > 0 && found[0].field == d.field {
			best, d = next, found[0]
		}
	}
	for i := len(best.Rounds[0]) - 2; i >= 0; i-- {
		try(func(s *scenario) { s.Rounds[0] = slices.Delete(s.Rounds[0], i, i+1) })
	}
	for i := range slices.Backward(best.Accounting) {
		try(func(s *scenario) { s.Accounting = slices.Delete(s.Accounting, i, i+1) })
	}
	for i, original := range best.Rounds[0] {
		for k, word := range slices.Backward(original.Words) {
			if original.submits() && !strings.HasPrefix(word, "--nodelist") {
				try(func(s *scenario) {
					s.Rounds[0][i].Words = slices.Delete(slices.Clone(s.Rounds[0][i].Words), k, k+1)
				})
			}
		}
	}
	return &best, d
}

func TestSmallestKeepsOnlyTheCause(t *testing.T) {
	s := generate(1)
	last := &s.Rounds[1][5]
	*last = step{"probe", "j99", "ann", []string{"--time=1", "--cause", "--mem=1"}}
	small, _ := smallest(s, difference{round: 1, step: 5}, func(s *scenario) []difference {
		if at := len(s.Rounds[0]) - 1; slices.Contains(s.Rounds[0][at].Words, "--cause") {
			return []difference{{step: at}}
		}
		return nil
	})
	if got := fmt.Sprint(small.Rounds, small.Accounting); got != "[[probe j99 ann --cause]] []" {
		t.Errorf("got %s", got)
	}
}
