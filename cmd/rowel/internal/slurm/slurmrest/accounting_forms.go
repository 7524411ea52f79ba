package slurmrest

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// The forms of accounting records have sacctmgr's fields as keys. It refuses those that Rowel lacks, with a remedy.

func accountForm() form {
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "name"},
				mapping{path: "description", key: "Descr"},
				mapping{path: "organization", key: "Org"},
			),
			clearing(attributes(coordinators, mapping{path: "coordinators"})),
		),
		lacks: "flags", readOnly: "associations",
	}
}

func userForm() form {
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "name"},
				mapping{path: "default/account", key: "DefaultAccount"},
			),
			attributes(list, mapping{path: "administrator_level", key: "Admin"}),
		),
		lacks: "old_name flags wckeys default/wckey default/qos", readOnly: "associations coordinators",
	}
}

func associationForm() form {
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "account"},
				mapping{path: "user"},
				mapping{path: "partition"},
				mapping{path: "cluster"},
				mapping{path: "parent_account", key: "ParentName"},
			),
			attributes(boolean, mapping{path: "is_default"}),
			attributes(bound, mapping{path: "min/priority_threshold", key: "MinPrioThres"}),
			clearing(attributes(amounts, mapping{path: "max/tres/minutes/total", key: "MaxTRESRunMins"})),
			holderAttributes(slurmattr.Association),
		),
		lacks: "comment flags", inert: "priority", readOnly: "id lineage accounting", marker: "lineage",
	}
}

func qosForm() form {
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "name"},
				mapping{path: "description", key: "Descr"},
			),
			attributes(flagSet, mapping{path: "flags"}),
			attributes(decimal,
				mapping{path: "usage_threshold", key: "UsageThres"},
				mapping{path: "limits/factor", key: "LimitFactor"},
			),
			attributes(bound, mapping{path: "limits/min/priority_threshold", key: "MinPrioThres"}),
			holderAttributes(slurmattr.QOS),
		),
		readOnly: "id", marker: "id",
	}
}

// newAssociationForm is association_condition/association of a request that adds accounts or users.
func newAssociationForm() form {
	var limits []attribute
	for _, l := range slurmattr.Association.Listed() {
		limits = append(limits, limitAttribute(l, strings.ToLower(l.DumpKey())))
	}
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "parent", key: "ParentName"},
				mapping{path: "defaultqos", key: "DefaultQOS"},
			),
			attributes(list, mapping{path: "qoslevel", key: "QOS"}),
			attributes(bound,
				mapping{path: "fairshare", key: "Share"},
				mapping{path: "minpriothresh", key: "MinPrioThres"},
			),
			attributes(amounts, mapping{path: "maxtresrunmins", key: "MaxTRESRunMins"}), limits,
		),
		lacks: "comment",
	}
}

func limitAttribute(l slurmattr.Limit, path string) attribute {
	if l.Resource == "" {
		return attribute{parameter: parameter{path, amounts}, key: l.Name()}
	}
	return attribute{parameter: parameter{path, bound}, key: l.Name()}
}

func holderAttributes(h slurmattr.Holder) (all []attribute) {
	for _, key := range slurmattr.Keys {
		if key.Holder == h && key.Name == "Preempt" {
			all = append(all, clearing(tableAttribute(key.Kind, key.Member, key.Name))...)
		} else if key.Holder == h {
			all = append(all, tableAttribute(key.Kind, key.Member, key.Name)...)
		}
	}
	for _, l := range h.Listed() {
		a := limitAttribute(l, l.Member(h))
		a.clears = h == slurmattr.Association && l.Resource == ""
		all = append(all, a)
	}
	return all
}

func setting(path, key, value string) acctedit.Setting {
	return acctedit.Setting{Key: key, Value: value, Text: "invalid field " + path, KeepsCase: true}
}

// settings returns sacctmgr's setting for each changed attribute that has a key.
func (p *posted) settings() (list []acctedit.Setting) {
	p.eachChange(func(a attribute, value string) {
		switch {
		case strings.Contains(a.key, "TRES"):
			value = p.changedAmounts(a)
		case a.key == "PreemptExemptTime" && value != infinite:
			value = notation.Duration(time.Duration(p.changed.number(a.name)) * time.Second)
		case a.key == "PreemptMode" && (value == "DISABLED" || value == ""):
			value = "cluster"
		}
		if value != "" && value != "Not Set" || isListed(a.key, "Descr Org") ||
			isListed(a.key, "QOS DefaultQOS Preempt") && p.current.text(a.name) != "" {
			list = append(list, setting(a.name, a.key, value))
		}
	})
	return list
}

// changedAmounts returns only the amounts that differ, so that the others stay inherited. A list that replaces the
// current one also clears those that it lacks.
func (p *posted) changedAmounts(a attribute) string {
	items, removed := p.difference(a.name)
	for i := 0; (p.whole || a.clears) && i < len(removed); i++ {
		name, _, _ := strings.Cut(removed[i], "=")
		items = slices.Insert(items, 0, name+"=-1") // a new amount follows
	}
	return strings.Join(items, ",")
}

// qosSettings adds the flags, which replace the current ones unless they include ADD or REMOVE.
func (p *posted) qosSettings() []acctedit.Setting {
	added, removed := p.difference("flags")
	switch given := p.changed["flags"]; {
	case slices.Contains(given, "NOT_SET"):
		added, removed = nil, nil
	case slices.Contains(given, "ADD"):
		added, removed = except(added, "ADD"), nil
	case slices.Contains(given, "REMOVE"):
		added, removed = nil, except(given, "REMOVE")
	}
	list := p.settings()
	for i, flag := range slices.Concat(added, removed) {
		s := setting("flags", "Flags", slurmattr.FlagName(flag))
		s.Sign = map[bool]string{true: "+", false: "-"}[i < len(added)]
		list = append(list, s)
	}
	return list
}
