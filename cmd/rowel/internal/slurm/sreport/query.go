package sreport

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// report is one kind of report.
type report struct {
	kind, names string
	options     string // besides commonOptions; those that take a value end with =
	bare        string // the option that a word without a key sets
	build       func(*query, *site) *table
}

const commonOptions = "start= end= format= clusters= all_clusters "

var reports = [...]report{
	{"cluster", "Utilization", "", "clusters=", utilization},
	{"cluster", "AccountUtilizationByUser AU", "accounts= users= tree", "users=", accountsByUser},
	{"cluster", "UserUtilizationByAccount UA", "accounts= users=", "users=", usersByAccount},
	{"user", "TopUsage", "accounts= users= partitions= topcount= group", "users=", topUsers},
	{"job", "SizesByAccount", "accounts= users= partitions= grouping= flatview acctasparent printjobcount", "clusters=", jobSizes},
	{"cluster", "AccountUtilizationByQOS AQ", "accounts= qos= tree", "accounts=", accountsByQOS},
}

// query is a parsed request.
type query struct {
	report     *report
	start, end time.Time
	format     string
	switches   []string
	top        int
	grouping   []uint64 // the least CPUs of each size class but the first; nil: one class for each size

	clusters, accounts, users, partitions, qos []string

	withUsage map[string]bool // the users who have some in the period

	unit      unit
	byName    bool
	resources []string // empty: CPUs, without a column for the name
}

func parseQuery(words []string, now time.Time) (*query, error) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	q := &query{start: today.AddDate(0, 0, -1), end: today, top: 10, grouping: []uint64{50, 250, 500, 1000}}
	var known []string
	for i, r := range reports {
		known = append(known, r.kind+" "+strings.Fields(r.names)[0])
		if q.report == nil && len(words) > 1 && slurmcli.Abbreviates(words[0], r.kind) && expand(words[1], r.names) != "" {
			q.report = &reports[i]
		}
	}
	if q.report == nil {
		return nil, fmt.Errorf("unsupported report %.80q: use %s", strings.Join(words[:min(len(words), 2)], " "), strings.Join(known, ", "))
	}
	for _, word := range words[2:] {
		if err := q.parseOption(word, now); err != nil {
			return nil, fmt.Errorf("%.80s: %w", word, err)
		}
	}
	if q.start, q.end = startOfHour(q.start), startOfHour(q.end.Add(time.Hour-1)); !q.end.After(q.start) {
		q.end = q.start.Add(time.Hour)
	}
	return q, nil
}

func startOfHour(t time.Time) time.Time {
	return t.Truncate(time.Minute).Add(-time.Duration(t.Minute()) * time.Minute)
}

// expand returns the first of a list that a word abbreviates, or "".
func expand(word, list string) string {
	for full := range strings.FieldsSeq(list) {
		if slurmcli.Abbreviates(word, full) {
			return full
		}
	}
	return ""
}

func (q *query) parseOption(word string, now time.Time) (err error) {
	const shortestSwitch = 4 // a shorter word may be a name
	key, value, assigned := strings.Cut(strings.NewReplacer(`"`, "", "'", "").Replace(word), "=")
	fitting := slices.DeleteFunc(strings.Fields(commonOptions+q.report.options), func(o string) bool {
		return strings.HasSuffix(o, "=") != assigned || !assigned && len(key) < shortestSwitch
	})
	option := expand(key, strings.Join(fitting, " "))
	if option == "" && !assigned {
		option, value = q.report.bare, key
	}
	lists := map[string]*[]string{
		"clusters=": &q.clusters, "accounts=": &q.accounts, "users=": &q.users, "partitions=": &q.partitions, "qos=": &q.qos,
	}
	switch option {
	case "":
		return errors.New("unknown option: use " + commonOptions + q.report.options)
	case "start=":
		q.start, err = notation.ParsePoint(value, now)
	case "end=":
		q.end, err = notation.ParsePoint(value, now)
	case "format=":
		q.format = value
	case "topcount=":
		if q.top, err = strconv.Atoi(value); err != nil || q.top < 1 {
			return errors.New("use a positive number")
		}
	case "grouping=":
		return q.setGrouping(value)
	default:
		if list := lists[option]; list != nil {
			*list = append(*list, command.SplitList(value)...)
		} else {
			q.switches = append(q.switches, option)
		}
	}
	return err
}

func (q *query) setGrouping(value string) error {
	if q.grouping = nil; slurmcli.Abbreviates(value, "individual") {
		return nil
	}
	last := uint64(0)
	for item := range strings.SplitSeq(value, ",") {
		n, err := strconv.ParseUint(item, 10, 32)
		if err != nil || n <= last {
			return errors.New("use rising numbers of CPUs, such as 8,64,512, or individual")
		}
		q.grouping, last = append(q.grouping, n), n
	}
	return nil
}

func (q *query) setDisplay(unitName, order, resources string) error {
	at := slices.IndexFunc(units[:], func(u unit) bool { return slurmcli.Abbreviates(unitName, u.name) })
	if at < 0 {
		return fmt.Errorf("unknown time format %.80q: use Seconds, Minutes, Hours, Percent, SecPer, MinPer or HourPer", unitName)
	}
	if expand(order, "name time") == "" {
		return fmt.Errorf("unknown sort order %.80q: use Name or Time", order)
	}
	q.unit, q.byName, q.resources = units[at], expand(order, "name") != "", command.SplitList(resources)
	return nil
}

// resolveResources puts the requested resources into the site's spelling and order.
func (q *query) resolveResources(s *site) error {
	known := s.resources()
	for _, name := range q.resources {
		if name = strings.ToLower(name); name != "all" && !has(known, name) {
			if !strings.HasPrefix(name, "gres/") {
				return fmt.Errorf("unknown TRES %.80q: use %s", name, strings.Join(known, ", "))
			}
			known = append(known, name)
		}
	}
	q.resources = slices.DeleteFunc(known, func(name string) bool { return !has(q.resources, name) && !has(q.resources, "all") })
	return nil
}

// measured returns the resources to report.
func (q *query) measured() []string {
	if len(q.resources) == 0 {
		return []string{"cpu"}
	}
	return q.resources
}

func has(list []string, name string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return strings.EqualFold(item, name) })
}

// passes reports whether a filter is empty or has one of the names.
func passes(filter []string, names ...string) bool {
	return len(filter) == 0 || slices.ContainsFunc(names, func(name string) bool { return has(filter, name) })
}

func (q *query) selectsUser(name string) bool {
	means := func(typed string) bool {
		if q.withUsage[typed] { // two users may differ only in case
			return typed == name
		}
		return username.EqualFold(typed, name)
	}
	return len(q.users) == 0 || slices.ContainsFunc(q.users, means)
}
