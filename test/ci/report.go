package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// The lengths of the report's lists of tests.
const (
	slowestTests = 20
	failedTests  = 5 // of each stage
)

// parseSetup returns the row of the installation, which has just ended, or none for an empty text.
func parseSetup(text string) ([]result, error) {
	if text == "" {
		return nil, nil
	}
	var wall, user, system float64
	if _, err := fmt.Sscan(text, &wall, &user, &system); err != nil {
		return nil, fmt.Errorf("invalid -setup %q: give the wall, user and system time in seconds", text)
	}
	row := result{name: "(installation)", wall: seconds(wall), cpu: seconds(user + system)}
	row.began = time.Now().Add(-row.wall)
	return []result{row}, nil
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func writePlan(out io.Writer, p plan) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "STAGE\tSUITE\tRUNS, FOR THE CHANGES SINCE %s\n", p.base)
	for _, c := range p.choices {
		fmt.Fprintf(table, "%s\t%s\t%s\n", c.stage, c.name, cmp.Or(c.reason, "no"))
	}
	_ = table.Flush() // a closed pipe is no failure
}

func writeSlowest(out io.Writer, results []result) {
	type row struct {
		testTime
		stage string
	}
	var rows []row
	for _, r := range results {
		for _, test := range r.tests {
			rows = append(rows, row{testTime: test, stage: r.name})
		}
	}
	if len(rows) == 0 {
		return
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(b.took, a.took), cmp.Compare(a.name, b.name)) })
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nWALL s\tSTAGE\tPACKAGE\tSLOWEST TESTS")
	for _, r := range rows[:min(len(rows), slowestTests)] {
		fmt.Fprintf(table, "%6.0f\t%s\t%s\t%s\n", r.took.Seconds(), r.stage, r.pkg, r.name)
	}
	_ = table.Flush() // the exit status has the result
}

// writeStages ends with the total. Stages overlap, so its wall time is less than the sum.
func writeStages(out io.Writer, results []result, p plan) {
	total := result{name: "total", err: failure(results)}
	total.began = slices.MinFunc(results, func(a, b result) int { return a.began.Compare(b.began) }).began
	for _, r := range results {
		total.wall = max(total.wall, r.began.Add(r.wall).Sub(total.began))
		total.cpu += r.cpu
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSTAGE\tSTART s\tWALL s\tCPU s\tRESULT")
	for _, r := range append(slices.Clip(results), total) {
		outcome := "passed"
		if r.err != nil {
			outcome = "FAILED"
		}
		start := r.began.Sub(total.began)
		fmt.Fprintf(table, "%s\t%7.0f\t%6.0f\t%5.0f\t%s\n", r.name, start.Seconds(), r.wall.Seconds(), r.cpu.Seconds(), outcome)
	}
	_ = table.Flush() // the exit status has the result

	var leftOut []string
	for _, c := range p.choices {
		if c.reason == "" && !c.long {
			leftOut = append(leftOut, c.name)
		} else if c.reason != "" && c.files != nil {
			fmt.Fprintf(out, "Included: %s (%s)\n", c.name, c.reason)
		}
	}
	if len(leftOut) > 0 {
		fmt.Fprintf(out, "Left out, for the changes since %s: %s\n", p.base, strings.Join(leftOut, " "))
	}
}

// writeFailures repeats why tests have failed. In a stage's output, the logs of their daemons follow those messages.
func writeFailures(out io.Writer, results []result) {
	for _, r := range results {
		for _, test := range r.failures[:min(len(r.failures), failedTests)] {
			fmt.Fprintf(out, "Failed in %s: %s %s\n", r.name, test.pkg, test.name)
			for _, message := range test.messages {
				fmt.Fprintf(out, "  %.300s\n", message)
			}
		}
	}
}

// failure returns an error that names the failed stages, if there are any.
func failure(results []result) error {
	var failed []string
	for _, r := range results {
		if r.err != nil {
			failed = append(failed, r.name)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("stages failed, with their output in %s; to repeat them: .ci/run %s", logDir, strings.Join(failed, " "))
}
