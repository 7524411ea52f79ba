package acctedit

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// qosName returns the stored name of an existing QOS.
func (e *Editor) qosName(name string) (string, error) {
	if strings.EqualFold(name, NormalQOS) {
		e.addNormal()
	}
	if q := e.qos.find(name); q != nil {
		return q.Name, nil
	}
	return "", fmt.Errorf(`QOS %.80q does not exist: add it with "sacctmgr add qos"`, name)
}

// addNormal gives a cluster without any QOS the one that Slurm begins with.
func (e *Editor) addNormal() {
	if len(e.qos.byName) == 0 {
		e.qos.byName[NormalQOS], e.spec.FallbackQOS = &core.QOS{Name: NormalQOS, OverridesAccounts: true}, NormalQOS
	}
}

// AddQOS adds a QOS unless it exists. As in Slurm, no association may use it yet.
func (e *Editor) AddQOS(name string) (added bool, err error) {
	if e.qos.find(name) != nil {
		return false, nil
	}
	if name, err = newName("QOS", name); err != nil {
		return false, err
	}
	e.addNormal()
	if _, err := e.account(Root); err != nil {
		return false, err
	}
	for _, a := range e.accounts.byName {
		if a.Parent == "" && e.inherits(a.QOS) { // it has every QOS
			if len(a.QOS) == 0 {
				a.QOS = e.qos.names()
			} else {
				a.QOS = with(a.QOS, "-"+name)
			}
		}
	}
	e.qos.byName[name] = &core.QOS{Name: name, OverridesAccounts: true}
	return true, nil
}

// inherits reports whether a QOS list only changes the parent's.
func (e *Editor) inherits(list []string) bool { return len(list) == 0 || e.qos.byName[list[0]] == nil }

// changedQOSList returns an association's list after a setting. Without items, it inherits again.
func (e *Editor) changedQOSList(own, items []string) ([]string, error) {
	list, signed, err := e.changedList(own, items)
	switch {
	case err != nil || len(signed) == 0:
	case e.inherits(own):
		for _, item := range signed {
			own = with(without(own, "+"+item[1:], "-"+item[1:]), item)
		}
		list = slices.Sorted(slices.Values(own))
	case len(list) == 0: // which would mean all of the parent's
		for _, name := range e.qos.names() {
			list = append(list, "-"+name)
		}
	}
	return list, err
}

// changedList replaces a list of QOS, or adds and removes the items that have a sign, which it also returns.
func (e *Editor) changedList(own, items []string) (list, signed []string, _ error) {
	for _, item := range items {
		sign, name := cutSign(item)
		name, err := e.qosName(name)
		switch {
		case err != nil:
			return nil, nil, err
		case sign == "+":
			own, signed = with(own, name), append(signed, sign+name)
		case sign == "-":
			own, signed = without(own, name), append(signed, sign+name)
		default:
			list = with(list, name)
		}
	}
	if len(signed) > 0 && len(list) > 0 {
		return nil, nil, expected("+ or - before all names, or before none")
	} else if len(signed) > 0 || slices.Equal(slices.Sorted(slices.Values(list)), slices.Sorted(slices.Values(own))) {
		list = own
	}
	return list, signed, nil
}

// SetQOS changes a QOS.
func (e *Editor) SetQOS(name string, s Setting) error {
	name, err := e.qosName(name)
	if err != nil {
		return err
	}
	q := e.qos.byName[name]
	return s.apply(func() (err error) {
		switch s.Key {
		case "Descr":
			q.Description = s.text(q.Description, q.Name)
		case "Preempt":
			q.Preempts, _, err = e.changedList(q.Preempts, s.items())
		case "RawUsage", "GrpTRESRaw":
			return e.setUsage(core.ResetUsage{QOS: name}, s)
		case "Flags":
			return setFlags(q, s.items())
		default:
			at := slices.IndexFunc(slurmattr.Keys[:], func(k slurmattr.Key) bool { return k.Name == s.Key && k.Set != nil })
			if at < 0 {
				return e.setLimit(slurmattr.QOS, "", &q.Limits, s)
			}
			err = slurmattr.Keys[at].Set(q, s.Value)
		}
		if errors.As(err, new(slurmattr.Rounded)) {
			e.notef("%s=%s is stored as %v", s.Key, s.Value, err)
			return nil
		}
		return err
	})
}

// DeleteQOS removes a QOS, also from all lists. It refuses one that is a default. The name is exact.
func (e *Editor) DeleteQOS(name string) (err error) {
	e.needsAll = true
	inUse := func(is bool, as string, of any) {
		if is && err == nil {
			err = fmt.Errorf("cannot delete QOS %s: it is the %s of %v; change that first", name, as, of)
		}
	}
	inUse(e.spec.FallbackQOS == name, "fallback_qos", "the specification")
	remove := func(list *[]string) {
		if list != nil {
			changed, _ := e.changedQOSList(*list, []string{"-" + name}) // it exists
			if slices.ContainsFunc(*list, func(item string) bool { return item == name || item[1:] == name }) {
				*list = without(changed, "-"+name)
			}
		}
	}
	for _, a := range e.accounts.byName {
		inUse(a.DefaultQOS == name, "default QOS", Association{Account: a.Name})
		remove(&a.QOS)
	}
	for _, u := range e.users.byName {
		for i := range u.Accounts {
			m := &u.Accounts[i]
			inUse(m.DefaultQOS == name, "default QOS", Association{Account: m.Account, User: u.Name})
			if remove(m.QOS); len(m.QOSList()) == 0 {
				m.QOS = nil
			}
		}
	}
	for _, p := range e.spec.Partitions {
		inUse(p.QOS == name, "QOS", "partition "+p.Name)
	}
	for _, q := range e.qos.byName {
		q.Preempts = without(q.Preempts, name)
	}
	delete(e.qos.byName, name)
	return cmp.Or(err, e.forget("QOS", map[string]bool{name: true}, func(a *core.Access) *[]string { return &a.QOS }))
}
