package core

import "iter"

// A heterogeneous job is a set of ordinary jobs, its components, with consecutive IDs. They start together, on different
// nodes. The first is the leader: it runs the script, and the others hold their nodes until it ends.

// MaxComponents is the most components of a heterogeneous job.
const MaxComponents = 128

// HetLeader returns the ID of the first component of a heterogeneous job, or 0 for other jobs.
func (j *Job) HetLeader() JobID {
	if j.Spec == nil || j.Spec.Terms == nil || j.Spec.Terms.HetSize == 0 {
		return 0
	}
	return j.ID - JobID(j.Spec.Terms.HetOffset)
}

// Components yields the IDs of all components of a heterogeneous job in order, and nothing for other jobs.
func (j *Job) Components() iter.Seq[JobID] {
	return func(yield func(JobID) bool) {
		leader := j.HetLeader()
		for offset := JobID(0); leader != 0 && offset < JobID(j.Spec.Terms.HetSize); offset++ {
			if !yield(leader + offset) {
				return
			}
		}
	}
}

// WholeID returns the ID that names the record's whole array or heterogeneous job, or else its own.
func (j *Job) WholeID() JobID {
	if leader := j.HetLeader(); leader != 0 {
		return leader
	}
	return j.PayloadID()
}

// JoinComponents makes submissions the components of one heterogeneous job. It empties the payloads of all but the
// first, so a controller without heterogeneous jobs refuses them instead of running each by itself.
func JoinComponents(components []Submission) {
	for i := range components {
		terms := *components[i].Spec.On()
		terms.HetOffset, terms.HetSize = uint32(i), uint32(len(components))
		components[i].Spec.Terms = &terms
		if i > 0 {
			components[i].Payload = Payload{}
		}
	}
}

// ValidateComponents returns an Invalid error unless each heterogeneous job among the submissions is complete, in order,
// of one user, and no array.
func ValidateComponents(submissions []Submission) error {
	for at := 0; at < len(submissions); {
		leader := &submissions[at].Spec
		size := int(leader.On().HetSize)
		switch {
		case size == 0 && leader.On().HetOffset == 0:
			at++
			continue
		case size < 2 || size > MaxComponents:
			return Refuse(Invalid, "components_count_invalid", MaxComponents, size)
		}
		for offset := range size {
			if at+offset == len(submissions) {
				return Refuse(Invalid, "component_missing", offset, size)
			}
			switch spec := &submissions[at+offset].Spec; {
			case int(spec.On().HetSize) != size || int(spec.On().HetOffset) != offset:
				return Refuse(Invalid, "component_missing", offset, size)
			case spec.Array != nil:
				return Refuse(Invalid, "components_in_array")
			case spec.User != leader.User || spec.UID != leader.UID || spec.GID != leader.GID:
				return Refuse(Invalid, "components_of_several_users")
			}
		}
		at += size
	}
	return nil
}
