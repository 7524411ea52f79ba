package activation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

const (
	maxShownNames   = 5                 // in one warning
	maxCheckedHosts = 4 * core.MaxHosts // of one key
	maxCandidates   = 2000              // among more names, no near match is sought
	maxTypoLength   = 64
)

// Inventory holds the things that a plugin's configuration can name. It is not safe for concurrent use.
type Inventory struct {
	Rules  *cluster.Rules
	Nodes  []*core.Node
	Feeds  []string
	Checks []string // the active health checks

	// Interactive also reports names that cannot be checked: a specification without accounts, QOS or users accepts
	// any. Users of this machine are then taken to exist.
	Interactive bool

	known map[string]nameSet // by kind, filled on demand
}

type nameSet map[string]bool

// nameKind is one value of the annotation x-rowel-name.
type nameKind struct {
	noun  string
	fill  func(in *Inventory, set nameSet) // nil: the names are grants of the kind's name
	loose bool                             // without definitions, jobs can use any name
}

var nameKinds = map[string]nameKind{
	"node":            {noun: "node", fill: fillNodes},
	"hostlist":        {noun: "node", fill: fillNodes},
	"account":         {noun: "account", fill: fillAccounts, loose: true},
	"defined-account": {noun: "account", fill: fillAccounts},
	"command":         {noun: "command"},
	"node-command":    {noun: "command"},
	"partition": {noun: "partition", fill: func(in *Inventory, set nameSet) {
		addAll(set, in.Rules.Spec().Partitions, func(p core.Partition) string { return p.Name })
	}},
	"qos": {noun: "QOS", loose: true, fill: func(in *Inventory, set nameSet) {
		addAll(set, in.Rules.Spec().QOS, func(q core.QOS) string { return q.Name })
	}},
	"user": {noun: "user", loose: true, fill: func(in *Inventory, set nameSet) {
		addAll(set, in.Rules.Spec().Users, func(u core.User) string { return u.Name })
	}},
	"reservation": {noun: "reservation", fill: func(in *Inventory, set nameSet) {
		addAll(set, in.Rules.Spec().Reservations, func(r core.Reservation) string { return r.Name })
	}},
	"license": {noun: "license", fill: func(in *Inventory, set nameSet) { addGres(set, in.Rules.Spec().Licenses) }},
	"check":   {noun: "active health check", fill: func(in *Inventory, set nameSet) { addAll(set, in.Checks, strings.Clone) }},
	"feed":    {noun: "data feed", fill: func(in *Inventory, set nameSet) { addAll(set, in.Feeds, strings.Clone) }},
	"gres": {noun: "generic resource", fill: func(in *Inventory, set nameSet) {
		for _, node := range in.Nodes {
			addGres(set, node.Capacity.Gres)
		}
	}},
	"feature": {noun: "node feature", fill: func(in *Inventory, set nameSet) {
		for _, node := range in.Nodes {
			addAll(set, in.Rules.Features(node), strings.Clone)
		}
	}},
	"label": {noun: "node label", fill: func(in *Inventory, set nameSet) {
		for _, node := range in.Nodes {
			for key := range node.Labels {
				set[key] = true
			}
		}
	}},
}

func addAll[T any](set nameSet, list []T, name func(T) string) {
	for _, item := range list {
		set[name(item)] = true
	}
}

func addGres(set nameSet, list core.Gres) {
	for _, item := range list.Items() {
		set[item.Name], set[strings.TrimSuffix(item.Name+":"+item.Type, ":")] = true, true
	}
}

func fillNodes(in *Inventory, set nameSet) {
	addAll(set, in.Nodes, func(n *core.Node) string { return n.Name })
}

func fillAccounts(in *Inventory, set nameSet) {
	addAll(set, in.Rules.Spec().Accounts, func(a core.Account) string { return a.Name })
}

// NeedsInventory reports whether UnknownNames could have anything to report.
func NeedsInventory(schema string, c core.ActivatePlugin) bool {
	return c.Routine.Select != "" || len(namesIn(schema, c.Config)) > 0
}

