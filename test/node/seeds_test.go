//go:build node

package node

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const (
	roundsPerSeed = 2

	// A boot takes as long as a seed, so only the multiples of this have one.
	rebootPeriod = 7
)

// TestSeeds runs sequences of faults under the jobs of three users. A seed fixes the jobs and the faults, but not their timing.
func TestSeeds(t *testing.T) {
	for _, seed := range parseSeeds(t, *seedsFlag) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("seed %d failed; to repeat it: make test-node SEEDS=%[1]d TESTFLAGS='-run TestSeeds'", seed)
				}
			})
			s := &sequence{node: useNode(t), random: rand.New(rand.NewPCG(seed, 0))}
			s.run(seed)
		})
	}
}

func parseSeeds(t *testing.T, list string) (seeds []uint64) {
	for text := range strings.SplitSeq(list, ",") {
		var first, last uint64
		if _, err := fmt.Sscanf(text+"-"+text, "%d-%d", &first, &last); err != nil || last < first {
			t.Fatalf("invalid %q in -seeds: want numbers or ranges such as 1-20, comma-separated", text)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// sequence is the run of one seed.
type sequence struct {
	*node
	random     *rand.Rand
	workload   []*plannedJob
	bystanders []*plannedJob // those that are paused and need no NFS
}

func pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

func (s *sequence) run(seed uint64) {
	if s.random.IntN(3) == 0 {
		s.t.Log("jobs have private directories")
		s.configureAgent(privateDirs)
	}
	s.startBystanders()
	for range roundsPerSeed {
		s.runRound(pick(s.random, conditions), pick(s.random, events))
	}
	if seed%rebootPeriod == 0 {
		s.loseNode(seed/rebootPeriod%2 == 1)
	}

	for _, j := range s.workload {
		j.resume()
	}
	for _, j := range s.workload {
		j.verify()
	}
}

// runRound lets an event happen while a condition lasts.
func (s *sequence) runRound(c condition, e event) {
	s.t.Logf("%s, during %s", e.name, c.name)
	s.awaitState("mixed")
	happen := e.prepare(s)
	c.hold(s, happen)
}

// loseNode restarts n1 under the jobs that are left.
func (s *sequence) loseNode(inOrder bool) {
	s.awaitState("mixed")
	for _, j := range s.workload {
		if j.isReleased {
			j.awaitEnd(j.wantState)
		} else {
			j.isLostOnce = true
		}
	}
	if inOrder {
		s.t.Log("a reboot")
		s.reboot()
		return
	}
	s.t.Log("a reset, during an NFS hang")
	s.shell("sync")
	s.hangNFS()
	s.reset()
}
