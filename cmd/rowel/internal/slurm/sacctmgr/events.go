package sacctmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// event is one line of "show event".
type event struct {
	core.Outage
	cluster string
}

func (e event) state() string {
	switch {
	case e.Unreachable:
		return "DOWN*"
	case e.Down:
		return "DOWN"
	}
	return "DRAIN"
}

func eventFields(now time.Time) []columns.Field[event] {
	all := []columns.Field[event]{
		{Name: "Cluster", Aliases: []string{"Clusters"}, Width: 10, Value: func(e event) string { return e.cluster }},
		{Name: "NodeName", Aliases: []string{"NodeNames"}, Width: -15, Value: func(e event) string { return e.Node }},
		{Name: "State", Width: 6, Value: event.state},
		{
			Name: "TimeStart", Aliases: []string{"Start"}, Width: 19,
			Value: func(e event) string { return slurmfmt.Time(e.Start, now) },
		},
		{Name: "TimeEnd", Aliases: []string{"End"}, Width: 19, Value: func(e event) string { return slurmfmt.Time(e.End, now) }},
		{Name: "Duration", Width: 13, Value: func(e event) string { return notation.Duration(cmp.Or(e.End, now).Sub(e.Start)) }},
		{Name: "Reason", Width: 30, Value: func(e event) string { return e.Reason }},
		{
			Name: "User", Aliases: []string{"Users"}, Width: 10,
			Value: func(e event) string {
				if uid := slurmfmt.UserID(e.By); uid != "" {
					return e.By + "(" + uid + ")"
				}
				return e.By
			},
		},
		{Name: "Event", Width: 7, Value: func(event) string { return "Node" }},
		{Name: "ClusterNodes", Title: "Cluster Nodes", Width: 20, Value: func(event) string { return "" }},
		{Name: "CPUCount", Title: "CPU Cnt", Width: 7, Value: func(e event) string { return fmt.Sprint(e.Capacity.CPUs) }},
		{
			Name: "TRES", Width: 20,
			Value: func(e event) string {
				t := slurmfmt.NodesTRES([]*core.Node{{Capacity: e.Capacity}})
				t.Nodes = 0
				return t.Sorted(slurmfmt.Units{})
			},
		},
	}
	for i, f := range all {
		all[i].Title, all[i].UserText = cmp.Or(f.Title, f.Name), true
	}
	return all
}

// eventQuery is a parsed "show event".
type eventQuery struct {
	since, until time.Time
	format       string
	tests        []func(event) bool
}

func (q *eventQuery) parse(arg string, now time.Time) (err error) {
	key, value, assigned := strings.Cut(unquote(arg), "=")
	values := command.SplitList(value)
	oneOf := func(own func(event) string) {
		q.tests = append(q.tests, func(e event) bool {
			return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, own(e)) })
		})
	}
	switch {
	case !assigned && names(key, "where all_clusters"):
	case !assigned && names(key, "all_time"):
		q.since = time.Time{}
	case !assigned && names(key, "nodes cluster"):
		return q.parse("event="+key, now)
	case names(key, "format"):
		q.format = value
	case names(key, "start"):
		q.since, err = notation.ParsePoint(value, now)
	case names(key, "end"):
		q.until, err = notation.ParsePoint(value, now)
	case names(key, "events"):
		q.tests = append(q.tests, func(event) bool { return slices.ContainsFunc(values, func(v string) bool { return names(v, "nodes") }) })
	case names(key, "clusters"):
		oneOf(func(e event) string { return e.cluster })
	case names(key, "condflags") && strings.EqualFold(value, "open"):
		q.tests = append(q.tests, func(e event) bool { return e.End.IsZero() })
	case names(key, "nodes nodename"):
		values, err = core.ExpandHosts(value)
		oneOf(func(e event) string { return e.Node })
	case names(key, "states"):
		oneOf(func(e event) string { return strings.TrimSuffix(e.state(), "*") })
	case names(key, "users"):
		oneOf(func(e event) string { return e.By })
	case names(key, "reason"):
		q.tests = append(q.tests, func(e event) bool { return strings.Contains(strings.ToLower(e.Reason), strings.ToLower(value)) })
	default:
		return fmt.Errorf("unknown condition %.80q: use Start, End, All_Time, Nodes, States, Reason, User or CondFlags=Open", arg)
	}
	return err
}

// showEvents lists the periods in which nodes were down or drained, by default since the start of yesterday.
func showEvents(c *cli.Context, args []string, now time.Time) error {
	q := eventQuery{
		since:  time.Date(now.Year(), now.Month(), now.Day()-1, 0, 0, 0, 0, now.Location()),
		format: "Cluster,NodeName,Start,End,State,Reason,User",
	}
	for _, arg := range args {
		if err := q.parse(arg, now); err != nil {
			return command.UsageErrorf("%s: %w", command.Name(c), err)
		}
	}
	if slurmcli.WantsDocument(c) {
		return command.UsageErrorf("%s: events have no JSON or YAML form: use --parsable2", command.Name(c))
	}
	layout, err := slurmcli.ParseReport(c, eventFields(now), q.format)
	if err != nil {
		return err
	}
	return slurmcli.Connect(c, true, func(from *client.Client, cluster string) error {
		outages, err := from.Outages(c.Context)
		if err != nil {
			return err
		}
		var events []event
		for _, o := range outages {
			e := event{o, cluster}
			if (o.End.IsZero() || !o.End.Before(q.since)) && (q.until.IsZero() || o.Start.Before(q.until)) &&
				!slices.ContainsFunc(q.tests, func(test func(event) bool) bool { return !test(e) }) {
				events = append(events, e)
			}
		}
		slices.SortStableFunc(events, func(a, b event) int { return core.CompareHosts(a.Node, b.Node) })
		return jobflag.WriteRecords(c, layout, events)
	})
}
