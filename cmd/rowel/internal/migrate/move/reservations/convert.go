package reservations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Converted is one of Slurm's reservations.
type Converted struct {
	core.Reservation
	Problem string   // why it cannot be imported, with the remedy
	Lost    []string // the settings that it is imported without, with their remedies
}

// Convert converts the records of "scontrol show reservation" for a specification. It needs no node to be registered.
func Convert(spec *core.ClusterSpec, records, nodes []slurmlive.Record) (all []Converted) {
	named := map[string]slurmlive.Record{}
	for _, n := range nodes {
		named[n.Name()] = n
	}
	for _, record := range records {
		if move.ForHandover(record.Name()) {
			continue
		}
		c := Converted{Reservation: core.Reservation{
			Name: record.Name(), Start: record.Time("StartTime"), End: record.Time("EndTime"), Nodes: record.Get("Nodes"), ShortenJobs: true,
		}}
		c.readAccess(spec, record)
		c.readResources(record, named)
		c.readFlags(record)
		for _, key := range []string{"MaxStartDelay", "AllowedPartitions", "QOS", "BurstBuffer", "Watts"} {
			if value := record.Get(key); value != "" && value != "n/a" {
				c.lose(key)
			}
		}
		all = append(all, c)
	}
	return all
}

// AddValid adds the reservations that a specification can hold.
func AddValid(spec *core.ClusterSpec, records, nodes []slurmlive.Record) {
	var all []core.Reservation
	for _, c := range Convert(spec, records, nodes) {
		if c.Problem == "" {
			all = append(all, c.Reservation)
		}
	}
	if spec.Reservations = all; len(all) == 0 || len(spec.Check()) == 0 {
		return
	}
	spec.Reservations = nil
	for _, r := range all {
		if spec.Reservations = append(spec.Reservations, r); len(spec.Check()) > 0 {
			spec.Reservations = spec.Reservations[:len(spec.Reservations)-1]
		}
	}
}

func (c *Converted) lose(setting string) {
	c.Lost = append(c.Lost, setting+": "+cmp.Or(slurmattr.ReservationRemedy(setting), "Rowel has no such flag; docs/reservations.md lists them"))
}

func (c *Converted) readAccess(spec *core.ClusterSpec, record slurmlive.Record) {
	c.Users, c.DenyUsers = c.accessList("user", record.List("Users"), func(name string) bool {
		return len(spec.Users) == 0 || slices.ContainsFunc(spec.Users, func(u core.User) bool { return u.Name == name })
	})
	accounts := strings.FieldsFunc(strings.ToLower(record.Get("Accounts")), func(r rune) bool { return r == ',' })
	c.Accounts, c.DenyAccounts = c.accessList("account", accounts, func(name string) bool {
		return slices.ContainsFunc(spec.Accounts, func(a core.Account) bool { return a.Name == name })
	})
	if groups := record.List("Groups"); len(groups) > 0 {
		c.Groups = groups
	}
	c.RequireBoth = len(c.Users)+len(c.Groups) > 0 && len(c.Accounts) > 0
}

// accessList leaves out the names that have no association, and so can submit no job. If it would leave out all that are
// allowed, it keeps them, because an empty list would admit more users.
func (c *Converted) accessList(kind string, items []string, known func(string) bool) (allowed, denied []string) {
	var unknown []string
	for _, item := range items {
		switch name, denies := strings.CutPrefix(item, "-"); {
		case denies && known(name):
			denied = append(denied, name)
		case denies:
		case known(name) || kind == "user" && name == "root":
			allowed = append(allowed, name)
		default:
			unknown = append(unknown, name)
		}
	}
	if len(allowed) == 0 {
		return unknown, denied
	}
	for _, name := range unknown {
		c.Lost = append(c.Lost, fmt.Sprintf("the %s %s: it has no association; add one, and import again", kind, name))
	}
	return allowed, denied
}