// UnknownNames returns a warning for each key of a plugin's configuration that names something the cluster lacks.
// docs/plugins/names.md describes the annotations of the schema that it goes by.
func (in *Inventory) UnknownNames(schema string, c core.ActivatePlugin) (warnings []string) {
	subject := "plugin " + c.Plugin.String()
	if c.Partition == core.ShadowSlot {
		subject = "shadow " + subject
	} else if c.Partition != "" {
		subject += " of partition " + c.Partition
	}
	for _, list := range namesIn(schema, c.Config) {
		if problem := in.check(list, c.Grants); problem != "" {
			warnings = append(warnings, fmt.Sprintf("%s: key %.80q %s", subject, cmp.Or(list.key, "*"), problem))
		}
	}
	needsNodes := c.Routine.Select != "" && !c.Routine.Probation // a standard check awaits the hardware that it suits
	if selector := c.Routine.Select; needsNodes && !slices.ContainsFunc(in.Nodes, in.Rules.Scope(core.Routine{Select: selector})) {
		warnings = append(warnings, fmt.Sprintf("%s: no node has the labels or features %.80q, so it runs nowhere", subject, selector))
	}
	return warnings
}

// check returns the end of a sentence about the unknown names of a list, or "".
func (in *Inventory) check(list *nameList, grants []string) string {
	kind, valid := nameKinds[list.kind]
	if !valid {
		return fmt.Sprintf("cannot be checked: its schema has the invalid annotation %.80q", list.kind)
	}
	known, names := in.names(list.kind, grants), list.names
	if list.kind == "hostlist" {
		names = expandLists(names)
	}
	unchecked := kind.loose && len(known) == 0
	if unchecked && !in.Interactive {
		return ""
	}
	unknown := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return known[name] || list.kind == "user" && (name == "root" || unchecked && isLocalUser(name))
	})
	slices.SortFunc(unknown, core.CompareHosts)
	if unknown = slices.Compact(unknown); len(unknown) == 0 {
		return ""
	}
	if unchecked {
		return fmt.Sprintf("names the %s %s, which cannot be checked: the specification defines no %[1]s", kind.noun, quoteSome(unknown))
	}
	shown := quoteSome(unknown)
	if list.kind == "hostlist" && !slices.ContainsFunc(unknown, hasBrackets) {
		shown = fmt.Sprintf("%.200q", core.FoldHosts(unknown))
	}
	problem := "names the unknown " + kind.noun + " " + shown
	switch near := nearestName(unknown[0], known); {
	case list.kind == "node" && hasBrackets(unknown[0]):
		problem += ": it takes single names, not host lists"
	case near != "":
		problem += fmt.Sprintf(": did you mean %q?", near)
	case kind.fill == nil:
		problem += fmt.Sprintf(": add the grant %.100q", list.kind+":"+unknown[0])
	}
	return problem
}

// names returns the existing names of a kind.
func (in *Inventory) names(kind string, grants []string) nameSet {
	if set := in.known[kind]; set != nil {
		return set
	}
	set, fill := nameSet{}, nameKinds[kind].fill
	if fill == nil {
		for _, grant := range grants {
			if name, found := strings.CutPrefix(grant, kind+":"); found {
				set[name] = true
			}
		}
		return set
	}
	if in.known == nil {
		in.known = map[string]nameSet{}
	}
	fill(in, set)
	in.known[kind] = set
	return set
}

// expandLists returns the hosts of host lists, up to about maxCheckedHosts. An invalid list stays as it is.
func expandLists(lists []string) (hosts []string) {
	for _, list := range lists {
		if list = strings.Trim(list, ","); list == "" || len(hosts) >= maxCheckedHosts {
			continue
		}
		names, err := core.ExpandHosts(list)
		if err != nil {
			names = []string{list}
		}
		hosts = append(hosts, names...)
	}
	return hosts
}

func hasBrackets(name string) bool { return strings.ContainsAny(name, "[]") }

func isLocalUser(name string) bool {
	_, err := nameservice.System().User(name)
	return err == nil
}

func quoteSome(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxShownNames)] {
		quoted = append(quoted, fmt.Sprintf("%.80q", name))
	}
	text := strings.Join(quoted, ", ")
	if more := len(names) - len(quoted); more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return text
}

// nearestName returns the known name that another most likely misspells, or "". Another number is no typo: "n7" is
// not a misspelling of "n1", but may be one of "n007".
func nearestName(name string, known nameSet) (best string) {
	if len(name) > maxTypoLength || len(known) > maxCandidates {
		return ""
	}
	number := func(s string) string { return strings.TrimLeft(s[len(strings.TrimRight(s, "0123456789")):], "0") }
	fewest := 1 + max(1, len(name)/3)
	for _, candidate := range slices.Sorted(maps.Keys(known)) {
		if a, b := number(name), number(candidate); a != b && a != "" && b != "" {
			continue
		}
		if edits := inputfile.TypoDistance(strings.ToLower(name), strings.ToLower(candidate)); edits < fewest {
			best, fewest = candidate, edits
		}
	}
	return best
}
