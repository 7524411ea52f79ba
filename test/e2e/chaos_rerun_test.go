package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// attemptHeading begins each attempt's part of a chaos job's output, followed by the restart count.
const attemptHeading = "== attempt "

// fullSpool matches the launch failure of a node other than a job's first, in a job's message or in its step's error.
var fullSpool = regexp.MustCompile(`(?m)(^node \S+|node \S+: cannot run tasks): .*(no space left on device|shims exit before they start a job)`)

// rerunsFollowLaunchFailures reports whether each start of a script but the last was ended by a full spool on another
// of its nodes, which requeues a job even with --no-requeue. Either the attempt's record or its output must say so:
// the record has no message if the script exits before it is stopped. A component that failed to launch counts too.
// Each start is "ID/RESTARTS".
func rerunsFollowLaunchFailures(id core.JobID, starts []string, history []*core.Job, output string) bool {
	var restarts []int
	for _, start := range starts {
		n, _ := strconv.Atoi(strings.TrimPrefix(start, fmt.Sprint(id, "/")))
		restarts = append(restarts, n)
	}
	slices.Sort(restarts)
	for _, n := range restarts[:len(restarts)-1] {
		_, printed, _ := strings.Cut(output, fmt.Sprint(attemptHeading, n, "\n"))
		printed, _, _ = strings.Cut(printed, attemptHeading)
		recorded := slices.ContainsFunc(history, func(attempt *core.Job) bool {
			component := attempt.ID != id && attempt.HetLeader() == id && attempt.RequeuedBy == "agent"
			return int(core.RestartCount(attempt.Attempt)) == n && (component || attempt.ID == id && fullSpool.MatchString(attempt.Message))
		})
		if !recorded && !fullSpool.MatchString(printed) {
			return false
		}
	}
	return true
}

func TestRerunCheckerRequiresALaunchFailureOfEachAttempt(t *testing.T) {
	const (
		cause   = "spool record: write /spool/jobs/7.1: no space left on device"
		message = "node n2: " + cause
		printed = "rowel: node n2: cannot run tasks: " + cause + "\n"
	)
	record := func(id core.JobID, attempt uint32, message string) []*core.Job {
		return []*core.Job{{ID: id, Attempt: attempt, Message: message}}
	}
	twice := []string{"7/0", "7/1"}
	for name, c := range map[string]struct {
		starts  []string
		history []*core.Job
		output  string
		want    bool
	}{
		"recorded":              {twice, record(7, 1, message), "", true},
		"printed":               {twice, record(7, 1, ""), "== attempt 0\n" + printed + "== attempt 1\n", true},
		"each in its way":       {[]string{"7/0", "7/10", "7/2"}, record(7, 3, message), "== attempt 0\n" + printed, true},
		"no failure":            {twice, record(7, 1, ""), "== attempt 0\n== attempt 1\n", false},
		"of another job":        {twice, record(8, 1, message), "", false},
		"of the later attempt":  {twice, record(7, 2, message), "== attempt 0\n== attempt 1\n" + printed, false},
		"of the first node":     {twice, record(7, 1, cause), "", false},
		"a reboot":              {twice, record(7, 1, "node n2: the node rebooted"), "", false},
		"one failure, 2 reruns": {[]string{"7/0", "7/1", "7/2"}, record(7, 1, message), "== attempt 0\n" + printed, false},
	} {
		if got := rerunsFollowLaunchFailures(7, c.starts, c.history, c.output); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
