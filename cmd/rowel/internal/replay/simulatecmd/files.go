package simulatecmd

import (
	"bufio"
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core/simulation"
)

// writeFiles writes those of --plot, --report and --waits.
func (s *workload) writeFiles(c *cli.Context, replays *comparison.Input, report *comparison.Report) error {
	if path := c.String("plot"); path != "" {
		if err := os.WriteFile(path, s.plot(firstResults(replays)), 0o644); err != nil {
			return command.CannotWrite("the plot", err)
		}
	}
	if path := c.String("report"); path != "" {
		if err := s.writePage(path, report); err != nil {
			return err
		}
	}
	if path := c.String("waits"); path != "" {
		if err := writeWaits(path, replays); err != nil {
			return command.CannotWrite("the waits", err)
		}
	}
	return nil
}

func (s *workload) writePage(path string, report *comparison.Report) error {
	page, err := report.HTML(s.title)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path, page, 0o644); err != nil {
		return command.CannotWrite("the report", err)
	}
	return nil
}

func writeWaits(path string, replays *comparison.Input) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(file)
	lines := json.NewEncoder(buffered)
	for job := range replays.Jobs() {
		if err = lines.Encode(job); err != nil {
			break
		}
	}
	return cmp.Or(err, buffered.Flush(), file.Close())
}

// plot plots CPU utilisation and pending jobs over time.
func (s *workload) plot(results []*simulation.Result) []byte {
	p := &view.Plot{
		Names:     s.titles(results),
		TimeLabel: view.Duration,
		Panels:    []view.Panel{{Title: "CPUs in use, %", Max: 100}, {Title: "pending jobs", Max: 1}},
	}
	busy, waiting := &p.Panels[0], &p.Panels[1]
	for _, r := range results {
		p.Duration = max(p.Duration, time.Duration(len(r.Curve.Busy))*r.Curve.Step)
		percent := view.List(r.Curve.Busy, func(cpus float64) float64 { return 100 * cpus / float64(r.CPUs) })
		busy.Curves = append(busy.Curves, view.Curve{Step: r.Curve.Step, Values: percent})
		waiting.Curves = append(waiting.Curves, view.Curve{Step: r.Curve.Step, Values: r.Curve.Queued})
		waiting.Max = max(waiting.Max, slices.Max(append(r.Curve.Queued, 0)))
	}
	if s.Dated {
		p.TimeLabel = func(at time.Duration) string {
			return comparison.DateLabel(s.Start.Add(at).In(s.Zone.Location()), p.Duration)
		}
	}
	return p.SVG()
}
