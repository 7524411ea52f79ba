package core

import "time"

// Usage is what the processes of an attempt used, on all its nodes or on one. The
// zero value says that nobody measured it.
type Usage struct {
	CPUTime time.Duration // user and system time of all of them, whole milliseconds
	MaxRSS  uint64        // bytes: the most memory that they held together on one node when it was looked, and at least that of the largest
}
