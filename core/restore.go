package core

// MaxSnapshotBytes bounds a saved state, as a file and compressed in the log. Every
// controller has it in memory until it is restored.
const MaxSnapshotBytes = 512 << 20

// MaxNextJob bounds RestoreState.NextJob, so that job IDs stay exact as JSON numbers.
const MaxNextJob = 1 << 52

// RestoreState replaces the state by a saved one that was uploaded: jobs, plugins and
// request keys are those of the saved state. Of the state before stay who the controllers
// and what the nodes are, and the IDs that were given out: none is given twice. A job
// that ran when the state was saved goes on if it still runs, and has ended if it has
// since. Result: Restored.
type RestoreState struct {
	Upload  string // used up
	Foreign bool   // saved by another cluster: what this one knows of a job's ID is of another job
	By      string
	NextJob JobID // the next job gets this ID or a higher one; 0: no matter
}

// Restored answers RestoreState.
type Restored struct {
	Jobs    uint64 // as Counts counts them
	NextJob JobID
	Stopped uint64 // running jobs that the restore ended

	TokensDropped uint64 // unexpired tokens of the snapshot that this cluster does not have
}

func (RestoreState) command() {}
