package slurmimport

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// The keys of limits. Generic resources have theirs from Slurm, such as gres/gpu:a100.
const (
	limitJobs      = "jobs"
	limitSubmitted = "submitted"
	limitAccruing  = "accruing"
	limitWall      = "wall" // seconds
	limitCPUs      = "cpu"
	limitMemory    = "mem" // MiB
	limitNodes     = "node"
	limitGPUs      = "gres/gpu"

	// These precede the key of a resource.
	limitMinutes = "minutes:"
	limitPerNode = "per_node:"
)

type limit struct {
	most uint64
	at   *setting
}

type limits map[string]limit

// groupLimits takes the limits on all jobs of an association or QOS together.
func (im *importer) groupLimits(line settings) limits {
	l := limits{}
	im.count(l, limitJobs, im.take(line, "grpjobs"))
	im.count(l, limitSubmitted, im.take(line, "grpsubmitjobs", "grpsubmit"))
	im.count(l, limitCPUs, im.take(line, "grpcpus"))
	im.count(l, limitNodes, im.take(line, "grpnodes"))
	im.count(l, limitMemory, im.take(line, "grpmemory", "grpmem"))
	im.tres(l, im.take(line, "grptres"))
	im.count(l, limitAccruing, im.take(line, "grpjobsaccrue"))
	im.count(l, limitMinutes+limitCPUs, im.take(line, "grpcpurunmins"))
	im.tresAs(l, limitMinutes, im.take(line, "grptresrunmins"))
	return l
}

// jobLimits takes the limits on a single job.
func (im *importer) jobLimits(line settings) limits {
	l := limits{}
	im.count(l, limitCPUs, im.take(line, "maxcpusperjob", "maxcpus"))
	im.count(l, limitNodes, im.take(line, "maxnodesperjob", "maxnodes"))
	im.tres(l, im.take(line, "maxtresperjob", "maxtres", "maxtrespj"))
	im.count(l, limitMinutes+limitCPUs, im.take(line, "maxcpuminsperjob", "maxcpumins"))
	im.tresAs(l, limitMinutes, im.take(line, "maxtresminsperjob", "maxtresmins", "maxtresminspj"))
	im.tresAs(l, limitPerNode, im.take(line, "maxtrespernode", "maxtrespn"))
	if s := im.take(line, "maxwalldurationperjob", "maxwall"); s != nil && !isUnlimited(s.Value) {
		// A limit of 0 admits no job, but means no limit in a specification.
		l[limitWall] = limit{uint64(max(time.Duration(im.minutes(s))/time.Second, 1)), s}
	}
	return l
}

func (im *importer) count(to limits, key string, s *setting) {
	if s != nil {
		im.amount(to, key, s.Value, s)
	}
}

// amount sets a limit from a number such as 64, 1.5K or, of memory, 10T.
func (im *importer) amount(to limits, key, text string, s *setting) {
	if isUnlimited(text) {
		return
	}
	digits := strings.TrimRight(text, "kKmMgGtTpP")
	n, err := strconv.ParseFloat(digits, 64)
	if suffix := strings.ToLower(text[len(digits):]); suffix != "" {
		power := 1 + strings.Index("kmgtp", suffix[:1])
		if key == limitMemory {
			power -= 2
		}
		n = math.Ldexp(n, 10*power)
	}
	if err != nil || len(text)-len(digits) > 1 || !(n >= 0) {
		im.invalid(s, "numbers such as 64 or 10G")
		return
	}
	to[key] = limit{uint64(min(n, 1<<53)), s}
}

// tres sets the limits of a list such as cpu=64,gres/gpu=4.
func (im *importer) tres(to limits, s *setting) {
	if s == nil {
		return
	}
	for _, item := range split(s.Value) {
		at := strings.LastIndexAny(item, "=:")
		if at < 0 {
			im.invalid(s, "a list such as cpu=64,gres/gpu=4")
			return
		}
		name, kind, typed := strings.Cut(item[:at], ":")
		if name = strings.ToLower(name); typed {
			name += ":" + kind
		}
		if core.IsTRES(name) {
			im.amount(to, name, item[at+1:], s)
		} else if !isUnlimited(item[at+1:]) {
			im.note(Restriction, s, "%s is not enforced: Rowel limits CPUs, memory, nodes, billing, licenses and generic resources", item)
		}
	}
}

// tresAs is tres with a prefix for the keys.
func (im *importer) tresAs(to limits, prefix string, s *setting) {
	own := limits{}
	im.tres(own, s)
	for key, l := range own {
		to[prefix+key] = l
	}
}

func (im *importer) bounds(l limits) (b core.Bounds) {
	counts := map[string]**uint32{limitJobs: &b.Jobs, limitSubmitted: &b.Submitted, limitAccruing: &b.Accruing}
	for _, key := range slices.Sorted(maps.Keys(l)) {
		switch most := l[key].most; {
		case counts[key] != nil:
			*counts[key] = new(uint32(min(most, math.MaxUint32)))
		case key == limitWall:
			b.Wall = core.Duration(time.Duration(most) * time.Second)
		case strings.HasPrefix(key, limitMinutes):
			b.Minutes = b.Minutes.With(key[len(limitMinutes):], &most)
		case strings.HasPrefix(key, limitPerNode):
			b.PerNode = b.PerNode.With(key[len(limitPerNode):], &most)
		default:
			b.SetResource(key, &most)
		}
		if key == limitMemory || key == limitMinutes+limitMemory || key == limitPerNode+limitMemory {
			im.memoryLimit = cmp.Or(im.memoryLimit, l[key].at)
		}
	}
	return b
}
