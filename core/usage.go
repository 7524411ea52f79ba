package core

import "time"

// Usage is the resource usage of an attempt's processes, on all its nodes or on one. The zero value means not
// measured.
type Usage struct {
	CPUTime time.Duration // total user and system time, in whole milliseconds
	MaxRSS  uint64        // bytes: the highest sampled total on one node, and at least the peak of the largest process
}
