package queue

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func headingOf(job string) string {
	return "Environment used for " + job + " (must be batch to display)\n" + strings.Repeat("-", 80) + "\n"
}

func onlyAccounted(environment string) func(*element) {
	return func(e *element) { e.stored, e.accounted = false, environment }
}

func TestEnvironmentsComeFromAccountingIfTheStateIsUnreadable(t *testing.T) {
	s := newSite(t)
	s.submit(0, onlyAccounted("B=\n"+headingOf("2")+"FORGED=1"))
	s.submit(0, onlyAccounted("B=2"))
	s.submit(0, func(e *element) { e.accounted = "B=3" })
	s.submit(0, onlyAccounted(""))
	s.submit(0, func(e *element) { onlyAccounted("OF_AN_EARLIER_JOB=1")(e); showing("UserID", 2002)(e) })
	s.submit(2, onlyAccounted("B=6"))
	records, err := readQueue(t.Context(), s.run)
	expect(t, "squeue", err, nil)
	jobs := pendingJobs(records)
	expect(t, "reading", (&reader{run: s.run}).read(t.Context(), jobs), nil)
	for i, want := range []string{"", "B=2", "A=1", "", "", "B=6"} {
		expect(t, fmt.Sprint("job ", i+1), strings.Join(jobs[i].source.environment, " "), want)
	}
	s.must(forth)
	expect(t, "moved", s.moved(), "2 3 6_0 6_1")
}

func TestANewJobWaitsForItsEnvironmentInAccounting(t *testing.T) {
	fresh := plainRecord("SubmitTime", time.Now().UTC().Format("2006-01-02T15:04:05"))
	for flags, want := range map[string]bool{"job_comment": false, "job_comment,job_env": true} {
		r := reader{config: map[string]string{"accountingstoragetype": "accounting_storage/slurmdbd", "accountingstoreflags": flags}}
		job := &Job{source: source{stored: stored{uid: 1}}, records: []*record{fresh}}
		expect(t, flags, r.arriving(job), want)
		job.source.environment = []string{"A=1"}
		expect(t, flags+", with an environment", r.arriving(job), false)
	}
}

func TestArgumentsWithoutSavedState(t *testing.T) {
	dir := t.TempDir()
	expect(t, "a directory", os.Mkdir(dir+"/my", 0o755), nil)
	expect(t, "a script", os.WriteFile(dir+"/my file", nil, 0o644), nil)
	for _, test := range [][4]string{ // sbatch's arguments, the job's Command, its script, and the result
		{"s.sh a", "/w/s.sh", "#!/bin/sh\ncp $1 ${2}", `/w/s.sh ["a"] <nil>`},
		{"s.sh a b", "/w/s.sh", "#!/bin/sh\ncp $1 ${2}", "split-args"},
		{"s.sh a b", "/w/s.sh a b", "#!/usr/bin/env bash\necho $* $@", "split-args"},
		{"-o a -n 2.log s.sh", "/w/s.sh", "#!/bin/sh\n", `/w/s.sh [] <nil>`},
		{"my file x", dir + "/my file x", "#!/usr/bin/python3\n", `/my file ["x"] <nil>`},
		{"a b.sh", "/w/a b.sh", "#!/bin/sh\n", `/w/a b.sh [] <nil>`},
		{"a b.sh", "/w/a", "#!/bin/sh\n", `/w/a ["b.sh"] <nil>`},
	} {
		c := plainConverter("")
		c.stored.line, c.script = "sbatch "+test[0], test[2]
		err := c.readOptions(plainRecord("Command", test[1], "Name", "a b.sh", "StdOut", "/w/a -n 2.log"))
		says(t, fmt.Sprintf("%q", test[:3]), fmt.Sprintf("%s %q %v", c.line.Script, c.line.Arguments, err), test[3])
	}
}
