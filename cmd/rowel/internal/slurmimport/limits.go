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
	limitWall      = "wall" // seconds
	limitCPUs      = "cpu"
	limitMemory    = "mem" // MiB
	limitNodes     = "node"
	limitGPUs      = "gres/gpu"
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
	return l
}

// jobLimits takes the limits on a single job.
func (im *importer) jobLimits(line settings) limits {
	l := limits{}
	im.count(l, limitCPUs, im.take(line, "maxcpusperjob", "maxcpus"))
	im.count(l, limitNodes, im.take(line, "maxnodesperjob", "maxnodes"))
	im.tres(l, im.take(line, "maxtresperjob", "maxtres", "maxtrespj"))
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
		if inList("cpu mem node gres/*", name) {
			im.amount(to, name, item[at+1:], s)
		} else if !isUnlimited(item[at+1:]) {
			im.note(Restriction, s, "%s is not enforced: Rowel limits CPUs, memory, nodes and generic resources", item)
		}
	}
}

func (im *importer) bounds(l limits) (b core.Bounds) {
	if len(l) == 0 {
		return b
	}
	counts := map[string]**uint32{
		limitJobs: &b.Jobs, limitSubmitted: &b.Submitted, limitCPUs: &b.CPUs, limitNodes: &b.Nodes, limitGPUs: &b.GPUs,
	}
	for _, key := range slices.Sorted(maps.Keys(l)) {
		switch most := l[key].most; {
		case counts[key] != nil:
			n := uint32(min(most, math.MaxUint32))
			*counts[key] = &n
		case key == limitMemory:
			b.MemoryMiB, im.memoryLimit = &most, cmp.Or(im.memoryLimit, l[key].at)
		case key == limitWall:
			b.Wall = core.Duration(time.Duration(most) * time.Second)
		default:
			gres, err := core.ParseGres(gresText(strings.TrimPrefix(key, "gres/"), "", most))
			if b.Gres = b.Gres.Plus(gres); err != nil || most == 0 {
				im.note(Restriction, l[key].at, "%s=%d is not enforced: such a limit must be from 1 to 1048576", key, most)
			}
		}
	}
	return b
}
