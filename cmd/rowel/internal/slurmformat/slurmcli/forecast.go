package slurmcli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Forecast is the answer to sbatch --test-only.
type Forecast struct {
	core.Explanation // of the component that starts last, with the expected nodes of all

	CPUs  uint32
	Notes []string
}

// ForecastJob asks when the components of a job would start, without submitting them.
func ForecastJob(ctx context.Context, client *api.Client, components []core.Submission) (f Forecast, _ error) {
	var nodes []string
	for i, component := range components {
		component.Payload = components[0].Payload
		e, notes, err := forecastComponent(ctx, client, component, nodes)
		if err != nil {
			return f, batch.Blame(err, i, len(components))
		}
		if slices.ContainsFunc(e.Expected.Nodes, func(node string) bool { return slices.Contains(nodes, node) }) {
			notes = append(notes, fmt.Sprintf("warning: the forecast gives component %d a node of an earlier one: "+
				"the job may start later, or never", i))
		}
		f.Notes = append(f.Notes, notes...)
		nodes, f.CPUs = append(nodes, e.Expected.Nodes...), f.CPUs+e.Nodes*e.Need.CPUs
		if i == 0 || !f.Expected.At.IsZero() && (e.Expected.At.IsZero() || e.Expected.At.After(f.Expected.At)) {
			f.Explanation = e
		}
	}
	if len(components) > 1 {
		f.Expected.Nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	}
	return f, nil
}

// forecastComponent tests a component as a job of its own, without the nodes of the earlier ones if it can start so.
func forecastComponent(
	ctx context.Context, client *api.Client, job core.Submission, taken []string,
) (core.Explanation, []string, error) {
	if job.Spec.On().HetSize == 0 {
		return client.TestSubmission(ctx, &job)
	}
	terms := *job.Spec.Terms
	terms.HetOffset, terms.HetSize, job.Spec.Terms = 0, 0, &terms
	if exclude := terms.Exclude; len(taken) > 0 {
		terms.Exclude = strings.TrimPrefix(exclude+","+core.FoldHosts(taken), ",")
		if e, notes, err := client.TestSubmission(ctx, &job); err == nil && !e.Expected.At.IsZero() {
			return e, notes, nil
		}
		terms.Exclude = exclude
	}
	return client.TestSubmission(ctx, &job)
}
