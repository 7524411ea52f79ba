package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// JobDifference is what two plans say of one job, in words.
type JobDifference struct {
	Job       uint64
	Then, Now string
}

// differences compares two encoded answers to one picture job by job. An empty one is of a call
// that failed: it says nothing of any job.
func differences(picture *abi.Picture, then, now []byte) []JobDifference {
	before, after := said(picture, then), said(picture, now)
	var found []JobDifference
	for row, id := range picture.Jobs.ID {
		if before[row] != after[row] {
			found = append(found, JobDifference{Job: id, Then: before[row], Now: after[row]})
		}
	}
	return found
}

// said returns what an answer says of each job.
func said(picture *abi.Picture, answer []byte) []string {
	words := make([]string, picture.Jobs.Len())
	plan, err := abi.DecodePlan(answer, picture)
	if err != nil {
		return words
	}
	for _, proposal := range plan.Proposals {
		word := inWords(picture, plan, proposal)
		if words[proposal.Job] != "" {
			word = words[proposal.Job] + ", " + word
		}
		words[proposal.Job] = word
	}
	return words
}

// namedNodes is how many nodes a sentence names.
const namedNodes = 4

func inWords(picture *abi.Picture, plan *abi.Plan, proposal abi.Proposal) string {
	var nodes []string
	for i, row := range plan.NodesOf(proposal) {
		if i == namedNodes {
			nodes = append(nodes, fmt.Sprintf("and %d more", int(proposal.NodeCount)-namedNodes))
			break
		}
		nodes = append(nodes, picture.String(picture.Nodes.Name[row]))
	}
	on := strings.Join(slices.Clip(nodes), " ")
	switch {
	case proposal.Kind == abi.Start:
		return "starts on " + on
	case proposal.Kind == abi.Reserve && proposal.At >= abi.Never:
		return "waits for " + on
	case proposal.Kind == abi.Reserve:
		return fmt.Sprintf("waits for %s in %v", on, time.Duration(proposal.At-picture.Now)*time.Millisecond)
	case proposal.Kind == abi.Preempt:
		return fmt.Sprintf("preempts %d jobs on %s", proposal.VictimCount, on)
	case proposal.Reason == abi.BecausePolicy:
		return "is deferred: " + plan.ReasonOf(proposal)
	case proposal.Reason == abi.BecauseLimit:
		return "waits for a limit"
	case proposal.Reason == abi.BecausePriority:
		return "waits behind others"
	}
	return "waits for resources"
}
