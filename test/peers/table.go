package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// printTable measures the selected rows. The first system is Slurm.
func printTable(systems []*system, all []row, o options) error {
	header := "| | target |"
	for _, s := range systems {
		header += " " + s.title + " |"
	}
	fmt.Print("\nIn parentheses: times better than Slurm.\n\n")
	fmt.Printf("%s\n|%s\n", header, strings.Repeat(" --- |", 2+len(systems)))
	needsQueue := slices.ContainsFunc(all, func(r row) bool { return r.queued && o.rows.MatchString(r.title) })
	for _, r := range all {
		if !o.rows.MatchString(r.title) && !(r.fills && needsQueue) {
			continue
		}
		medians, err := r.medians(systems)
		if err != nil {
			return err
		}
		fmt.Println(r.format(medians))
	}
	return nil
}

// medians lets the systems take turns, so that a change in the machine's speed affects all of them.
func (r row) medians(systems []*system) ([]float64, error) {
	time.Sleep(r.rest)
	values := make([][]float64, len(systems))
	for range r.runs {
		for i, s := range systems {
			value, err := r.measure(s)
			if err == nil && !r.queued {
				err = s.awaitIdle()
			}
			if err != nil {
				return nil, err
			}
			values[i] = append(values[i], value)
		}
	}
	medians := make([]float64, len(systems))
	for i := range values {
		medians[i] = median(values[i])
	}
	return medians, nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func (r row) format(medians []float64) string {
	line := "| " + r.title + " | |"
	if r.target > 0 {
		line = fmt.Sprintf("| %s | %g |", r.title, r.target)
	}
	for i, value := range medians {
		text := fmt.Sprintf("%.0f %s", value, r.unit)
		if value < 20 {
			text = fmt.Sprintf("%.1f %s", value, r.unit)
		}
		ratio := medians[0] / value
		if strings.HasSuffix(r.unit, "/s") {
			ratio = 1 / ratio
		}
		if line += " " + strings.Replace(text, " /", "/", 1); i > 0 {
			line += fmt.Sprintf(" (%.2f)", ratio)
		}
		line += " |"
	}
	return line
}
