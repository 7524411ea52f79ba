package eligible

// A site's rule scatters the first jobs of the queue in memory. A short loop that only reads lets the processor wait for
// many cache misses at once, where the loop that uses the values would wait for each in turn.

// PrefetchBatch is how many jobs to prefetch at a time.
const PrefetchBatch = 64

// Prefetch loads what Expand reads of the first PrefetchBatch entries.
func (q *Queue) Prefetch(entries []Entry) {
	for _, e := range entries[:min(len(entries), PrefetchBatch)] {
		r := &q.records.list[e.Record]
		q.prefetched += r.starts + r.cohort.affordable + r.cohort.request.Nodes + r.cohort.request.Allowed + uint32(len(r.cohort.others))
	}
}

// PrefetchReasons loads what SetReason reads of the first PrefetchBatch jobs.
func (q *Queue) PrefetchReasons(jobs []*Candidate) {
	for _, c := range jobs[:min(len(jobs), PrefetchBatch)] {
		q.prefetched += uint32(c.Job.State) + uint32(len(c.Job.Message))
	}
}
