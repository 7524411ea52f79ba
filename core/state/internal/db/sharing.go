package db

import "github.com/rowelhq/rowel/core"

// Neighbouring jobs have much in common. Sharing it saves memory, and objects that the garbage collector would have
// to mark. It changes no value.

// lookedBack is with how many earlier jobs a new one is compared.
const lookedBack = 8

// ShareSpec gives a new job's spec the memory of equal parts of earlier ones. find returns a record or nil.
func ShareSpec(job *core.Job, find func(core.JobID) *core.Job) {
	spec := job.Spec
	hasTerms := spec.Terms != nil // of its own
	for id := job.ID - 1; id > 0 && id+lookedBack >= job.ID; id-- {
		earlier := find(id)
		if earlier == nil {
			continue
		}
		other := earlier.Spec
		hasTerms = hasTerms && !ShareTerms(spec, other.Terms)
		if other.From() == spec.From() {
			if spec.Origin = other.Origin; *other == *spec {
				job.Spec = other
				return
			}
		}
		if other.UID == spec.UID {
			shareSpecTexts(spec, other)
		}
	}
}

func shareSpecTexts(spec, other *core.JobSpec) {
	shareText(&spec.Name, other.Name)
	shareText(&spec.User, other.User)
	shareText(&spec.Partition, other.Partition)
	shareText(&spec.Account, other.Account)
	shareText(&spec.QOS, other.QOS)
	shareText(&spec.WorkDir, other.WorkDir)
	shareText(&spec.Output, other.Output)
	shareText(&spec.Error, other.Error)
}

// ShareTerms gives a spec the memory of equal terms. A partition's rules give most jobs the same few.
func ShareTerms(spec *core.JobSpec, other *core.Terms) (shared bool) {
	if shared = other != nil && spec.Terms.Equal(other); shared {
		spec.Terms = other
	}
	return shared
}

// ShareReason gives a job the memory of another's equal reason and message. other may be nil.
func ShareReason(job, other *core.Job) {
	if other != nil {
		shareText(&job.Reason, other.Reason)
		if job.Message == other.Message && job.Coded == other.Coded {
			job.Message, job.Coded = other.Message, other.Coded
		}
	}
}

func shareText[T ~string](text *T, other T) {
	if *text == other {
		*text = other
	}
}
