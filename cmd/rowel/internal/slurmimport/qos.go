package slurmimport

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// defaultQOS exists in every Slurm database.
const defaultQOS = "normal"

type qos struct {
	core.QOS
	perUser, perJob       limits
	preempts, preemptMode *setting
}

func (im *importer) readQOS(first *setting, line settings) {
	name := lower(first)
	if !isName(name) {
		im.leaveOut(first, line, "the QOS is left out: "+nameRule)
		return
	}
	if im.qos[name] != nil {
		im.leaveOut(first, line, "the QOS is already defined; this line is left out")
		return
	}
	if im.Dump == "" {
		im.note(Restriction, first, "any user can ask for this QOS, and it is not the default of any: %s", needsDump)
	}
	q := &qos{QOS: core.QOS{Name: name, Priority: im.number(im.take(line, "priority"))}, perUser: limits{}}
	q.perJob, q.preempts, q.preemptMode = im.jobLimits(line), im.take(line, "preempt"), im.take(line, "preemptmode")
	im.count(q.perUser, limitJobs, im.take(line, "maxjobsperuser", "maxjobspu", "maxjobs"))
	im.count(q.perUser, limitSubmitted,
		im.take(line, "maxsubmitjobsperuser", "maxsubmitjobspu", "maxsubmitpu", "maxsubmitjobs", "maxsubmit"))
	im.count(q.perUser, limitCPUs, im.take(line, "maxcpusperuser", "maxcpuspu"))
	im.count(q.perUser, limitNodes, im.take(line, "maxnodesperuser", "maxnodespu"))
	im.tres(q.perUser, im.take(line, "maxtresperuser", "maxtrespu"))
	q.Limits = core.Limits{
		Group: im.bounds(im.groupLimits(line)), PerUser: im.bounds(q.perUser), PerJob: im.bounds(q.perJob),
	}
	q.UsageFactor = im.usageFactor(im.take(line, "usagefactor"))
	q.MinRunTime = im.exemptTime(im.take(line, "preemptexempttime"))
	if s := im.take(line, "flags"); s != nil {
		for _, flag := range split(s.Value) {
			switch strings.ToLower(flag) {
			case "denyonlimit": // Rowel always refuses such jobs
			case "overpartqos":
				q.OverridesPartition = true
			case "requiresreservation", "relative":
				im.note(Restriction, s, "the flag %s is not enforced", flag)
			default:
				im.note(Unsupported, s, "Rowel has no flag %s", flag)
			}
		}
	}
	im.rest(line, associationRules(), Restriction)
	im.qos[name] = q
}

func (im *importer) usageFactor(s *setting) (percent uint32) {
	if s == nil {
		return 0
	}
	factor, err := strconv.ParseFloat(s.Value, 64)
	if err != nil || !(factor >= 0 && factor <= 1e6) {
		im.invalid(s, "a number such as 1.5")
		return 0
	}
	percent = uint32(max(math.Round(factor*100), 1))
	if math.Abs(float64(percent)-factor*100) > 1e-3 {
		im.note(Changed, s, "imported as %d percent", percent)
	}
	if percent == 100 {
		return 0
	}
	return percent
}

// declareQOS makes sure that a QOS which a setting refers to exists. It returns the name, or "" if it is invalid.
func (im *importer) declareQOS(name string, at *setting) string {
	if !isName(name) {
		im.note(Restriction, at, "QOS %q is left out: %s", name, nameRule)
		return ""
	}
	if im.qos[name] == nil {
		im.qos[name] = &qos{QOS: core.QOS{Name: name}}
		if at != nil {
			im.note(Restriction, at, `QOS %s is imported without limits: give the output of "sacctmgr -P show qos" `+
				"with --qos", name)
		}
	}
	return name
}

// qosList applies a list to the inherited one. Names with a sign add or remove; others replace it.
func (im *importer) qosList(s *setting, inherited []string) []string {
	if s == nil {
		return inherited
	}
	var list []string
	items := split(lower(s))
	if !slices.ContainsFunc(items, func(item string) bool { return item[0] != '+' && item[0] != '-' }) {
		list = slices.Clone(inherited)
	}
	for _, item := range items {
		if name := strings.TrimLeft(item, "+-"); item[0] == '-' {
			list = slices.DeleteFunc(list, func(q string) bool { return q == name })
		} else if im.declareQOS(name, s) != "" {
			list = append(list, name)
		}
	}
	if len(list) == 0 {
		im.note(Restriction, s, "not enforced: it leaves no QOS, so the parent's list applies")
		return inherited
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// chooseQOS returns an account's default QOS. Without a usable one, Slurm takes the only allowed QOS, or else normal.
func (im *importer) chooseQOS(s *setting, inherited string, allowed []string) string {
	chosen := cmp.Or(lower(s), inherited)
	if slices.Contains(allowed, chosen) {
		return chosen
	}
	if s != nil {
		im.note(Changed, s, "left out: it is not among the account's QOS")
	}
	if len(allowed) == 1 {
		return allowed[0]
	}
	// A default that the account may not use makes its jobs name a QOS.
	return im.declareQOS(defaultQOS, nil)
}

// linkQOS declares the QOS that others preempt.
func (im *importer) linkQOS() {
	for _, name := range slices.Sorted(maps.Keys(im.qos)) {
		q := im.qos[name]
		for _, victim := range split(lower(q.preempts)) {
			if victim == name {
				im.note(Unsupported, q.preempts, "a QOS cannot preempt itself")
			} else if im.declareQOS(victim, q.preempts) != "" {
				q.Preempts = append(q.Preempts, victim)
			}
		}
	}
}
