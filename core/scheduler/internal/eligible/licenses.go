package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// No policy sees a job that lacks licenses, so none can reserve for it. Instead, the first such job of each license
// claims it. Later jobs take that license only if they end before the claimant can start, or leave it enough. The
// claimant also keeps the backfill reservation that it had.

// LicenseWait is a job that lacks licenses.
type LicenseWait struct {
	Rank Rank
	Spec *core.JobSpec
}

// includes reports whether a job is the waiting one, or one of its components.
func (w *LicenseWait) includes(id core.JobID) bool {
	return id >= w.Rank.ID && id < w.Rank.ID+core.JobID(max(w.Spec.On().HetSize, 1))
}

// Claimants returns the claimants among the queue's own jobs, for the other policies.
func (q *Queue) Claimants() (waits []LicenseWait) {
	for _, claim := range q.licenses.list {
		if !claim.foreign {
			waits = append(waits, claim.LicenseWait)
		}
	}
	return waits
}

// licenseClaims holds the claims of one cycle.
type licenseClaims struct {
	list   []licenseClaim
	takers []uint32 // the eligible records that take licenses
	wholes []Rank   // the heterogeneous jobs that need licenses, with their leaders' IDs
}

// licenseClaim is the first job that waits for a license.
type licenseClaim struct {
	cluster.Take
	LicenseWait
	takes   []cluster.Take // all of the job's
	foreign bool           // another policy schedules the job

	at    int64  // when it can start, in Unix milliseconds
	spare uint64 // what it leaves of the license then
}

// noteWaiting considers a job that lacks licenses as the claimant of each that it needs.
func (l *licenseClaims) noteWaiting(job LicenseWait, takes []cluster.Take, foreign bool) {
	for _, take := range takes {
		if take.Scope != cluster.OfLicense {
			continue
		}
		claim := licenseClaim{Take: take, LicenseWait: job, takes: takes, foreign: foreign}
		if at := l.indexOf(take); at < 0 {
			l.list = append(l.list, claim)
		} else if job.Rank.compare(l.list[at].Rank) < 0 {
			l.list[at] = claim
		}
	}
}

func (l *licenseClaims) indexOf(take cluster.Take) int {
	return slices.IndexFunc(l.list, func(c licenseClaim) bool { return c.Number == take.Number })
}

// claim adds the other policies' claimants, and computes when each can start. It returns the claimants' reservations.
func (l *licenseClaims) claim(a *Assessor, reservations []core.ExpectedStart) (carried []Claim) {
	for _, job := range a.LicenseWaits {
		takes := a.Limits.class(job.Spec).LicenseTakes(job.Spec)
		a.Limits.room(takes) // loads their usage
		l.noteWaiting(job, takes, true)
	}
	if len(l.list) == 0 {
		return nil
	}
	releases := a.Limits.licenseReleases()
	for i := range l.list {
		claim := &l.list[i]
		for _, take := range claim.takes {
			if take.Scope == cluster.OfLicense {
				claim.at = max(claim.at, a.Limits.Usage.licensesFreeAt(take, releases[take.Number]))
			}
		}
		for i, start := range reservations {
			isSame := func(s core.ExpectedStart) bool { return s.Job == start.Job }
			if !claim.includes(start.Job) || slices.IndexFunc(reservations, isSame) < i { // of an array only the first
				continue
			}
			reserved := Claim{start, claim.Rank}
			claim.at = max(claim.at, reserved.at())
			if !slices.ContainsFunc(carried, func(c Claim) bool { return isSame(c.ExpectedStart) }) {
				carried = append(carried, reserved)
			}
		}
		left := a.Limits.Usage.Left(claim.Limit)
		for _, r := range releases[claim.Number] {
			if r.at <= claim.at && (r.at != inventory.Never || left < claim.Amount) {
				left += r.amount
			}
		}
		claim.spare = left - min(left, claim.Amount)
	}
	return carried
}

// removeDelaying removes the entries that would delay a claimant, except those of preemptors.
func (l *licenseClaims) removeDelaying(scope *Scope, t *Table, preemptors map[core.JobID]bool) {
	if len(l.list) == 0 {
		return
	}
	for _, record := range l.takers {
		if e := t.Entries[record]; e.Kind != 0 && !preemptors[t.ID(&e)] && l.delays(scope, t, e) {
			t.Remove(record)
		}
	}
}

// delays reports whether an entry must wait for a claimant. Otherwise it counts what the entry may take.
func (l *licenseClaims) delays(scope *Scope, t *Table, e Entry) bool {
	r, kind := &t.records.list[e.Record], &t.Groups.Kinds[e.Kind]
	for _, take := range r.cohort.request.Takes {
		at := l.indexOf(take)
		if at < 0 {
			continue
		}
		claim := &l.list[at]
		isBehind := claim.Rank.Precedes(Rank{Tier: kind.Tier, Priority: e.Priority, ID: r.id})
		if claim.includes(r.id) || !isBehind || !scope.outlasts(kind.TimeLimit, claim.at) {
			continue
		}
		amount := take.Amount * uint64(min(r.starts, r.cohort.request.Allowed))
		if amount > claim.spare {
			return true
		}
		claim.spare -= amount
	}
	return false
}

// latestEnd is Queue.LatestEnd for licenses, in Unix milliseconds. It counts what the job takes of those that are to spare.
func (l *licenseClaims) latestEnd(scope *Scope, c *Candidate) int64 {
	latest := int64(inventory.Never)
	for _, take := range c.Takes {
		at := l.indexOf(take)
		if at < 0 {
			continue
		}
		claim := &l.list[at]
		isCounted := scope.outlasts(c.TimeLimit, claim.at) // by delays
		switch {
		case claim.includes(c.ID) || !claim.Rank.Precedes(c.Rank()) || isCounted:
		case take.Amount <= claim.spare:
			claim.spare -= take.Amount
		default:
			latest = min(latest, claim.at)
		}
	}
	return latest
}

type licenseRelease struct {
	at     int64
	amount uint64
}

// licenseReleases returns when running jobs give back licenses, by the number of the limit and in time order.
func (l *Limits) licenseReleases() map[uint32][]licenseRelease {
	releases := map[uint32][]licenseRelease{}
	for _, h := range l.licenseHolders() {
		for _, take := range h.takes {
			releases[take.Number] = append(releases[take.Number], licenseRelease{inventory.ExpectedEnd(h.Job), take.Amount})
		}
	}
	for _, list := range releases {
		slices.SortFunc(list, func(a, b licenseRelease) int { return cmp.Compare(a.at, b.at) })
	}
	return releases
}

// licensesFreeAt returns when the amount of a take is free; 0 means now.
func (u Usage) licensesFreeAt(take cluster.Take, releases []licenseRelease) (at int64) {
	left := u.Left(take.Limit)
	for i := 0; left < take.Amount && i < len(releases); i++ {
		left, at = left+releases[i].amount, releases[i].at
	}
	return at
}
