package reconfigure

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// pass is one reconfiguration.
type pass struct {
	copies []*wire.SlurmConfCopy
	copy   *wire.SlurmConfCopy // the chosen one, which is this controller's
	own    *config.Config      // this controller's file
	last   memory
	nodes  []*core.Node // of the cluster, before the change

	shared sharing
	result *slurmimport.Result
	busy   []string // the dropped partitions that have jobs

	// plan sets these.
	imported core.ClusterSpec // for the memory
	retired  []string         // the dropped partitions that stay
	always   []string         // notes that each reconfiguration prints
	once     []string         // notes that only the first prints
}

// read imports the chosen copy for a cluster.
func (p *pass) read(ours *core.ClusterSpec) error {
	result, digest, err := read(p.copy.GetPath(), ours)
	if err != nil {
		return core.Errorf(core.Invalid, "on %s:\n%v", p.copy.GetController(), err)
	}
	if digest != p.copy.GetDigest() {
		return core.Errorf(core.Conflict, "%s changed while it was being read: repeat the command", p.copy.GetPath())
	}
	p.result = result
	return p.shared.plan(result)
}

// plan returns the specification that the file gives a cluster.
func (p *pass) plan(ours *core.ClusterSpec, installed []*core.Plugin) (*core.ClusterSpec, error) {
	p.retired, p.always, p.once = nil, nil, nil
	if name, was := p.result.Spec.Slurm.ClusterName, ours.Slurm.ClusterName; name != "" && was != "" && name != was {
		return nil, core.Errorf(core.Invalid, "%s has ClusterName=%s, but this cluster is %s: correct the file", p.copy.GetPath(), name, was)
	}
	next, err := withKept(p.result.Spec, ours)
	if err != nil {
		return nil, err
	}
	next.Slurm.ClusterName = cmp.Or(next.Slurm.ClusterName, ours.Slurm.ClusterName)
	next.KeepRetiredKeys(ours)
	next.OnlyDeclaredNodes = next.OnlyDeclaredNodes && ours.OnlyDeclaredNodes // only an import or an admin closes the list
	if err := p.keepNodes(next, ours); err != nil {
		return nil, err
	}
	if next, err = p.mergePlugins(next, ours, installed); err != nil {
		return nil, err
	}
	p.keepLicenses(next, ours)
	p.keepPartitions(next, ours)
	p.notePreemption(next, ours)
	p.noteSubmitScript(ours)
	keepAccounting(next, ours)
	next.Normalize()
	return next, nil
}

// keepPartitions applies ReconfigFlags, and keeps the dropped partitions that are still in use.
func (p *pass) keepPartitions(next, ours *core.ClusterSpec) {
	source := p.result.Source
	initial := []core.Partition{{Name: core.DefaultPartition, Default: true}}
	if len(p.last.Applied) == 0 && reflect.DeepEqual(ours.Partitions, initial) { // no command has made that one
		source.KeepPartInfo, source.KeepPartState = false, false
	}
	for _, own := range ours.Partitions {
		held := slices.Contains(p.last.Held, own.Name)
		switch given := findPartition(next, own.Name); {
		case given == nil && source.KeepPartInfo && !held:
			next.Partitions = append(next.Partitions, own)
		case given == nil:
			p.retireIfUsed(next, own)
		case held || slices.Contains(source.Closed, own.Name):
		case source.KeepPartInfo:
			*given = own
		case source.KeepPartState:
			given.State = own.State
		}
	}
	standard := defaultOf(p.result.Spec)
	if own := defaultOf(ours); source.KeepPartInfo && findPartition(next, own) != nil && !slices.Contains(p.retired, own) {
		standard = own
	}
	for i := range next.Partitions {
		partition := &next.Partitions[i]
		partition.Default = partition.Name == standard
		partition.Order = 0 // also a kept partition has its place from the file
		if written := findPartition(p.result.Spec, partition.Name); written != nil {
			partition.Order = written.Order
		}
		if findPartition(next, partition.Alternate) == nil {
			partition.Alternate = ""
		}
		if !slices.ContainsFunc(next.Topologies, func(t core.Topology) bool { return t.Name == partition.Topology }) {
			partition.Topology = "" // a kept partition has lost it
		}
	}
}

func defaultOf(spec *core.ClusterSpec) string {
	return spec.Partitions[slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Default })].Name
}

// retireIfUsed keeps a dropped partition for its jobs, which Slurm would kill, or for a reservation.
func (p *pass) retireIfUsed(next *core.ClusterSpec, own core.Partition) {
	user := "unfinished jobs"
	if at := slices.IndexFunc(next.Reservations, func(r core.Reservation) bool { return r.Partition == own.Name }); at >= 0 {
		user = "the reservation " + next.Reservations[at].Name
	} else if !slices.Contains(p.busy, own.Name) {
		return
	}
	if own.State == core.PartitionDown || own.State == core.PartitionInactive {
		own.State = core.PartitionInactive
	} else {
		own.State = core.PartitionDrain
	}
	next.Partitions, p.retired = append(next.Partitions, own), append(p.retired, own.Name)
	p.always = append(p.always, fmt.Sprintf("partition %s is not in slurm.conf, but stays for %s, and accepts no new jobs: "+
		"reconfigure again when it is unused", own.Name, user))
}

// retire reports whether a refusal names a further partition that has jobs.
func (p *pass) retire(refusal core.Message) bool {
	arguments, _ := refusal.Parts()
	if refusal.Code() != "partition_in_use" || slices.Contains(p.busy, arguments[0]) {
		return false
	}
	p.busy = append(p.busy, arguments[0])
	return true
}

// notePreemption reports where a QOS contradicts PreemptType or PreemptMode.
func (p *pass) notePreemption(next, ours *core.ClusterSpec) {
	for _, own := range ours.QOS {
		at := slices.IndexFunc(next.QOS, func(q core.QOS) bool { return q.Name == own.Name })
		switch {
		case !preemptsByQOS(next) && len(own.Preempts) > 0:
			p.once = append(p.once, fmt.Sprintf("QOS %s preempts others, although PreemptType is not preempt/qos: "+
				"clear its Preempt with sacctmgr", own.Name))
		case preemptsByQOS(next) && at >= 0 && own.Preempt != "" && own.Preempt != next.QOS[at].Preempt:
			p.once = append(p.once, fmt.Sprintf("QOS %s keeps its PreemptMode %s in place of slurm.conf's %s: change it with sacctmgr",
				own.Name, own.Preempt, cmp.Or(next.QOS[at].Preempt, core.PreemptOff)))
		}
	}
}

// remember returns the memory of the pass, without what report adds.
func (p *pass) remember() memory {
	return memory{
		versions: p.last.after(p.copy, p.copies),
		Imported: p.imported,
		Nodes:    core.FoldHosts(p.result.Source.Nodes),
		Licenses: p.result.Spec.Licenses,
		States:   statesOf(p.result.Spec),
		Held:     slices.Concat(p.result.Source.Closed, p.retired),
	}
}
