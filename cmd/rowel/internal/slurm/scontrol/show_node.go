package scontrol

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// inventory is the specification and the nodes of a cluster.
type inventory struct {
	cluster string
	spec    *core.ClusterSpec
	rules   *cluster.Rules
	nodes   []*core.Node
	now     time.Time

	userNames username.Names // of the users that a change names
}

func newInventory(spec *core.ClusterSpec, nodes []*core.Node, now time.Time) *inventory {
	spec.Normalize()
	slices.SortFunc(nodes, func(a, b *core.Node) int { return core.CompareHosts(a.Name, b.Name) })
	return &inventory{cluster: spec.Slurm.Name(), spec: spec, rules: cluster.New(spec), nodes: nodes, now: now}
}

// withoutAssociations leaves out the accounts and users.
var withoutAssociations = client.SpecFilter{OnlyUsers: true, OnlyAccounts: true}

func (s *session) withInventory(use func(*client.Client, *inventory) error) error {
	return s.withPartOfSpec(withoutAssociations, use)
}

func (s *session) withPartOfSpec(filter client.SpecFilter, use func(*client.Client, *inventory) error) error {
	return s.connect(func(from *client.Client, _ string) error {
		v, err := fetchInventory(s.ctx(), from, filter, s.now())
		if err != nil {
			return err
		}
		return use(from, v)
	})
}

func fetchInventory(ctx context.Context, from *client.Client, filter client.SpecFilter, now time.Time) (*inventory, error) {
	spec, _, err := from.PartOfSpec(ctx, filter)
	if err != nil {
		return nil, err
	}
	nodes, err := from.Nodes(ctx, false)
	if err != nil {
		return nil, err
	}
	return newInventory(spec, nodes, now), nil
}

// partition returns the nodes of a partition of the specification.
func (v *inventory) partition(name string) []*core.Node {
	p, err := v.rules.Partition(name)
	return slices.DeleteFunc(slices.Clone(v.nodes), func(n *core.Node) bool { return err != nil || !v.rules.Has(p, n) })
}

// reserved returns the nodes of a reservation.
func (v *inventory) reserved(r core.Reservation) []*core.Node {
	names, _ := core.ExpandHosts(r.Nodes) // the controller has validated the list
	slices.Sort(names)
	return slices.DeleteFunc(slices.Clone(v.nodes), func(n *core.Node) bool {
		_, listed := slices.BinarySearch(names, n.Name)
		return !listed && r.Nodes != core.AllNodes
	})
}

func (v *inventory) active(r core.Reservation) bool {
	r = r.At(v.now)
	return !v.now.Before(r.Start) && v.now.Before(r.End)
}

// node is a node with the values that Slurm derives from the configuration.
type node struct {
	*core.Node
	load                 *wire.NodeLoad
	features, partitions []string
	weight               uint32
	reservation          core.Reservation // an active one
	origin               slurmfmt.NodeOrigin
}

func (v *inventory) describeNodes(loads map[string]*wire.NodeLoad) []node {
	reservations := map[string]core.Reservation{}
	for _, r := range v.spec.Reservations {
		parts := r.PartsByNode()
		for _, n := range v.reserved(r) {
			if _, divided := parts[n.Name]; !divided && v.active(r) && !reservations[n.Name].Maintenance {
				reservations[n.Name] = r
			}
		}
	}
	created := slurmfmt.DynamicNodes(v.spec)
	partitions := slurmfmt.ListedPartitions(v.spec)
	nodes := make([]node, len(v.nodes))
	for i, n := range v.nodes {
		nodes[i] = node{
			n, loads[n.Name], slurmfmt.Features(v.rules.Features(n)),
			[]string{},
			v.rules.Weight(n.Name),
			reservations[n.Name],
			slurmfmt.NodeOrigin{Cloud: v.rules.IsCloud(n.Name), Dynamic: created[n.Name]},
		}
		for _, listed := range partitions {
			if p, err := v.rules.Partition(listed.Name); err == nil && v.rules.Has(p, n) {
				nodes[i].partitions = append(nodes[i].partitions, p.Name)
			}
		}
	}
	return nodes
}

