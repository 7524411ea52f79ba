package core

import (
	"cmp"
	"fmt"
	"time"
)

// RecordBackup notes the outcome of a scheduled backup. Feature level 8. Result: nil.
type RecordBackup struct {
	Host     string
	Interval time.Duration // of the schedule; 0: backups are no longer expected
	Records  uint64        // of the history
	Failure  string        // empty: it was saved
	Refused  bool          // by the cluster, which knows no Interval and keeps its own. Feature level 9

	// These are set from feature level 9.
	Lacks       string // the configured files that are not in the backup; empty: none
	Unscheduled bool   // only Host and Lacks count
}

func (RecordBackup) command() {}

// MaxBackupInterval bounds RecordBackup.Interval.
const MaxBackupInterval = 366 * 24 * time.Hour

// BackupStatus has the outcomes of the scheduled backups. It is zero if none are expected, and none was refused.
type BackupStatus struct {
	Interval time.Duration
	SavedAt  time.Time // of the last success, on any host
	Records  uint64

	FailedAt time.Time // of the last failure, until that host succeeds
	FailedOn string
	Failure  string

	ShrunkAt   time.Time // when a backup had less than half of ShrunkFrom records, until one has as many again
	ShrunkFrom uint64

	LackedAt time.Time // of the last backup that lacked files, until that host saves a complete one
	LackedOn string
	Lacks    string
}

const (
	overdueIntervals = 2  // without a success; also how long a failure is reported
	shrunkIntervals  = 7  // the daily backups that are kept by default
	fewRecords       = 10 // fewer can halve by their age alone

	lackingLife = 7 * 24 * time.Hour // the host may never save again
)

// After returns the status with an outcome of the given time.
func (s BackupStatus) After(c RecordBackup, at time.Time) BackupStatus {
	if c.Failure == "" && c.Lacks != "" {
		s.LackedAt, s.LackedOn, s.Lacks = at, c.Host, c.Lacks
	} else if c.Failure == "" && c.Host == s.LackedOn {
		s.LackedAt, s.LackedOn, s.Lacks = time.Time{}, "", ""
	}
	if c.Unscheduled {
		return s
	}
	if !c.Refused {
		s.Interval = c.Interval
	}
	switch {
	case c.Interval == 0 && !c.Refused:
		return BackupStatus{}
	case c.Failure != "":
		s.FailedAt, s.FailedOn, s.Failure = at, c.Host, c.Failure
		return s
	case c.Host == s.FailedOn:
		s.FailedAt, s.FailedOn, s.Failure = time.Time{}, "", ""
	}
	if s.Records >= fewRecords && c.Records < s.Records/2 {
		s.ShrunkAt, s.ShrunkFrom = at, s.Records
	} else if c.Records >= s.ShrunkFrom {
		s.ShrunkAt, s.ShrunkFrom = time.Time{}, 0
	}
	s.SavedAt, s.Records = at, c.Records
	return s
}

// Warnings says what is wrong with the backups.
func (s BackupStatus) Warnings(now time.Time) (warnings []string) {
	interval := cmp.Or(s.Interval, 24*time.Hour) // a refusal is reported without a schedule too
	date := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	overdue := s.Interval > 0 && now.Sub(s.SavedAt) > overdueIntervals*s.Interval
	if s.Failure != "" && (overdue || now.Sub(s.FailedAt) <= overdueIntervals*interval) {
		warnings = append(warnings, fmt.Sprintf("backup failed on %s at %s: %s", s.FailedOn, date(s.FailedAt), s.Failure))
	}
	if overdue && !s.SavedAt.IsZero() {
		warnings = append(warnings, fmt.Sprintf("backup overdue: the last one was saved at %s, and one is expected every %v; "+
			"check the schedule and the log of rowel-backup (systemd unit or CronJob)", date(s.SavedAt), Duration(s.Interval)))
	}
	if s.Lacks != "" && now.Sub(s.LackedAt) <= max(lackingLife, overdueIntervals*interval) {
		warnings = append(warnings, fmt.Sprintf("backup incomplete: the one of %s at %s lacks %s; a rebuild needs these files. "+
			"Keep them in /etc/rowel, or list them in backup.kept_elsewhere", s.LackedOn, date(s.LackedAt), s.Lacks))
	}
	if s.ShrunkFrom > 0 && now.Sub(s.ShrunkAt) <= shrunkIntervals*s.Interval {
		warnings = append(warnings, fmt.Sprintf(`the history in the backups shrank from %d to %d records at %s: if it was lost, `+
			`give an earlier backup to "rowel backup restore --only-history"`, s.ShrunkFrom, s.Records, date(s.ShrunkAt)))
	}
	return warnings
}
