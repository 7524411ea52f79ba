package slurmimport

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

// defaultQOS exists in every Slurm database.
const defaultQOS = "normal"

type qos struct {
	core.QOS
	preempts, preemptMode *setting
	relative              *setting // its flags, if they make its limits on resources percentages
	amounts               []limit
}

// readQOSFile reads a table of QOS, and reports the limits for which it has no column.
func (im *importer) readQOSFile(path string) ([]slurmconf.Record, error) {
	records, header, err := slurmconf.ReadQOS(path)
	absent := slices.DeleteFunc(strings.Fields("GrpJobsAccrue MaxJobsAccruePU MaxJobsAccruePA MinPrioThres LimitFactor"), func(column string) bool {
		return slices.ContainsFunc(header, func(title string) bool { return strings.EqualFold(title, column) })
	})
	if len(absent) > 0 && len(records) > 0 {
		im.note(Restriction, records[0][0], "any %s of this and the other QOS is lost, because the file has no such column: "+
			"export it with the format= in docs/migration.md", strings.Join(absent, ", "))
	}
	return records, err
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
	q := &qos{QOS: core.QOS{Name: name, OverridesAccounts: true}}
	q.Description = im.text(im.take(line, "description", "descr"))
	q.preempts, q.preemptMode = im.take(line, "preempt"), im.take(line, "preemptmode")
	q.amounts = im.readLimits(slurmattr.QOS, line)
	q.Limits = im.convertLimits(slurmattr.QOS, q.amounts)
	q.MinRunTime = im.graceTime(im.take(line, "preemptexempttime")) // unlike a command, a dump has seconds
	for _, key := range slurmattr.Keys {
		if key.Set != nil {
			im.setKey(q, key, im.take(line, strings.ToLower(key.Name)))
		}
	}
	flags := cmp.Or(im.take(line, "flags"), &setting{})
	for _, flag := range split(flags.Value) {
		switch name := strings.TrimPrefix(flag, "-"); {
		case slurmattr.SetFlag(&q.QOS, name, name == flag), strings.EqualFold(name, "PartQOS"): // Slurm derives that one
		case strings.EqualFold(flag, "Relative"):
			q.relative = flags
		case inList("enforceusagethreshold usagefactorsafe", strings.ToLower(name)):
			im.note(Restriction, flags, "the flag %s is not enforced: %s", flag, acctedit.Remedy(name))
		default:
			im.note(Unsupported, flags, "Rowel has no flag %s: %s", flag, acctedit.Remedy(name))
		}
	}
	im.rest(line, associationRules(), Restriction)
	im.qos[name] = q
}

func (im *importer) setKey(q *qos, key slurmattr.Key, s *setting) {
	if s == nil {
		return
	}
	value := s.Value
	if n, ok := scaled(value); ok && key.Kind == slurmattr.Bound {
		value = fmt.Sprint(n)
	}
	if err := key.Set(&q.QOS, value); errors.As(err, new(slurmattr.Rounded)) {
		im.note(Changed, s, "imported as %v", err)
	} else if err != nil {
		valid, _ := errors.AsType[slurmattr.Syntax](err)
		im.invalid(s, string(valid))
	}
}

// declareQOS makes sure that a QOS which a setting refers to exists. It returns the name, or "" if it is invalid.
func (im *importer) declareQOS(name string, at *setting) string {
	if !isName(name) {
		im.note(Restriction, at, "QOS %q is left out: %s", name, nameRule)
		return ""
	}
	if im.qos[name] == nil {
		im.qos[name] = &qos{QOS: core.QOS{Name: name, OverridesAccounts: true}}
		if at != nil {
			im.note(Restriction, at, `QOS %s is imported without limits: give the output of "sacctmgr -P show qos" `+
				"with --qos", name)
		}
	}
	return name
}

// readQOSList sets the QOS of an association. Names with a sign change the inherited list; others replace it.
func (im *importer) readQOSList(a *association, s *setting) {
	if a.parent != nil {
		a.allowedQOS = a.parent.allowedQOS
	}
	items := split(lower(s))
	if len(items) == 0 {
		if a.parent == nil {
			im.declareQOS(defaultQOS, a.at)
		}
		return
	}
	inherited := a.allowedQOS
	relative := !slices.ContainsFunc(items, func(item string) bool { return item[0] != '+' && item[0] != '-' })
	if a.qos, a.allowedQOS = nil, nil; relative {
		a.allowedQOS = slices.Clone(inherited)
	}
	for _, item := range items {
		name := im.declareQOS(strings.TrimLeft(item, "+-"), s)
		if name == "" {
			continue
		}
		a.qos = append(a.qos, item[:1]+name)
		if a.allowedQOS = slices.DeleteFunc(a.allowedQOS, func(q string) bool { return q == name }); item[0] != '-' {
			a.allowedQOS = append(a.allowedQOS, name)
		}
	}
	switch {
	case relative && a.parent != nil:
	case len(a.allowedQOS) > 0:
		a.qos = a.allowedQOS
	default: // an empty list would inherit
		if a.qos = nil; a.parent == nil {
			inherited = slices.Sorted(maps.Keys(im.qos))
		}
		for _, name := range inherited {
			a.qos = append(a.qos, "-"+name)
		}
	}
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
