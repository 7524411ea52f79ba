package core

import "time"

// Measurements is the usage of the jobs on one node at one time. It is not replicated.
type Measurements struct {
	At   time.Time
	Jobs []JobMeasurement
}

// JobMeasurement is the usage of one attempt on one node so far.
type JobMeasurement struct {
	Job         JobID
	Attempt     uint32
	CPUTime     time.Duration
	MemoryBytes uint64 // the highest sample of its resident memory
	GPU         GPUUsage
}

// CheckValues holds the numbers that one run of a health check has published. It is shared and must not be changed.
type CheckValues struct {
	Node map[string]float64
	Jobs []JobValues // by job ID
}

// JobValues holds a health check's numbers for one attempt on its node.
type JobValues struct {
	Job     JobID
	Attempt uint32
	Values  map[string]float64
}
