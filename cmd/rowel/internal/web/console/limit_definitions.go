package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// definition is what the specification sets for a QOS, an account or a user, whether or not jobs count towards it.
type definition struct {
	Holder, Description string
	Settings            []setting

	text string // for searching
}

type setting struct{ Name, Value string }

func definitionList(r *request) (any, error) {
	all, err := read(r, r.replicated(public("definitions")), func(c *client.Client) ([]definition, error) {
		spec, _, err := c.PartOfSpec(r.ctx, client.SpecFilter{Stale: true})
		if err != nil {
			return nil, err
		}
		return definitionsOf(spec), nil
	})
	if err != nil {
		return nil, err
	}
	matches, page := r.search(), &limitsPage{}
	found := slices.DeleteFunc(slices.Clone(all), func(d definition) bool { return !matches(d.text) })
	page.Definitions, page.Pager, err = sortedPage(r, found, sortKeys[definition]{
		"name": by(func(d definition) string { return strings.ToLower(d.Holder) }),
	})
	return page, err
}

// definitionsOf returns every QOS, and the accounts and users that have limits.
func definitionsOf(spec *core.ClusterSpec) (all []definition) {
	add := func(holder, description string, limits *core.Limits, more ...setting) {
		settings := slices.DeleteFunc(append(more, settingsOf(limits)...), func(s setting) bool { return s.Value == "" })
		if len(settings) > 0 {
			count, _ := cluster.CountOf(holder)
			name := holderName(count)
			text := strings.ToLower(fmt.Sprintln(name, description, settings))
			all = append(all, definition{name, description, settings, text})
		}
	}
	for _, q := range spec.QOS {
		add(core.QOSHolder+q.Name, q.Description, &q.Limits, setting{"Priority", fmt.Sprint(q.Priority)},
			setting{"Preempts", strings.Join(q.Preempts, ", ")}, setting{"Preemption mode", q.Preempt})
	}
	for _, a := range spec.Accounts {
		add(core.AccountHolder+a.Name, a.Description, &a.Limits)
	}
	for _, u := range spec.Users {
		for _, m := range u.Accounts {
			add(core.HolderOf(m.Account, u.Name, m.Partition), "", &m.Limits)
		}
	}
	return all
}

func settingsOf(l *core.Limits) []setting {
	if *l == (core.Limits{}) {
		return nil
	}
	return []setting{
		{"All jobs together", describeBounds(l.Group)},
		{"Per user", describeBounds(l.PerUser)},
		{"Per account", describeBounds(l.PerAccount)},
		{"Per job", describeBounds(l.PerJob)},
		{"Per job, at least", describeBounds(l.MinPerJob)},
		{"Per user or job, inherited", describeBounds(l.Max)},
		{"Budget in minutes", strings.ReplaceAll(string(l.Budget), ",", ", ")},
	}
}

func describeBounds(b core.Bounds) string {
	var items []string
	for i, most := range []*uint32{b.Jobs, b.Submitted, b.Accruing} {
		if most != nil {
			items = append(items, fmt.Sprint(*most, []string{" running", " submitted", " accruing"}[i]))
		}
	}
	if b.Wall > 0 {
		items = append(items, "time limit "+timeLimit(b.Wall))
	}
	for i, list := range []core.Amounts{b.Resources(), b.PerNode, b.Minutes} {
		unit := []string{"", " per node", " minutes"}[i]
		for _, item := range list.Items() {
			count := number(float64(item.Count))
			if item.Name == "mem" {
				count = size(float64(item.Count) * (1 << 20))
			}
			items = append(items, item.Name+"="+count+unit)
		}
	}
	return strings.Join(items, ", ")
}
