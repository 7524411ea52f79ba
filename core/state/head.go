package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// head is the part of the state that is not in tables.
type head struct {
	index   uint64    // of the last entry applied
	at      time.Time // of that entry, in UTC; never goes back
	nextJob core.JobID
	skipped *[]core.IDRange // see SkippedIDs; replaced, never modified. A pointer keeps View comparable
	counts  Counts
	seeded  bool // the plugins of the configuration were installed
	tally   tally

	fastHash     bool   // see feature.FastHash
	retiredBytes int    // of tables.retired
	queuedBytes  uint64 // of the other payloads

	edition  *Edition // of the plugins' slots; no part of what replicas agree on
	revoked  *Edition // of the revocation list; not replicated
	removals *Edition // of the last node removal; not replicated

	rules   *cluster.Rules       // of the specification
	billing bool                 // what jobs use is billed, as the specification's record says
	usage   index[string, Usage] // by usageKey

	restored uint64 // index of the entry that last replaced the state by a saved one; 0: none
	restores uint32 // how often that was

	savedAt time.Time // of the snapshot that was restored last; set from feature.RestoredResults
}

// Counts says how many jobs are in each state. The record of an array's elements that
// have not started counts once for each of them.
type Counts [core.JobRequeued + 1]uint64

// Of returns the number of jobs in state s, 0 for a state that does not exist.
func (c Counts) Of(s core.JobState) uint64 {
	if int(s) >= len(c) {
		return 0
	}
	return c[s]
}

// Total returns the number of jobs in any state.
func (c Counts) Total() uint64 {
	var total uint64
	for _, n := range c {
		total += n
	}
	return total
}

// addCount counts the jobs of a record.
func addCount(c *Counts, j *core.Job)    { c[j.State] += uint64(elements(j)) }
func removeCount(c *Counts, j *core.Job) { c[j.State] -= uint64(elements(j)) }

// elements returns how many jobs, as their owner counts them, the record stands for.
func elements(j *core.Job) uint32 {
	if j.ArrayMaster() {
		return j.ArrayPending.Len()
	}
	return 1
}

// unixNano returns t for the log and for keys: the zero time is 0.
func unixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// fromUnixNano is the inverse of unixNano.
func fromUnixNano(nanoseconds int64) time.Time {
	if nanoseconds == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds).UTC()
}
