package core

import "reflect"

// Equal reports whether all terms are the same. It is reflect.DeepEqual, which would take most of the time to read a
// long queue.
func (t *Terms) Equal(other *Terms) bool {
	if t == other || t == nil || other == nil {
		return t == other
	}
	return t.samePlainValues(other) &&
		(t.Begin == other.Begin || reflect.DeepEqual(t.Begin, other.Begin)) &&
		(t.End == other.End || reflect.DeepEqual(t.End, other.End)) &&
		(t.Dependencies == nil && other.Dependencies == nil || reflect.DeepEqual(t.Dependencies, other.Dependencies)) &&
		(t.Hints == nil && other.Hints == nil || reflect.DeepEqual(t.Hints, other.Hints)) &&
		(t.Unscaled == other.Unscaled || reflect.DeepEqual(t.Unscaled, other.Unscaled))
}

func (t *Terms) samePlainValues(o *Terms) bool {
	return t.Constraint == o.Constraint && t.NodeList == o.NodeList && t.Exclude == o.Exclude &&
		t.Prefer == o.Prefer && t.Reservation == o.Reservation && t.TmpMiB == o.TmpMiB &&
		t.Contiguous == o.Contiguous && t.Spread == o.Spread && t.NoKill == o.NoKill && t.Licenses == o.Licenses &&
		t.GresPerTask == o.GresPerTask && t.GresPerJob == o.GresPerJob && t.CPUsPerGPU == o.CPUsPerGPU &&
		t.MemPerGPU == o.MemPerGPU && t.TasksPerNode == o.TasksPerNode && t.CPUsPerNode == o.CPUsPerNode &&
		t.Overcommit == o.Overcommit && t.MinTime == o.MinTime && t.AnyOf == o.AnyOf &&
		t.EndIfInvalid == o.EndIfInvalid && t.Signal == o.Signal && t.Notice == o.Notice &&
		t.ToScript == o.ToScript && t.MailOn == o.MailOn && t.MailTo == o.MailTo && t.Append == o.Append &&
		t.Input == o.Input && t.Partitions == o.Partitions && t.WCKey == o.WCKey && t.Priority == o.Priority &&
		t.Layout == o.Layout && t.ExclusiveUser == o.ExclusiveUser && t.TasksPerGPU == o.TasksPerGPU &&
		t.EvenShares == o.EvenShares && t.AllMemory == o.AllMemory && t.AdminComment == o.AdminComment &&
		t.Oversubscribe == o.Oversubscribe && t.NodeMemory == o.NodeMemory && t.ExactMemory == o.ExactMemory &&
		t.UncountedMemory == o.UncountedMemory && t.HetOffset == o.HetOffset && t.HetSize == o.HetSize &&
		t.Groups == o.Groups && t.ExclusiveTopology == o.ExclusiveTopology
}
