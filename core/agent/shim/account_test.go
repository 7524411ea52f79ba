package shim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestHungLookupDoesNotResetTheRequeueDelay(t *testing.T) {
	const launch = 10 * time.Second
	if after := (core.Backoff{Requeues: 3}).After(launch+lookupTimeout, time.Now(), time.Hour); after.Until.IsZero() {
		t.Errorf("the job may start again at once: %+v", after)
	}
}

func TestAccountIsRefusedWhenItCannotBeTakenOn(t *testing.T) {
	tests := []struct {
		name string
		self int
		uid  uint32
		want string
	}{
		{"agent is not root", 1000, 1001, "the agent runs as uid 1000"},
		{"user unknown here", 0, 3_999_999_999, "not found on this node"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := resolveAccount(&core.JobSpec{User: "bob", UID: test.uid}, nil, test.self)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want one about %q", err, test.want)
			}
		})
	}
}

// TestNoThreadKeepsTheRightsOfAnAccount has many act as a user at once: whatever this process does next it does as itself.
func TestNoThreadKeepsTheRightsOfAnAccount(t *testing.T) {
	testenv.Root(t, "switch users")
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	user := account{credential: &syscall.Credential{Uid: nobody, Gid: nobody, Groups: []uint32{7}}}
	var group sync.WaitGroup
	for range 50 {
		group.Go(func() {
			err := user.do(func() error { _, err := os.ReadFile(secret); return err })
			if !os.IsPermission(err) {
				t.Errorf("reading root's file as nobody: %v", err)
			}
			if _, err := os.ReadFile(secret); err != nil {
				t.Errorf("reading it as root afterwards: %v", err)
			}
		})
	}
	group.Wait()
	threads, err := filepath.Glob("/proc/self/task/*/status")
	if err != nil || len(threads) == 0 {
		t.Fatalf("threads: %v (%v)", threads, err)
	}
	for _, thread := range threads {
		status, err := os.ReadFile(thread)
		if os.IsNotExist(err) {
			continue
		}
		lines := strings.Split(string(status), "\n")
		if !slices.Contains(lines, "Uid:\t0\t0\t0\t0") || slices.Contains(lines, "Groups:\t7 ") {
			t.Errorf("%s has the user's rights:\n%s", thread, status)
		}
	}
}

func TestFailedLookupIsTheNodesFaultUnlessTheLeaderDecidesOtherwise(t *testing.T) {
	report := (&job{node: "n1"}).launchFailure(lookupError{os.ErrDeadlineExceeded})
	if !report.UnknownUser || report.FaultyNode != "n1" || report.Drain == "" {
		t.Errorf("the report is %+v", report)
	}
}

func TestAllocationsVariablesHaveTheLaunchName(t *testing.T) {
	spec := &core.JobSpec{Name: "../key", Nodes: 1, Tasks: 1, CPUsPerTask: 1, Origin: &core.Origin{LaunchName: "own"}}
	variables := Description{Job: &core.Job{Spec: spec, Placements: []core.Placement{{Node: "n1"}}}}.Variables()
	if !slices.Contains(variables, "SLURM_JOB_NAME=own") || strings.Contains(strings.Join(variables, " "), spec.Name) {
		t.Errorf("the variables are %q", variables)
	}
}

func TestGroupsAreMergedUpToTheKernelsLimit(t *testing.T) {
	if all, err := mergeGroups([]uint32{500, 100}, []uint32{100, 600}); !slices.Equal(all, []uint32{100, 500, 600}) {
		t.Errorf("got %v, %v", all, err)
	}
	most := make([]uint32, maxGroups)
	for i := range most {
		most[i] = uint32(i)
	}
	_, atLimit := mergeGroups(most, most)
	if _, beyond := mergeGroups(most, []uint32{maxGroups}); atLimit != nil || beyond == nil {
		t.Errorf("at the limit: %v; beyond it: %v", atLimit, beyond)
	}
}
