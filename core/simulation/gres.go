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
	a := gresAdapter{offered: map[string]string{}, changes: map[string]int{}, perGPU: map[string]int{}}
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
	for job := range t.requests() {
		job.Gres = a.adapt(job.Gres)
		if a.divide(job); job.Terms != nil {
			terms := *job.Terms
			terms.GresPerTask, terms.GresPerJob = a.adapt(terms.GresPerTask), a.adapt(terms.GresPerJob)
			job.Terms = &terms
		}
	}
	if len(a.offered) == 0 {
		t.IgnoreGres()
	}
	for _, change := range slices.Sorted(maps.Keys(a.changes)) {
		warnings = append(warnings, fmt.Sprintf("%s: %d", change, a.changes[change]))
	}
	return warnings
}

const roundedToGPU = "requests for part of a GPU rounded up to one GPU because the nodes have no shards"

type gresAdapter struct {
	offered map[string]string // NAME or NAME:TYPE, as the nodes spell it
	changes map[string]int    // requests by warning
	perGPU  map[string]int    // the most shards of a GPU, by type in lower case; "": any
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
func (a *gresAdapter) divide(job *Job) {
	if job.MilliGPU == 0 || len(job.Gres.Items()) != 1 || a.offered[core.GresGPU] == "" {
		return
	}
	shard := core.GresItem{Name: core.GresShard, Type: job.Gres.Items()[0].Type}
	parts := int(min(job.MilliGPU, 1000)) * a.perGPU[strings.ToLower(shard.Type)]
	if job.MilliGPU = 0; parts == 0 {
		a.changes[roundedToGPU]++
		return
	}
	if parts%1000 != 0 {
		a.changes["requests for part of a GPU rounded up to whole shards"]++
	}
	job.Gres, _ = core.ParseGres(fmt.Sprintf("%s:%d", kindOf(shard), (parts+999)/1000)) // no more than a node offers
}