func (c *Converted) readFlags(record slurmlive.Record) {
	const day = core.Duration(24 * time.Hour)
	static := c.Nodes == ""
	for _, item := range record.List("Flags") {
		if plain, found := slurmattr.FindReservationFlag(item); found {
			plain.Set(&c.Reservation, true)
			continue
		}
		switch flag, _, _ := strings.Cut(item, "="); flag {
		case "ALL_NODES":
			c.Nodes, static = core.AllNodes, true
		case "SPEC_NODES", "STATIC":
			static = true
		case "REPLACE":
			c.Replace = core.ReplaceBusy
		case "REPLACE_DOWN":
			c.Replace = core.ReplaceDown
		case "FORCE_START": // it concerns only the creation
		case "TIME_FLOAT":
			c.Problem = flag + ": " + slurmattr.ReservationRemedy(flag)
		default:
			if flag != "ANY_NODES" || c.Nodes != "" {
				c.lose(flag)
			}
		}
	}
	if zone := core.ZoneRule(inputfile.LocalZoneRule()); c.Repeat >= day && zone.Valid() {
		c.TimeZone = zone
	}
	if !static && !c.Maintenance && len(c.Parts) == 0 {
		c.Replace = cmp.Or(c.Replace, core.ReplaceDown)
	}
	c.Partition = record.Get("PartitionName")
	if c.Replace != "" {
		c.Select = record.Get("Features")
	}
}

// readResources converts licenses, and the cores and generic resources of nodes that are not reserved whole.
func (c *Converted) readResources(record slurmlive.Record, nodes map[string]slurmlive.Record) {
	var err error
	if c.Licenses, err = core.ParseGres(strings.NewReplacer("*", ":", "=", ":", ";", ",").Replace(record.Get("Licenses"))); err != nil {
		c.Problem = fmt.Sprintf("Licenses: %v; create it without them", err)
	}
	parts, name := map[string]core.Resources{}, ""
	for _, f := range record {
		if f.Key == "NodeName" {
			name = f.Value
		} else if ids, err := core.ParseCPUList(f.Value); f.Key == "CoreIDs" && err == nil {
			parts[name] = core.Resources{CPUs: uint32(len(ids)) * cpusPerCore(nodes[name])}
		}
	}
	if len(parts) == 0 {
		return
	}
	c.spreadGres(slurmattr.ParseTRES(record.Get("TRES")).Gres, parts, nodes)
	byPart := map[core.Resources][]string{}
	for name, part := range parts {
		if part.Gres != "" || part.CPUs < number(nodes[name], "CPUTot") {
			byPart[part] = append(byPart[part], name)
		}
	}
	c.Parts = slurmattr.ReservedParts(byPart)
}

// spreadGres divides generic resources evenly among the nodes that have them, because Slurm shows only their totals.
func (c *Converted) spreadGres(total core.Gres, parts map[string]core.Resources, nodes map[string]slurmlive.Record) {
	free := map[string]core.Gres{}
	for name := range parts {
		free[name], _ = core.ParseGres(nodes[name].Gres()) // then it has none that Rowel knows
	}
	for _, item := range slices.Backward(total.Items()) { // those with a type first
		kind, left := strings.TrimSuffix(item.Name+":"+item.Type, ":"), int(item.Count)
		one := core.Gres(kind + ":1")
		for before := 0; left > 0 && left != before; {
			before = left
			for _, name := range slices.Sorted(maps.Keys(parts)) {
				if taken, fits := one.From(free[name]); fits && left > 0 {
					parts[name], free[name] = parts[name].Plus(core.Resources{Gres: one}), free[name].Minus(taken)
					left--
				}
			}
		}
		if left > 0 {
			c.Lost = append(c.Lost, fmt.Sprintf("gres/%s=%d: its nodes have fewer; update its TRES", kind, item.Count))
		}
	}
}

func cpusPerCore(node slurmlive.Record) uint32 {
	return max(number(node, "CPUTot")/max(number(node, "Sockets")*number(node, "CoresPerSocket"), 1), 1)
}

func number(record slurmlive.Record, key string) uint32 {
	n, _ := strconv.ParseUint(record.Get(key), 10, 32) // 0 if absent
	return uint32(n)
}
