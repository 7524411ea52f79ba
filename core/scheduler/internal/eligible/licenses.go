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

// Claimants returns the claimants among the queue's own jobs, for the other policies.
func (q *Queue) Claimants() (waits []LicenseWait) {
	for _, claim := range q.licenses {
		if !claim.foreign {
			waits = append(waits, claim.LicenseWait)
		}
	}
	return waits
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
func (q *Queue) noteWaiting(job LicenseWait, takes []cluster.Take, foreign bool) {
	for _, take := range takes {
		if take.Scope != cluster.OfLicense {
			continue
		}
		claim := licenseClaim{Take: take, LicenseWait: job, takes: takes, foreign: foreign}
		if at := q.licenseClaimOf(take); at < 0 {
			q.licenses = append(q.licenses, claim)
		} else if job.Rank.compare(q.licenses[at].Rank) < 0 {
			q.licenses[at] = claim
		}
	}
}

func (q *Queue) licenseClaimOf(take cluster.Take) int {
	return slices.IndexFunc(q.licenses, func(c licenseClaim) bool { return c.Number == take.Number })
}

// claimLicenses removes the entries that would delay a claimant, and fills Carried.
func (q *Queue) claimLicenses() {
	for _, job := range q.LicenseWaits {
		takes := q.Limits.class(job.Spec).LicenseTakes(job.Spec)
		q.Limits.room(takes) // loads their usage
		q.noteWaiting(job, takes, true)
	}
	if q.Carried = nil; len(q.licenses) == 0 {
		return
	}
	releases := q.licenseReleases()
	for i := range q.licenses {
		claim := &q.licenses[i]
		for _, take := range claim.takes {
			if take.Scope == cluster.OfLicense {
				claim.at = max(claim.at, q.licensesFreeAt(take, releases[take.Number]))
			}
		}
		isOwn := func(s core.ExpectedStart) bool { return s.Job == claim.Rank.ID }
		carried := slices.ContainsFunc(q.Carried, func(c Claim) bool { return isOwn(c.ExpectedStart) })
		if at := slices.IndexFunc(q.Backfill.Starts, isOwn); at >= 0 {
			reserved := Claim{q.Backfill.Starts[at], claim.Rank}
			if claim.at = max(claim.at, reserved.at()); !carried {
				q.Carried = append(q.Carried, reserved)
			}
		}
		left := q.Limits.Usage.Left(claim.Limit)
		for _, r := range releases[claim.Number] {
			if r.at <= claim.at && (r.at != inventory.Never || left < claim.Amount) {
				left += r.amount
			}
		}
		claim.spare = left - min(left, claim.Amount)
	}
	for _, record := range q.licensed {
		if e := q.Entries[record]; e.Kind != 0 && !q.freed.jobs[q.ID(&e)] && q.delaysLicenseClaim(e) {
			q.Remove(record)
		}
	}
}

// delaysLicenseClaim reports whether an entry must wait for a claimant. Otherwise it counts what the entry may take.
func (q *Queue) delaysLicenseClaim(e Entry) bool {
	r, kind := &q.records.list[e.Record], &q.Groups.Kinds[e.Kind]
	for _, take := range r.cohort.request.Takes {
		at := q.licenseClaimOf(take)
		if at < 0 {
			continue
		}
		claim := &q.licenses[at]
		if claim.Rank.compare(Rank{kind.Tier, e.Priority, r.id}) >= 0 || !q.outlasts(kind.TimeLimit, claim.at) {
			continue
		}
		amount := take.Amount * uint64(min(r.starts, r.cohort.request.Count))
		if amount > claim.spare {
			return true
		}
		claim.spare -= amount
	}
	return false
}

type licenseRelease struct {
	at     int64
	amount uint64
}

// licenseReleases returns when running jobs give back licenses, by the number of the limit and in time order.
func (q *Queue) licenseReleases() map[uint32][]licenseRelease {
	releases := map[uint32][]licenseRelease{}
	for _, h := range q.Limits.licenseHolders() {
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
func (q *Queue) licensesFreeAt(take cluster.Take, releases []licenseRelease) (at int64) {
	left := q.Limits.Usage.Left(take.Limit)
	for i := 0; left < take.Amount && i < len(releases); i++ {
		left, at = left+releases[i].amount, releases[i].at
	}
	return at
}
