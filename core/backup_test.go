package core

import (
	"strings"
	"testing"
	"time"
)

func TestBackupWarnings(t *testing.T) {
	const day = 24 * time.Hour
	saved := func(host string, records uint64) RecordBackup {
		return RecordBackup{Host: host, Interval: day, Records: records}
	}
	failed := RecordBackup{Host: "a", Interval: day, Failure: "disk full"}
	lacking := RecordBackup{Host: "a", Lacks: "/srv/ca.key", Unscheduled: true}
	for name, c := range map[string]struct {
		outcomes []RecordBackup // an hour apart
		later    time.Duration
		want     string // the second word of each warning
	}{
		"none expected":           {later: 99 * day},
		"in time":                 {outcomes: []RecordBackup{saved("a", 20)}, later: 2 * day},
		"overdue":                 {outcomes: []RecordBackup{saved("a", 20)}, later: 2*day + time.Second, want: "overdue:"},
		"never saved":             {outcomes: []RecordBackup{failed}, later: 99 * day, want: "failed"},
		"repaired":                {outcomes: []RecordBackup{failed, saved("a", 20)}},
		"saved elsewhere":         {outcomes: []RecordBackup{failed, saved("b", 20)}, want: "failed"},
		"that host is gone":       {outcomes: []RecordBackup{failed, saved("b", 20)}, later: 2 * day},
		"no longer expected":      {outcomes: []RecordBackup{saved("a", 20), failed, {}}, later: 99 * day},
		"history lost":            {outcomes: []RecordBackup{saved("a", 37), saved("a", 1), saved("a", 2)}, want: "history"},
		"a file is lacking":       {outcomes: []RecordBackup{lacking, saved("b", 20)}, want: "incomplete:"},
		"it is saved again":       {outcomes: []RecordBackup{lacking, saved("a", 20)}},
		"a failure says nothing":  {outcomes: []RecordBackup{lacking, failed}, want: "failedincomplete:"},
		"for a week":              {outcomes: []RecordBackup{lacking}, later: 7 * day, want: "incomplete:"},
		"with monthly backups":    {outcomes: []RecordBackup{{Host: "a", Interval: 30 * day, Lacks: "/srv/ca.key"}}, later: 30 * day, want: "incomplete:"},
		"a failure lacks nothing": {outcomes: []RecordBackup{{Host: "a", Interval: day, Failure: "disk full", Lacks: "/srv/ca.key"}}, want: "failed"},
		"and no longer":           {outcomes: []RecordBackup{lacking}, later: 8 * day},
		"the schedule stays":      {outcomes: []RecordBackup{saved("a", 20), {Host: "a", Unscheduled: true}}, later: 2 * day, want: "overdue:"},
		"history back":            {outcomes: []RecordBackup{saved("a", 37), saved("a", 1), saved("a", 38)}},
		"a little history aged":   {outcomes: []RecordBackup{saved("a", 9), saved("a", 1)}},
	} {
		status, now := BackupStatus{}, time.Unix(1_800_000_000, 0)
		for _, outcome := range c.outcomes {
			now = now.Add(time.Hour)
			status = status.After(outcome, now)
		}
		got := ""
		for _, warning := range status.Warnings(now.Add(c.later)) {
			got += strings.Fields(warning)[1]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOverdueWarningSuitsSystemdAndKubernetes(t *testing.T) {
	saved := time.Unix(1_800_000_000, 0)
	warning := strings.Join(BackupStatus{Interval: time.Hour, SavedAt: saved}.Warnings(saved.Add(3*time.Hour)), "")
	if !strings.Contains(warning, "rowel-backup") || strings.Contains(warning, "systemctl") {
		t.Errorf("got %q", warning)
	}
}
