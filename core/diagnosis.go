package core

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
)

// Diagnosis describes an attempt that has started: how it failed, or what its nodes are doing. The leader asks the
// nodes for it, and it is not stored.
type Diagnosis struct {
	First TaskFailure // also of a step that still runs; zero: none is known

	// Previous says how the attempt before this one has ended; empty: there was none.
	Previous string

	// These are only for those who may read the job's output.
	Output     string        // the lines around the first failure, or else the last lines
	OutputNote string        // why the output cannot be read
	Waits      string        // a line for each file that a running job waits for
	Silence    time.Duration // since the last output of a running job, or before a time limit; 0: unknown

	Nodes       []NodeActivity // of a job that runs, or has reached its time limit
	Unreachable string         // host list of the nodes that did not answer
	Outlier     string         // the node that differs from the others; empty: none does
	Difference  string         // in what
}

// NodeActivity is what an attempt has used on a node in the last half minute.
type NodeActivity struct {
	Node        string
	CPUs        uint32  // allocated
	BusyCPUs    float64 // the mean
	MemoryBytes uint64
	GPUs        float64 // allocated, if they are measured
	BusyGPUs    float64
}

// Findings returns the sentences that describe an attempt, the most important first.
func (d *Diagnosis) Findings(job *Job, formatTime func(time.Time) string) (sentences []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			sentences = append(sentences, fmt.Sprintf(format, args...))
		}
	}
	failure := job.Failed()
	if d.First.Node != "" {
		add(true, "First failure: %s at %s.", d.First.Describe(), formatTime(d.First.At))
	}
	add(failure.Node != "", "The fault was that of node %s, not of the job: %s.", failure.Node, cmp.Or(strings.TrimSuffix(job.Message, "."), failure.Cause))
	add(failure.Verdict != Message{}, "No node is blamed: %s.", strings.TrimSuffix(failure.Verdict.String(), "."))
	wasUnchecked := job.State == JobFailed && d.First.Node != "" && failure.Node == "" && failure.Verdict == Message{}
	add(wasUnchecked && job.Spec.On().HetOffset == 0, "No node is blamed: its nodes were not checked.")
	add(failure.Waived, "This attempt is not billed.")
	add(job.EndHeld(), "It has exited, and an automation decides about its end.")
	for wait := range strings.Lines(d.Waits) {
		add(true, "%s.", strings.TrimSuffix(wait, "\n"))
	}
	add(d.Outlier != "", "Node %s differs from the others: %s.", d.Outlier, d.Difference)
	silence := d.Silence.Round(time.Second)
	add(d.Silence > 0 && job.State == JobTimeout, "Its last output was %v before its time limit.", silence)
	add(d.Silence > 0 && job.State != JobTimeout, "Its last output was %v ago.", silence)
	add(d.Unreachable != "", "No answer from %s.", d.Unreachable)
	add(d.Previous != "", "%s.", strings.TrimSuffix(d.Previous, "."))
	return sentences
}

// Text returns the findings and the output as lines of plain text. The output is indented, so that none of it can pass
// for a finding, or for a command of a mail program.
func (d *Diagnosis) Text(job *Job, formatTime func(time.Time) string) string {
	var text strings.Builder
	for _, sentence := range d.Findings(job, formatTime) {
		text.WriteString(oneLine(sentence))
	}
	if d.OutputNote != "" {
		text.WriteString(oneLine("Its output cannot be read: " + d.OutputNote))
	}
	if d.Output != "" {
		text.WriteString("\n" + d.OutputTitle(job) + ":\n")
	}
	for line := range strings.Lines(d.Output) {
		text.WriteString("  | " + line)
	}
	return text.String()
}

// oneLine ends a sentence with a newline, and leaves no other control character in it.
func oneLine(sentence string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, sentence) + "\n"
}

// OutputTitle says which part of an attempt's output the diagnosis has.
func (d *Diagnosis) OutputTitle(job *Job) string {
	if job.Failed().OutputOffset > 0 {
		return "Output around the first failure"
	}
	return "Last lines of the output"
}
