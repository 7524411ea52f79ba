package wire

import "github.com/rowelhq/rowel/core"

// The jobs of one request usually have nearly equal environments, which would be most of the log. See
// SubmitJobs.repeated_variables.
const (
	leastOmittedBytes = 1 << 10 // of a command; fewer are not worth it
	mostOmittedBytes  = 4 << 20 // of a command, so that its size still bounds the time to apply it
	variableOverhead  = 16      // bytes that a variable counts for beyond its text
)

// omitRepeatedVariables shortens m, which may be nil. It replaces the environments instead of changing them, because
// they belong to the proposer.
func omitRepeatedVariables(m *SubmitJobs) {
	jobs := m.GetJobs()
	if len(jobs) < 2 {
		return
	}
	var runs []*RepeatedVariables
	kept, omitted := make([][]string, len(jobs)), 0
	for n := 1; n < len(jobs); n++ {
		previous := jobs[n-1].Payload.Environment
		var run *RepeatedVariables
		for i, variable := range jobs[n].Payload.Environment {
			size := len(variable) + variableOverhead
			if i >= len(previous) || variable != previous[i] || omitted+size > mostOmittedBytes {
				kept[n], run = append(kept[n], variable), nil
				continue
			}
			if run == nil {
				run = &RepeatedVariables{Job: uint32(n), First: uint32(i)}
				runs = append(runs, run)
			}
			run.Count++
			omitted += size
		}
	}
	if omitted >= leastOmittedBytes {
		m.RepeatedVariables = runs
		for n := 1; n < len(jobs); n++ {
			jobs[n].Payload.Environment = kept[n]
		}
	}
}

// restoreRepeatedVariables undoes omitRepeatedVariables. It reports false if the runs do not fit the jobs.
func restoreRepeatedVariables(jobs []core.Submission, runs []*RepeatedVariables) bool {
	var restored uint64
	for n := 1; n < len(jobs) && len(runs) > 0; n++ {
		if runs[0].Job != uint32(n) {
			continue
		}
		previous, kept := jobs[n-1].Payload.Environment, jobs[n].Payload.Environment
		variables := make([]string, 0, len(previous))
		for ; len(runs) > 0 && runs[0].Job == uint32(n); runs = runs[1:] {
			first, count, done := uint64(runs[0].First), uint64(runs[0].Count), uint64(len(variables))
			restored += count * variableOverhead
			if first < done || first-done > uint64(len(kept)) || first+count > uint64(len(previous)) || restored > mostOmittedBytes {
				return false
			}
			variables = append(append(variables, kept[:first-done]...), previous[first:first+count]...)
			kept = kept[first-done:]
		}
		jobs[n].Payload.Environment = append(variables, kept...)
	}
	return len(runs) == 0
}

func afterDecodeSubmitJobs(v *core.SubmitJobs, m *SubmitJobs) error {
	if !restoreRepeatedVariables(v.Jobs, m.RepeatedVariables) {
		return core.Errorf(core.Invalid, "decode command: its repeated variables do not fit its jobs")
	}
	return nil
}
