package slurmcmd

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/core"
)

// jobCommands has the native name of each command that submits jobs, and Slurm's words for a refused submission.
var jobCommands = map[string]struct{ native, refused string }{
	"sbatch": {"submit", "Batch job submission failed"},
	"srun":   {"run", "Unable to allocate resources"},
	"salloc": {"alloc", "Job submit/allocate failed"},
}

// errorNames lists patterns of Rowel's errors, each with Slurm's name for the error. The first match counts. The API
// has only the text of a refusal; most of these are stored texts, which cannot change.
type errorNames [][2]string

var submissionErrors = errorNames{
	{`^partition ".*" does not exist`, "Invalid partition name specified"},
	{`^partition \S+ does not accept new jobs`, "Required partition not available (inactive or drain)"},
	{`^partition \S+ has a maximum time limit|^Requested time limit`, "Requested time limit is invalid (missing or exceeds some limit)"},
	{`^partition \S+ (allows at most|requires at least) \d+ nodes`, "Node count specification invalid"},
	{`^QOS ".*" does not exist|^\w+ \S+ (is not allowed to use|does not allow) QOS`, "Invalid qos specification"},
	{
		`^user \S+ (has no|cannot use|is not a member of) account|^account ".*" does not exist|^partition \S+ does not allow account`,
		"Invalid account or account/partition combination specified",
	},
	{`^partition \S+ does not allow`, "User's group not permitted to use this partition"},
	{`^reservation \S+ does not allow`, "Access denied to requested reservation"},
	{`^reservation .* (does not exist|has ended)`, "Requested reservation is invalid"},
	{`^license ".*" does not exist|^the cluster has \d+ of license`, "Invalid license specification"},
	{`^dependency `, "Job dependency problem"},
	{`^permission denied`, "Access/permission denied"},
	{`^job \S+ ended as`, "Job/step already completing or completed"},
	{`^Invalid feature spec`, "Invalid feature specification"},
	{`^Invalid node name`, "Invalid node name specified"},
	{`^Requested node configuration|^Memory specification`, "Requested node configuration is not available"},
	{`jobs\.max_queued`, "Resource temporarily unavailable"},
	{
		`has a maximum time limit|(allows at most|requires at least) .* per job|at the limit of|running and waiting jobs`,
		"Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)",
	},
}

var updateErrors = errorNames{
	{`node ".*" does not exist`, "Invalid node name specified"},
	{`partition ".*" (does not exist|not found)`, "Invalid partition name specified"},
	{`^cannot remove partition \S+ unfinished jobs`, "Partition is in use"},
	{`^cannot remove reservation`, "Requested reservation is in use"},
	{`^permission denied`, "Invalid user id"},
}

// of returns Slurm's name for an error, or "".
func (names errorNames) of(err error) string {
	for _, entry := range names {
		if regexp.MustCompile(entry[0]).MatchString(err.Error()) {
			return entry[1]
		}
	}
	return ""
}

// strictText returns an error in Slurm's form: Rowel's explanation with Slurm's prefix, and then the line that Slurm
// ends with, which tools match.
func strictText(words []string, f *command.Failure) string {
	name := words[0]
	if name == "scontrol" {
		text := withPrefix(f.Text, name, "")
		for _, request := range [][2]string{{"update", "slurm_update"}, {"create", "create"}, {"delete", "delete"}, {"reconfigure", "slurm_reconfigure"}} {
			named := slices.ContainsFunc(words[1:], func(word string) bool { return slurmcli.Abbreviates(word, request[0]) })
			if cause := updateErrors.of(f.Err); named && cause != "" {
				return text + request[1] + " error: " + cause + "\n"
			}
		}
		return text
	}
	wording, submits := jobCommands[name]
	if !submits {
		return f.Text
	}
	prefix := name + ": error: "
	text := withPrefix(f.Text, wording.native, prefix)
	if refusal, ok := errors.AsType[slurmcli.SubmissionError](f.Err); ok {
		lead := prefix + wording.refused
		if refusal.TestOnly {
			lead = "allocation failure"
		}
		return text + lead + ": " + cmp.Or(submissionErrors.of(refusal), "Unspecified error") + "\n"
	}
	if missing, ok := errors.AsType[slurmcli.AllocationError](f.Err); ok {
		return text + prefix + allocationText(missing) + "\n"
	}
	return text
}

// withPrefix replaces "rowel: ", and the command's name after it, on each line.
func withPrefix(text, name, prefix string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(prefix + strings.TrimPrefix(strings.TrimPrefix(line, "rowel: "), name+": "))
	}
	return b.String()
}

func allocationText(e slurmcli.AllocationError) string {
	unconfirmed := "Unable to confirm allocation for job " + e.Job + ": "
	switch {
	case e.Record == nil:
		return unconfirmed + slurmjob.InvalidID
	case e.Record.State == core.JobPending:
		return unconfirmed + "Job is pending execution"
	case e.Record.State == core.JobSuspended:
		return unconfirmed + "Requested operation is presently disabled"
	}
	return "Slurm job " + e.Job + " has expired"
}
