package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// AdaptGres changes the requests for generic resources that no node offers, and returns a warning for each kind of
// change. Fractions become shards. An unknown type is dropped, shards become one GPU if no GPU is divided, and nodes without any generic resource
// run the jobs without theirs. Types are matched regardless of case.
func (t *Trace) AdaptGres(nodes []Nodes) (warnings []string) {
	a := newGresAdapter(nodes)
	for job := range t.requests() {
		a.adaptAll(&job.Gres, &job.Terms, &job.MilliGPU)
	}
	if len(a.offered) == 0 {
		t.IgnoreGres()
	}
	for _, change := range slices.Sorted(maps.Keys(a.changes)) {
		warnings = append(warnings, fmt.Sprintf("%s: %d", change, a.changes[change]))
	}
	return warnings
}

// AdaptGres is Trace.AdaptGres for a workload. It counts the changes in Gaps.
func (w *Workload) AdaptGres(nodes []Nodes) {
	a := newGresAdapter(nodes)
	w.rewrite(func(spec *core.JobSpec, milliGPU uint32) []string {
		clear(a.changes)
		a.adaptAll(&spec.Gres, &spec.Terms, &milliGPU)
		return slices.Collect(maps.Keys(a.changes))
	})
}

const roundedToGPU = "requests for part of a GPU rounded up to one GPU because the nodes have no shards"

type gresAdapter struct {
	offered map[string]string // NAME or NAME:TYPE, as the nodes spell it
	changes map[string]int    // requests by warning
	perGPU  map[string]int    // the most shards of a GPU, by type in lower case; "": any
}

func newGresAdapter(nodes []Nodes) *gresAdapter {
	a := &gresAdapter{offered: map[string]string{}, changes: map[string]int{}, perGPU: map[string]int{}}
	for _, group := range nodes {
		capacity := group.Capacity.Divided()
		for _, gpus := range capacity.Shards.Items() {
			a.perGPU[""] = max(a.perGPU[""], gpus.PerGPU)
			a.perGPU[strings.ToLower(gpus.Type)] = max(a.perGPU[strings.ToLower(gpus.Type)], gpus.PerGPU)
		}
		for _, item := range capacity.Gres.Items() {
			kind := kindOf(item)
			a.offered[strings.ToLower(kind)], a.offered[item.Name] = kind, item.Name
		}
	}
	return a
}

// adaptAll changes all requests of one job.
func (a *gresAdapter) adaptAll(perNode *core.Gres, terms **core.Terms, milliGPU *uint32) {
	*perNode = a.adapt(*perNode)
	a.divide(perNode, milliGPU)
	if on := *terms; on != nil && on.GresPerTask+on.GresPerJob != "" {
		*terms = new(*on)
		(*terms).GresPerTask, (*terms).GresPerJob = a.adapt(on.GresPerTask), a.adapt(on.GresPerJob)
	}
}

func kindOf(item core.GresItem) string { return strings.TrimSuffix(item.Name+":"+item.Type, ":") }

func (a *gresAdapter) adapt(request core.Gres) (adapted core.Gres) {
	for _, item := range request.Items() {
		if item.Name == core.GresShard && a.offered[item.Name] == "" && a.offered[core.GresGPU] != "" {
			a.changes[roundedToGPU]++
			item.Name, item.Count = core.GresGPU, 1
		}
		kind := kindOf(item)
		switch spelled := a.offered[strings.ToLower(kind)]; {
		case spelled != "":
			kind = spelled
		case len(a.offered) == 0:
			a.changes["requests for "+item.Name+" dropped because the nodes have no generic resources"]++
			continue
		case a.offered[item.Name] == "":
			a.changes["requests that never start because no node has "+item.Name]++
		default:
			a.changes["requests whose type is dropped because no node has "+kind]++
			kind = item.Name
		}
		one, _ := core.ParseGres(fmt.Sprintf("%s:%d", kind, item.Count)) // its parts come from valid lists
		adapted = adapted.Plus(one)
	}
	return adapted
}

// divide turns a job's fraction into shards of the most finely divided GPU, which are enough on any other.
func (a *gresAdapter) divide(gres *core.Gres, milliGPU *uint32) {
	if *milliGPU == 0 || len(gres.Items()) != 1 || a.offered[core.GresGPU] == "" {
		return
	}
	shard := core.GresItem{Name: core.GresShard, Type: gres.Items()[0].Type}
	parts := int(min(*milliGPU, 1000)) * a.perGPU[strings.ToLower(shard.Type)]
	if *milliGPU = 0; parts == 0 {
		a.changes[roundedToGPU]++
		return
	}
	if parts%1000 != 0 {
		a.changes["requests for part of a GPU rounded up to whole shards"]++
	}
	*gres, _ = core.ParseGres(fmt.Sprintf("%s:%d", kindOf(shard), (parts+999)/1000)) // no more than a node offers
}