func showNodes(s *session, args []string) error {
	list := identifiers(args)
	var names []string
	write := func(v *inventory, loads map[string]*wire.NodeLoad) error {
		if !s.Bool("future") {
			v.nodes = slices.DeleteFunc(v.nodes, func(n *core.Node) bool { return n.Future })
		}
		return showNamed(s, "Node", v.describeNodes(loads), func(n node) string { return n.Name }, names,
			func(nodes []node) error {
				return writeList(s, v.cluster, "nodes", nodes, func(n node) record { return n.record(v.now) }, node.json)
			})
	}
	if list != "" {
		own, err := slurmcli.OwnNode(list)
		if err != nil {
			return err
		}
		if own != nil {
			return write(newInventory(&core.ClusterSpec{}, []*core.Node{own}, s.now()), nil)
		}
		if names, err = core.ExpandHosts(list); err != nil {
			return usagef("%w", err)
		}
	}
	return s.withInventory(func(from *client.Client, v *inventory) error {
		loads, err := from.NodeLoads(s.ctx())
		if err != nil {
			return err
		}
		return write(v, loads)
	})
}

// architecture returns the name that uname gives to the architecture at the end of Node.OS.
func (n node) architecture() string {
	arch := n.OS[strings.LastIndex(n.OS, " ")+1:]
	return cmp.Or(map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch], arch)
}

func (n node) tres() (configured, allocated string) {
	total := slurmfmt.NodesTRES([]*core.Node{n.Node})
	total.Nodes = 0
	used := slurmfmt.TRES{CPUs: uint64(n.BusyCPUs()), MemoryMiB: n.Allocated.MemoryMiB, Gres: n.Allocated.Gres}
	return total.Format(slurmfmt.Units{}), used.Format(slurmfmt.Units{})
}

// lastBusy returns when the node last had a job or was powered up. It is zero for a node that is off.
func (n node) lastBusy() time.Time {
	switch {
	case n.Power.State == core.PoweredDown || n.Power.State == core.PoweringUp:
		return time.Time{}
	case n.Power.State == "" && !n.Power.Since.IsZero() && n.RegisteredAt.After(n.LastBusyAt):
		return n.RegisteredAt
	}
	return n.LastBusyAt
}

// topology returns the node's own place as Slurm shows it.
func (n node) topology() string {
	if n.Notes.Topology == core.NoTopology {
		return ""
	}
	return n.Notes.Topology
}

func (n node) tmpDisk() uint64 {
	mib, _ := strconv.ParseUint(n.Labels[core.LabelTmp], 10, 64) // 0 without the label
	return mib
}

