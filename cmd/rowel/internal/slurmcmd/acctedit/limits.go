package acctedit

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// limit is the new maximum of one resource.
type limit struct {
	resource string  // a TRES, or jobs, submitted, accruing or wall
	most     *uint64 // MiB of memory, minutes of wall; nil removes the limit
}

type scope int

const (
	group scope = iota + 1
	perUser
	perJob
	perAccount
	minPerJob
)

// limitKeys gives the scope and the resource of each limit. Without a resource, the value is a list of TRES.
var limitKeys = map[string]struct {
	scope    scope
	resource string
}{
	"GrpJobs": {group, "jobs"}, "GrpSubmit": {group, "submitted"}, "GrpTRES": {group, ""},
	"GrpCPUs": {group, "cpu"}, "GrpNodes": {group, "node"}, "GrpMem": {group, "mem"},

	"MaxJobs": {perUser, "jobs"}, "MaxSubmit": {perUser, "submitted"},
	"MaxJobsPU": {perUser, "jobs"}, "MaxSubmitPU": {perUser, "submitted"},
	"MaxTRESPU": {perUser, ""}, "MaxCPUsPU": {perUser, "cpu"}, "MaxNodesPU": {perUser, "node"},

	"MaxTRES": {perJob, ""}, "MaxCPUs": {perJob, "cpu"}, "MaxNodes": {perJob, "node"}, "MaxWall": {perJob, "wall"},

	"MaxTRESPA": {perAccount, ""}, "MaxJobsPA": {perAccount, "jobs"}, "MaxSubmitPA": {perAccount, "submitted"},
	"MinTRES": {minPerJob, ""}, "MinCPUs": {minPerJob, "cpu"},

	"GrpJobsAccrue": {group, "accruing"}, "MaxJobsAccrue": {perUser, "accruing"},
	"MaxJobsAccruePU": {perUser, "accruing"}, "MaxJobsAccruePA": {perAccount, "accruing"},

	"GrpTRESRunMins": {group, ""}, "GrpCPURunMins": {group, "cpu"}, "MaxTRESRunMinsPU": {perUser, ""}, "MaxTRESRunMinsPA": {perAccount, ""},
	"MaxTRESMins": {perJob, ""}, "MaxCPUMins": {perJob, "cpu"}, "MaxTRESPerNode": {perJob, ""},
}

func (s scope) in(l *core.Limits) *core.Bounds {
	return [...]*core.Bounds{group: &l.Group, perUser: &l.PerUser, perJob: &l.PerJob, perAccount: &l.PerAccount, minPerJob: &l.MinPerJob}[s]
}

func setQOSLimit(to *core.Limits, s Setting) error {
	key, known := limitKeys[s.Key]
	if !known {
		return s.unsupported("a QOS")
	}
	return s.eachLimit(key.resource, func(l limit) error { return l.setIn(key.scope.in(to), s.Key) })
}

func setAssociationLimit(to *core.Limits, s Setting) error {
	key, known := limitKeys[s.Key]
	if !known || key.scope > perJob || strings.HasSuffix(s.Key, "PU") {
		return s.unsupported("this association")
	}
	return s.eachLimit(key.resource, func(l limit) error {
		own := key.scope.in(to)
		if key.scope == group {
			return l.setIn(own, s.Key)
		}
		// A per_user or per_job limit from a file is shown under the same key, and keeps its meaning.
		before := *own
		if _ = (limit{resource: l.resource}).setIn(own, s.Key); *own == before { // removing cannot fail
			return l.setIn(&to.Max, s.Key)
		}
		return errors.Join(l.setIn(own, s.Key), limit{resource: l.resource}.setIn(&to.Max, s.Key))
	})
}

// eachLimit parses the amount of one resource or, without one, a list such as cpu=64,mem=1T,gres/gpu=-1.
func (s Setting) eachLimit(resource string, use func(limit) error) error {
	items := []string{resource + "=" + s.Value}
	if resource == "" {
		items = strings.Split(s.Value, ",")
	}
	for _, item := range items {
		name, amount, found := strings.Cut(strings.TrimSpace(item), "=")
		kind, own, _ := strings.Cut(name, ":")
		name = strings.TrimSuffix(strings.ToLower(kind)+":"+own, ":")
		if !found || resource == "" && !isTRES(name) {
			return expected("a list such as cpu=64,mem=1T,gres/gpu=4, with -1 to clear an item")
		}
		most, err := parseAmount(name, amount)
		if err == nil {
			err = use(limit{name, most})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isTRES(name string) bool {
	kind, _, _ := strings.Cut(name, "/")
	return strings.Contains(" cpu mem node gres billing energy license bb fs ic vmem pages ", " "+kind+" ")
}

func parseAmount(resource, text string) (*uint64, error) {
	if clears(text) {
		return nil, nil
	}
	if resource == "wall" {
		d, err := notation.ParseTimeLimit(text)
		return new(uint64((d + time.Minute - 1) / time.Minute)), err
	}
	if resource == "mem" {
		mib, err := notation.ParseMemory(text)
		return &mib, err
	}
	digits, shift := strings.TrimRight(text, "kKmMgG"), 0
	if len(digits) < len(text) {
		shift = 10 * (1 + strings.Index("kmg", strings.ToLower(text[len(text)-1:])))
	}
	n, err := strconv.ParseUint(digits, 10, 49-shift)
	if err != nil || len(text)-len(digits) > 1 {
		return nil, expected("a whole number, or -1 to clear the limit")
	}
	return new(n << shift), nil
}

// setIn changes the bound that a key names.
func (l limit) setIn(b *core.Bounds, key string) error {
	switch count := map[string]**uint32{"jobs": &b.Jobs, "submitted": &b.Submitted, "accruing": &b.Accruing}[l.resource]; {
	case count != nil:
		if *count = nil; l.most != nil {
			*count = new(uint32(min(*l.most, math.MaxUint32)))
		}
	case l.resource == "wall":
		if b.Wall = 0; l.most != nil { // a limit of 0 admits no job, but means no limit in a specification
			b.Wall = core.Duration(max(time.Duration(*l.most)*time.Minute, time.Second))
		}
	case l.most != nil && !core.IsTRES(l.resource):
		return fmt.Errorf("a limit on %.80s is not supported: use cpu, mem, node, billing, gres/NAME[:TYPE] or license/NAME", l.resource)
	case strings.Contains(key, "Mins"):
		b.Minutes = b.Minutes.With(l.resource, l.most)
	case key == "MaxTRESPerNode":
		b.PerNode = b.PerNode.With(l.resource, l.most)
	default:
		b.SetResource(l.resource, l.most)
	}
	return nil
}
