package sacctmgr

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
)

// statement is the words of add, modify or delete after the entity. A word without a value is a Name.
type statement struct {
	where, set settings
}

type settings []acctedit.Setting

// keys resolves the spellings of a setting to its name.
type keys []Field

// settingKeys returns the fields, and the keys that are only written.
func settingKeys() keys {
	return append(fields(false), Field{Name: "RawUsage"}, Field{Name: "NewName"}, Field{Name: "MaxTRESRunMins"}, Field{Name: "GrpTRESRaw"})
}

func (k keys) setting(key, value string) (acctedit.Setting, error) {
	s := acctedit.Setting{Value: value, Text: key + "=" + value}
	if strings.HasSuffix(key, "+") || strings.HasSuffix(key, "-") {
		key, s.Sign = key[:len(key)-1], key[len(key)-1:]
	}
	found := slurmcli.FindField(k, key)
	if found == nil {
		return s, fmt.Errorf("unknown option %.80q: docs/administration.md lists the settings", s.Text)
	}
	s.Key = found.Name
	return s, nil
}

func (k keys) parse(args []string) (st statement, _ error) {
	into := &st.where
	for _, arg := range args {
		key, value, assigned := strings.Cut(arg, "=")
		switch {
		case strings.EqualFold(arg, "where"):
			into = &st.where
			continue
		case strings.EqualFold(arg, "set"):
			into = &st.set
			continue
		case !assigned:
			key, value = "Name", arg
		}
		if last := len(value) - 1; last > 0 && value[0] == value[last] && strings.Contains(`'"`, value[:1]) {
			value = value[1:last]
		}
		s, err := k.setting(key, value)
		if err != nil {
			return st, err
		}
		*into = append(*into, s)
	}
	return st, nil
}

// values returns the comma-separated values of some keys.
func (list settings) values(keys ...string) (values []string) {
	for _, s := range list {
		if slices.Contains(keys, s.Key) {
			values = append(values, command.SplitList(unquote(s.Value))...)
		}
	}
	return values
}

// take is values, and removes those settings.
func (list *settings) take(keys ...string) []string {
	values := list.values(keys...)
	*list = slices.DeleteFunc(*list, func(s acctedit.Setting) bool { return slices.Contains(keys, s.Key) && s.Sign == "" })
	return values
}

// split separates the settings of a user from those of their associations.
func (list settings) split() (ofUser, ofAssociation settings) {
	for _, s := range list {
		if s.OfUser() {
			ofUser = append(ofUser, s)
		} else {
			ofAssociation = append(ofAssociation, s)
		}
	}
	return ofUser, ofAssociation
}

// Apply applies settings to one record. The parent goes first, because the default organization depends on it.
func Apply[T any](record T, set func(T, acctedit.Setting) error, list []acctedit.Setting) error {
	for _, first := range []bool{true, false} {
		for _, s := range list {
			if (s.Key == "ParentName") != first {
				continue
			}
			if err := set(record, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// selected returns the rows of an entity that meet conditions: for an account its own association, for a user all.
func (t *transaction) selected(entity string, where settings) ([]row, error) {
	r, err := parseRequest([]string{entity}, true)
	all := fields(false)
	for _, s := range where {
		field := slurmcli.FindField(all, s.Key)
		if field == nil || s.Sign != "" {
			return nil, fmt.Errorf(`invalid condition %.80q: write "set" before a new value`, s.Text)
		}
		r.require(field, s.Value)
	}
	for _, key := range r.userKeys() {
		values := r.conditions[key].values
		for i := range values {
			values[i] = t.UserName(values[i])
		}
	}
	rows := r.rows(newDatabase(t.spec, nil, true))
	return slices.DeleteFunc(rows, func(r row) bool { return entity == "accounts" && r.user != nil }), err
}

func (a *association) key() acctedit.Association {
	key := acctedit.Association{Account: a.account.Name, Partition: a.partition}
	if a.user != nil {
		key.User = a.user.name
	}
	return key
}
