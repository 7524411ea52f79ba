package slurmimport

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

const (
	preemptByPartition = "preempt/partition_prio"
	preemptByQOS       = "preempt/qos"
)

func (im *importer) convertPriority() {
	rules := &im.spec.Priority
	kind := im.take(im.global, "prioritytype")
	if kind != nil && !inList("priority/basic priority/multifactor", lower(kind)) {
		im.note(Changed, kind, "imported as priority/multifactor")
	}
	for key, weight := range map[string]*uint32{
		"priorityweightage": &rules.Age, "priorityweightfairshare": &rules.FairShare, "priorityweightqos": &rules.QOS,
		"priorityweightjobsize": &rules.JobSize, "priorityweightpartition": &rules.Partition,
	} {
		if s := im.take(im.global, key); lower(kind) != "priority/basic" {
			*weight = im.number(s)
		} else if im.number(s) > 0 {
			im.note(Unneeded, s, "has no effect with PriorityType=priority/basic")
		}
	}
	if rules.FairShare > 0 && im.sharedUsage != nil {
		im.note(Changed, im.sharedUsage, "for this and all other users, fair share adds up the usage of an account in all partitions")
	}
	im.convertPriorityFlags(im.take(im.global, "priorityflags"))
	rules.FavorSmall = im.yes(im.take(im.global, "priorityfavorsmall"))
	for key, period := range map[string]*core.Duration{
		"prioritymaxage": &rules.MaxAge, "prioritydecayhalflife": &rules.HalfLife,
	} {
		s := im.take(im.global, key)
		if *period = im.minutes(s); s != nil && *period == 0 {
			*period = core.Duration(core.MaxTimeLimit)
			im.note(Changed, s, "imported as ten years, the longest; as a half-life, that means no decay")
		}
	}
}

func (im *importer) convertPriorityFlags(s *setting) {
	rules := &im.spec.Priority
	for _, flag := range split(lower(s)) {
		switch flag {
		case "max_tres":
			rules.BillingMode = cmp.Or(rules.BillingMode, core.BillingMax)
		case "max_tres_gres":
			rules.BillingMode = core.BillingMaxPlusGres
		case "0", "none", "fair_tree":
		default:
			im.note(Unsupported, s, "%s is left out: of these flags, Rowel has FAIR_TREE, MAX_TRES and MAX_TRES_GRES", strings.ToUpper(flag))
		}
	}
}

func (im *importer) billing(s *setting) core.Billing {
	b, others, valid := slurmconf.ParseBilling(split(cmp.Or(s, &setting{}).Value))
	if !valid {
		im.invalid(s, "a list such as CPU=1.0,Mem=0.25G,GRES/gpu=2.0")
	}
	for _, item := range others {
		im.note(Unsupported, s, "%s is left out: Rowel bills CPUs, memory and generic resources", item)
	}
	if b == (core.Billing{}) {
		im.note(Changed, s, "no weight is left, so a CPU counts 1")
	}
	return b
}

// preemptWithin is the PreemptMode in which jobs preempt those of lower priority in their own QOS.
const preemptWithin = "within"

// preemptMode returns what happens to a preempted job, or "" if it cannot be preempted.
func (im *importer) preemptMode(s *setting) (mode string) {
	for _, item := range split(lower(s)) {
		switch item {
		case core.PreemptCancel, core.PreemptRequeue, core.PreemptSuspend:
			mode = item
		case "on":
			mode = core.PreemptSuspend
		case "off", "cluster":
		case preemptWithin:
			im.note(Unsupported, s, "jobs of one QOS do not preempt each other; give the urgent ones a QOS that preempts this one")
		default:
			im.note(Unsupported, s, "Rowel has no %s; its modes are cancel, requeue and suspend", strings.ToUpper(item))
		}
	}
	return mode
}

// convertPreemption converts preemption by QOS, and adds the QOS to the specification.
func (im *importer) convertPreemption(all []*partition, kind, mode *setting) {
	byQOS, victims := lower(kind) == preemptByQOS, map[string]bool{}
	switch {
	case kind != nil && !inList("preempt/none "+preemptByPartition+" "+preemptByQOS, lower(kind)):
		im.note(Unsupported, kind, "Rowel preempts by partition tier or by QOS")
	case byQOS:
		im.spec.Jobs.YieldToTiers = new(false)
	case !byQOS && lower(kind) != preemptByPartition && mode != nil && lower(mode) != "off":
		im.note(Unsupported, mode, "Rowel has no time slicing, and PreemptType enables no preemption")
	}
	for _, q := range im.qos {
		if !byQOS && q.preempts != nil {
			q.Preempts = nil
			im.note(Unneeded, q.preempts, "has no effect without PreemptType=%s", preemptByQOS)
		}
		for _, victim := range q.Preempts {
			victims[victim] = true
		}
	}
	if byQOS && len(victims) == 0 {
		if slices.Contains(split(lower(mode)), preemptWithin) {
			im.preemptMode(mode) // reports the loss
		}
		im.note(Changed, kind, "no job is preempted: no imported QOS has a Preempt list")
	}
	if len(im.qos) > 0 {
		im.declareQOS(defaultQOS, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(im.qos)) {
		q := im.qos[name]
		switch own := q.preemptMode != nil && !inList("cluster off", lower(q.preemptMode)); {
		case victims[name] && own:
			q.Preempt = im.preemptMode(q.preemptMode)
		case victims[name]:
			q.Preempt = im.preemptMode(mode)
		case own && byQOS && slices.Contains(split(lower(q.preemptMode)), preemptWithin):
			im.preemptMode(q.preemptMode) // reports the loss
		case own:
			im.note(Unneeded, q.preemptMode, "has no effect: no QOS preempts this one")
		}
		im.spec.QOS = append(im.spec.QOS, q.QOS)
	}
	// Equal tiers and factors order nothing.
	if !slices.ContainsFunc(all, func(p *partition) bool { return p.Tier != 1 || p.Priority != 1 }) {
		for _, p := range all {
			p.Tier, p.Priority = 0, 0
		}
	}
}
