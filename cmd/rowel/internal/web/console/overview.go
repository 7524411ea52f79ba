package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/wire"
)

type overviewPage struct {
	controllers
	Nodes  *inventory
	Period string
	Plots  []plot

	Reservations reservations
}

type controllers struct {
	Controllers []controller
	Warnings    []string
}

// controller is what a member of the cluster says of itself.
type controller struct {
	Member                  *wire.MemberStatus
	Status                  *wire.StatusResponse // nil: it did not answer
	Role, Readiness, Reason string
}

// overview fails only for a wrong address: it shows as much as one controller can tell.
func overview(r *request) (any, error) {
	members, err := r.controllers()
	if err != nil {
		return nil, err
	}
	page := &overviewPage{controllers: members}
	if r.Caller.Leader == "" { // a fenced controller refuses reads, and the client would retry them
		ctx, cancel := context.WithTimeout(r.ctx, leaderTimeout)
		defer cancel()
		defer func(whole context.Context) { r.ctx = whole }(r.ctx) // the template reads the partitions
		r.ctx = ctx
	}
	if page.Nodes, err = r.nodes(); err != nil {
		r.Notes = append(r.Notes, "Nodes: "+err.Error())
		return page, nil
	}
	page.Reservations, _ = r.reservations() // r.nodes has read the specification
	report, period, err := r.report("1h")
	if core.KindOf(err) == core.Invalid {
		return nil, err
	} else if err != nil {
		r.Notes = append(r.Notes, "Plots: "+err.Error())
		return page, nil
	}
	page.Period, page.Plots = period, []plot{
		newPlot("Allocated CPUs", "busy", report.GetBusy(), float64(report.GetCpus())),
		newPlot("Pending jobs", "warn", report.GetWaiting(), 0),
	}
	if gpus := report.GetGpus(); gpus > 0 {
		page.Plots = slices.Insert(page.Plots, 1, newPlot("Allocated GPUs", "busy", report.GetBusyGpus(), float64(gpus)))
	}
	return page, nil
}

func (r *request) controllers() (controllers, error) {
	key := public("controllers", r.Caller.Leader)
	key.Every = 5 * time.Second
	return read(r, key, func(*client.Client) (controllers, error) { return r.askControllers(), r.ctx.Err() })
}

func (r *request) askControllers() (all controllers) {
	ctx, cancel := context.WithTimeout(r.ctx, 2*time.Second)
	defer cancel()
	members := slices.SortedFunc(slices.Values(r.Status.GetMembers()), func(a, b *wire.MemberStatus) int { return cmp.Compare(a.GetName(), b.GetName()) })
	all.Controllers = make([]controller, len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		asking.Go(func() { all.Controllers[i] = r.askController(ctx, member) })
	}
	asking.Wait()
	for _, c := range all.Controllers {
		all.Warnings = append(all.Warnings, c.Status.GetWarnings()...)
	}
	slices.Sort(all.Warnings)
	all.Warnings = slices.Compact(all.Warnings)
	return all
}

func (r *request) askController(ctx context.Context, member *wire.MemberStatus) controller {
	status := r.Status
	if member.GetName() != status.GetName() {
		var err error
		if status, err = r.Caller.StatusAt(ctx, member.GetApiAddress()); core.KindOf(err) == core.Denied {
			return controller{member, nil, "unknown", "unknown", "rowel web cannot authenticate to it: check web.ca."}
		} else if err != nil {
			return controller{member, nil, "unknown", "unreachable", "It does not answer. Check its process and its network."}
		}
	}
	if status.GetReady() != "ok" {
		return controller{member, status, status.GetRole(), status.GetReady(), notReady[probe.Word(status.GetReady())]}
	}
	return controller{member, status, status.GetRole(), "ready", ""}
}

var notReady = map[probe.Word]string{
	probe.NoLeader:           "There is no quorum, or an election is in progress.",
	probe.Joining:            "It is not a member yet. Its log names the peers that it waits for.",
	probe.CatchingUp:         "It is applying log entries.",
	probe.Restoring:          "It is loading a snapshot.",
	probe.Stalled:            "No log entry commits. Check its disk.",
	probe.Unreachable:        "A network path to another controller is broken. Check the firewall.",
	probe.SplitBrain:         "It founded a second cluster and has left service. See docs/high-availability.md.",
	probe.InvalidCertificate: "Its certificate is expired, not yet valid, or revoked.",
	probe.Removed:            "It is no longer a member. Add it again, or stop it.",
	probe.Stopping:           "It is shutting down.",
	probe.Dead:               "Its Raft core has failed. Read its log.",
}

// plot is a curve in a box of 100 by 100.
type plot struct {
	Title, Tone, Points   string
	Top, Half, Peak, Mean float64
}

// newPlot scales to the capacity or, without one, to a round number.
func newPlot(title, tone string, values []float64, capacity float64) plot {
	p := plot{Title: title, Tone: tone, Top: capacity}
	for _, v := range values {
		p.Peak, p.Mean = max(p.Peak, math.Round(v)), p.Mean+v/float64(len(values))
	}
	if p.Peak > capacity || capacity == 0 {
		step := 2 * math.Pow(10, math.Floor(math.Log10(max(p.Peak/2, 1))))
		p.Top = step * math.Floor(p.Peak/step+1)
	}
	var points strings.Builder
	for i, v := range values {
		fmt.Fprintf(&points, "%.2f,%.2f ", 100*ratio(i, len(values)-1), 100-100*v/p.Top)
	}
	p.Points, p.Half, p.Mean = points.String(), p.Top/2, math.Round(p.Mean)
	return p
}

func (c *console) clusterRoutes() routes {
	return routes{
		"GET /overview":     c.page("overview", overview),
		"GET /nodes":        c.page("nodes", nodeList),
		"GET /nodes/{name}": c.page("node", nodeDetail),
		"GET /plugins":      c.page("plugins", pluginList),
		"GET /usage":        c.page("usage", usage),

		"GET /timeline":            c.page("timeline", timeline),
		"GET /partitions":          c.page("partitions", partitionList),
		"GET /partitions/{name}":   c.page("partition", partitionDetail),
		"GET /reservations":        c.page("reservations", reservationList),
		"GET /reservations/{name}": c.page("reservation", reservationDetail),
		"GET /limits":              c.page("limits", limitList),
		"GET /automations":         c.page("runs", runList),
		"GET /automations/actions": c.page("actions", actionList),

		"POST /automations/{action}":  c.action(changeRuns),
		"POST /nodes/{name}/{action}": c.action(changeNode),
		"POST /plugins/{action}":      c.action(changePlugin),
	}
}