func (n node) record(now time.Time) record {
	configured, allocated := n.tres()
	reason := fmt.Sprintf("%s [%s@%s]", slurmfmt.NodeReason(n.Node), cmp.Or(n.DrainedBy, "rowel"), slurmfmt.Time(n.ChangedAt, now))
	return record{
		{"NodeName", n.Name, "Arch", ifSet(n.architecture()), "CoresPerSocket", n.CoresPerSocket()},
		{
			"CPUAlloc", n.BusyCPUs(), "CPUEfctv", n.Capacity.CPUs, "CPUTot", n.Capacity.CPUs,
			"CPULoad", fmt.Sprintf("%.2f", n.load.GetLoadAverage()),
		},
		{"AvailableFeatures", orNull(join(n.features))},
		{"ActiveFeatures", orNull(join(n.features))},
		{"Gres", orNull(n.Capacity.Gres)},
		{"GresDrain", notAvailable},
		{"GresUsed", orNull(slurmfmt.GresUsed(n.Node))},
		{"NodeAddr", slurmfmt.NodeAddress(n.Node), "NodeHostName", slurmfmt.NodeHostname(n.Node), "Version", ifSet(n.Version)},
		{"OS", ifSet(n.OS)},
		{
			"RealMemory", n.Capacity.MemoryMiB, "AllocMem", n.Allocated.MemoryMiB,
			"FreeMem", cmp.Or[any](ifSet(n.load.GetFreeMemoryMib()), notAvailable), "Sockets", n.Sockets(), "Boards", 1,
		},
		{
			"State", strings.Join(slurmfmt.NodeStatesOf(n.Node, n.origin, &n.reservation), "+"), "ThreadsPerCore", n.ThreadsPerCore(), "TmpDisk", n.tmpDisk(),
			"Weight", n.weight, "Owner", notAvailable, "MCS_label", notAvailable,
		},
		{"Partitions", ifSet(join(n.partitions))},
		{"BootTime", "None", "SlurmdStartTime", timeOr(n.RegisteredAt, now, "None")},
		{"LastBusyTime", timeOr(n.lastBusy(), now, "Unknown"), "ResumeAfterTime", timeOr(n.ResumeAt, now, "None")},
		{"CfgTRES", configured},
		{"AllocTRES", allocated},
		{"CurrentWatts", 0, "AveWatts", 0},
		{"Reason", when(slurmfmt.NodeReason(n.Node) != "", reason)},
		{"Comment", ifSet(n.Notes.Comment)},
		{"Extra", ifSet(n.Notes.Extra)},
		{"InstanceId", ifSet(n.Notes.InstanceID), "InstanceType", ifSet(n.Notes.InstanceType)},
		{"ReservationName", ifSet(n.reservation.Name)},
		{"Topology", ifSet(n.topology())},
	}
}

func (n node) json() slurmfmt.Object {
	configured, allocated := n.tres()
	never, changed := slurmfmt.Number(0), slurmfmt.Number(0)
	if slurmfmt.NodeReason(n.Node) != "" {
		changed = slurmfmt.Timestamp(n.ChangedAt)
	}
	return slurmfmt.Object{
		"name": n.Name, "hostname": slurmfmt.NodeHostname(n.Node), "address": slurmfmt.NodeAddress(n.Node), "port": 0, "version": n.Version,
		"architecture": n.architecture(), "operating_system": n.OS, "state": slurmfmt.NodeStatesOf(n.Node, n.origin, &n.reservation), "partitions": n.partitions,
		"features": n.features, "active_features": n.features, "weight": n.weight, "reservation": n.reservation.Name,
		"boards": 1, "sockets": n.Sockets(), "cores": n.CoresPerSocket(), "threads": n.ThreadsPerCore(),
		"cpus": n.Capacity.CPUs, "effective_cpus": n.Capacity.CPUs, "alloc_cpus": n.BusyCPUs(),
		"alloc_idle_cpus": n.Free().CPUs, "cpu_load": int64(math.Round(n.load.GetLoadAverage() * 100)),
		"real_memory": n.Capacity.MemoryMiB, "alloc_memory": n.Allocated.MemoryMiB, "temporary_disk": n.tmpDisk(),
		"free_mem": slurmfmt.NumberOr(n.load.GetFreeMemoryMib(), slurmfmt.Unset()),
		"gres":     n.Capacity.Gres, "gres_used": slurmfmt.GresUsed(n.Node), "gres_drained": notAvailable,
		"tres": configured, "tres_used": allocated, "tres_weighted": n.BusyCPUs(),
		"reason": slurmfmt.NodeReason(n.Node), "reason_changed_at": changed, "reason_set_by_user": n.DrainedBy,
		"slurmd_start_time": slurmfmt.Timestamp(n.RegisteredAt), "boot_time": never, "last_busy": slurmfmt.Timestamp(n.lastBusy()),
		"comment": n.Notes.Comment, "extra": n.Notes.Extra, "instance_id": n.Notes.InstanceID, "instance_type": n.Notes.InstanceType,
		"topology": n.topology(), "resume_after": slurmfmt.Timestamp(n.ResumeAt),
		"tls_cert_last_renewal": never, "next_state_after_reboot": []string{"INVALID"},
	}
}
