package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

func printHeader(o options) {
	header := []string{"", "target"}
	for _, c := range o.contenders {
		header = append(header, c.title)
	}
	if o.baseline != "" {
		header = append(header, "times better than the baseline")
	}
	fmt.Print("\nIn parentheses: times better than Slurm.\n\n", bench.Header(header...))
}

// printTable measures the selected rows. The first system is Slurm.
func printTable(systems []*system, all []row, o options) error {
	printHeader(o)
	needsQueue := slices.ContainsFunc(all, func(r row) bool { return r.queued && o.rows.MatchString(r.title) })
	for _, r := range all {
		if !o.rows.MatchString(r.title) && !(r.fills && needsQueue) {
			continue
		}
		medians, err := r.medians(systems)
		if err != nil {
			return err
		}
		fmt.Print(r.format(medians, o))
	}
	return nil
}

// medians lets the systems take turns, so that a change in the machine's speed affects all of them. Rowel's
// reverse their order in each run, because the one after Slurm shares the cores with Slurm's cleanup.
func (r row) medians(systems []*system) ([]float64, error) {
	time.Sleep(r.rest)
	values := make([][]float64, len(systems))
	turns := slices.Clone(systems)
	for range r.runs {
		slices.Reverse(turns[1:])
		for _, s := range turns {
			i := slices.Index(systems, s)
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
		medians[i] = bench.Quantile(values[i], 0.5)
	}
	return medians, nil
}

// format takes a value for each contender.
func (r row) format(values []float64, o options) string {
	cells := []string{r.title, ""}
	if r.target > 0 {
		cells[1] = fmt.Sprint(r.target)
	}
	for i, value := range values {
		text := fmt.Sprintf("%.0f %s", value, r.unit)
		if value < 100 {
			text = fmt.Sprintf("%.3g %s", value, r.unit)
		}
		if i > 0 {
			text += " (" + r.timesBetter(value, values[0]) + ")"
		}
		cells = append(cells, strings.Replace(text, " /", "/", 1))
	}
	if o.baseline != "" {
		cells = append(cells, r.timesBetter(values[1], values[len(values)-1]))
	}
	return bench.Line(cells...)
}

func (r row) timesBetter(value, other float64) string {
	if r.unit == "/s" || r.unit == "MB/s" {
		value, other = other, value
	}
	return fmt.Sprintf("%.2f", other/value)
}
