package scheduler

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/sdk/abi"
)

// InputReader is a Policy that reads optional inputs. Other policies get none.
type InputReader interface {
	// Inputs returns the inputs to build for the next call, such as abi.InputLabels.
	Inputs() []string
}

// inputs holds the settings and caches for a picture's optional columns.
type inputs struct {
	names    []string
	loads    Loads
	lists    map[string]uint32 // the lists in abi.Picture.Pairs, by their contents
	finished finishedJobs
	data     plugindata.Reader
}

func (i *inputs) has(name string) bool { return slices.Contains(i.names, name) }

// declareInputs selects the optional columns that p draws from now on.
func (s *Scheduler) declareInputs(p *picture, policy Policy) {
	if reader, ok := policy.(InputReader); ok {
		p.inputs.names, p.inputs.loads = reader.Inputs(), s.config.Loads
	}
}

// drawInputs fills the optional columns. It runs after the others, whose rows it follows.
func (p *picture) drawInputs(of scene) {
	p.Picture = *p.Select(nil)
	if len(p.inputs.names) == 0 {
		return
	}
	p.Pairs.End, p.inputs.lists = []uint32{0}, map[string]uint32{}
	if p.inputs.has(abi.InputJobs) {
		details := newDetails(p, len(p.jobs))
		for _, c := range p.jobs {
			details.add(c.job.Spec, c.spec.Partition) // c.spec may be that of a similar job
		}
		p.Jobs.JobDetails = details.JobDetails
	}
	if p.inputs.has(abi.InputRunning) {
		p.drawRunningDetails(of)
	}
	if p.inputs.has(abi.InputLabels) {
		p.drawLabels(of.Rules())
	}
	if p.inputs.has(abi.InputPeers) {
		p.drawPeers(of)
	}
	if p.inputs.has(abi.InputLoad) {
		p.drawLoad()
	}
	if past, ok := of.(history); ok && p.inputs.has(abi.InputFinished) {
		p.drawFinished(past)
	}
	if p.inputs.has(abi.InputUsage) {
		p.drawUsage(of)
	}
}

// detailsBuilder appends rows to abi.JobDetails.
type detailsBuilder struct {
	abi.JobDetails
	picture *picture
}

func newDetails(p *picture, rows int) *detailsBuilder {
	d := &detailsBuilder{picture: p}
	for _, column := range []*[]uint32{&d.Account, &d.QOS, &d.Partition, &d.Name, &d.Comment, &d.Hints, &d.Licenses} {
		*column = make([]uint32, 0, rows)
	}
	return d
}

func (d *detailsBuilder) add(spec *core.JobSpec, partition string) {
	p := d.picture
	d.Account, d.QOS = append(d.Account, p.sharedString(spec.Account)), append(d.QOS, p.sharedString(spec.QOS))
	d.Partition, d.Name = append(d.Partition, p.sharedString(partition)), append(d.Name, p.sharedString(spec.Name))
	d.Comment = append(d.Comment, p.sharedString(spec.Comment))
	var hints, licenses []string
	if spec.Terms != nil {
		for _, hint := range spec.Terms.Hints {
			key, value, _ := strings.Cut(hint, "=")
			hints = append(hints, key, value)
		}
		for _, license := range spec.Terms.Licenses.Items() {
			licenses = append(licenses, license.Name, strconv.FormatUint(uint64(license.Count), 10))
		}
	}
	d.Hints, d.Licenses = append(d.Hints, p.pairList(hints)), append(d.Licenses, p.pairList(licenses))
}

func (p *picture) drawRunningDetails(of scene) {
	c := &p.Running
	details, row := newDetails(p, c.Len()), 0
	c.User, c.Start = make([]uint32, c.Len()), make([]int64, c.Len())
	for job := range of.Allocated() {
		for ; row < c.Len() && c.Job[row] == uint64(job.ID); row++ {
			details.add(job.Spec, job.Spec.Partition)
			c.User[row], c.Start[row] = p.sharedString(job.Spec.User), job.StartedAt.UnixMilli()
		}
	}
	c.JobDetails = details.JobDetails
}

func (p *picture) drawLabels(rules *cluster.Rules) {
	c := &p.Nodes
	c.Labels, c.Features = make([]uint32, c.Len()), make([]uint32, c.Len())
	var keys, labels, features []string
	for row, node := range p.nodes {
		keys, labels, features = slices.AppendSeq(keys[:0], maps.Keys(node.Labels)), labels[:0], features[:0]
		slices.Sort(keys)
		for _, key := range keys {
			labels = append(labels, key, node.Labels[key])
		}
		for _, feature := range rules.Features(node) {
			features = append(features, feature, "")
		}
		c.Labels[row], c.Features[row] = p.pairList(labels), p.pairList(features)
	}
}

func (p *picture) drawLoad() {
	p.Nodes.Load = slices.Repeat([]uint32{abi.Unmeasured}, len(p.nodes))
	if p.inputs.loads == nil {
		return
	}
	for row, node := range p.nodes {
		if load, measured := p.inputs.loads.Load(node.Name); measured && load >= 0 && !node.Down {
			p.Nodes.Load[row] = uint32(min(math.Round(100*load), float64(abi.Unmeasured-1)))
		}
	}
}

// pairList returns the number of a list of alternating keys and values.
func (p *picture) pairList(pairs []string) uint32 {
	if len(pairs) == 0 {
		return 0
	}
	contents := strings.Join(pairs, "\x00")
	list, known := p.inputs.lists[contents]
	if !known {
		c := &p.Pairs
		for i := 0; i < len(pairs); i += 2 {
			c.Key, c.Value = append(c.Key, p.sharedString(pairs[i])), append(c.Value, p.sharedString(pairs[i+1]))
		}
		list, c.End = uint32(len(c.End)), append(c.End, uint32(len(c.Key)))
		p.inputs.lists[contents] = list
	}
	return list
}
