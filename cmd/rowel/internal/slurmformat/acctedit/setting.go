package acctedit

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// Setting is one KEY=VALUE, KEY+=VALUE or KEY-=VALUE.
type Setting struct {
	Key   string // the name of one of sacctmgr's fields, in full
	Sign  string // "+", "-" or empty
	Value string
	Text  string // as it was written

	KeepsCase bool // a description or organization is stored as it is, not in lower case
}

// text returns a description or organization. It keeps the stored one if the value only repeats that, or what is shown
// in its absence.
func (s Setting) text(stored, shown string) string {
	switch {
	case s.KeepsCase && (stored != "" || s.Value != shown):
		return s.Value
	case strings.EqualFold(s.Value, stored) || stored == "" && strings.EqualFold(s.Value, shown):
		return stored
	}
	return strings.ToLower(s.Value)
}

// apply runs a change, and names the setting in its error.
func (s Setting) apply(change func() error) error {
	err := errors.New("only lists take += and -=: write =")
	if s.Sign == "" || s.Key == "QOS" || s.Key == "Preempt" || s.Key == "Flags" {
		err = change()
	}
	if err != nil {
		return fmt.Errorf("%.300s: %w", s.Text, err)
	}
	return nil
}

func expected(what string) error { return slurmattr.Syntax(what) }

// items returns the items of a list, each with the setting's sign.
func (s Setting) items() (list []string) {
	for item := range strings.SplitSeq(s.Value, ",") {
		if item = strings.TrimSpace(item); item != "" && s.Value != "-1" {
			list = append(list, s.Sign+item)
		}
	}
	return list
}

func cutSign(item string) (sign, name string) {
	if item[0] == '+' || item[0] == '-' {
		return item[:1], item[1:]
	}
	return "", item
}

// unsupported accepts a setting that Rowel lacks only if it has the value that Rowel behaves by.
func (s Setting) unsupported(entity string) error {
	isZero := strings.Trim(s.Value, "0:.") == "" && slices.Contains([]string{"Priority", "UsageThres"}, s.Key)
	limits := func(item string) bool { return !slurmattr.Clears(item[strings.LastIndex(item, "=")+1:]) }
	if isZero || !slices.ContainsFunc(s.items(), limits) {
		return nil
	}
	return fmt.Errorf("%s is not supported for %s: %s", s.Key, entity, Remedy(s.Key))
}

// values points to what accounts and memberships have in common.
type values struct {
	shares       *uint32
	parentShares *bool
	limits       *core.Limits
	qos          *[]string
	defaultQOS   *string
}

func (e *Editor) setAssociation(a Association, v values, s Setting) (err error) {
	switch s.Key {
	case "Share":
		return e.setShares(v, s)
	case "RawUsage", "GrpTRESRaw":
		return e.setUsage(core.ResetUsage{Account: a.Account, User: a.User, Partition: a.Partition}, s)
	case "QOS":
		e.regraded = append(e.regraded, a)
		*v.qos, err = e.changedQOSList(*v.qos, s.items())
	case "DefaultQOS":
		if *v.defaultQOS = ""; len(s.items()) > 0 {
			e.regraded = append(e.regraded, a)
			*v.defaultQOS, err = e.qosName(s.Value)
		}
	default:
		account := a.Account
		if a.User != "" {
			account = ""
		}
		return e.setLimit(slurmattr.Association, account, v.limits, s)
	}
	return err
}

func (e *Editor) setShares(v values, s Setting) error {
	n, parent, err := slurmattr.ParseShares(s.Value)
	*v.parentShares = parent
	if s.Value == "0" {
		e.notef("Fairshare=0 is stored as 1, the smallest share")
	}
	if max(n, 1) != max(*v.shares, 1) {
		*v.shares = n
	}
	return err
}
