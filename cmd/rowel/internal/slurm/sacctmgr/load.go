package sacctmgr

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxLoadErrors bounds the problems that one load reports.
const maxLoadErrors = 20

// dumpLine is one record of a dump.
type dumpLine struct {
	*slurmconf.Setting // the title and the name
	settings           settings
}

func fileKeys() keys {
	return keys{{Name: "Name"}, {Name: "File"}, {Name: "Cluster"}}
}

// takeOne removes the settings with some keys and returns the last value, whose commas are text.
func (list *settings) takeOne(keys ...string) (value string) {
	for _, s := range *list {
		if slices.Contains(keys, s.Key) {
			value = s.Value
		}
	}
	list.take(keys...)
	return value
}

// load adds the records of a dump and changes the settings that it names. With "clean" it deletes all other associations.
func (s *session) load(args []string) error {
	rest := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.EqualFold(arg, "clean") })
	st, err := fileKeys().parse(rest)
	cluster := st.where.takeOne("Cluster")
	if err != nil || len(st.where) != 1 || len(st.set) > 0 {
		return s.usagef(`write "load file=FILE [Cluster=NAME] [clean]"`)
	}
	lines, err := readDump(st.where[0].Value)
	if err != nil {
		return command.AsInvalid(err)
	}
	var users []string
	for _, line := range lines {
		if line.Name() == "user" {
			users = append(users, line.Value)
		}
	}
	return s.commit(client.SpecFilter{Users: users}, nothingLoaded, func(t *transaction) error {
		l := loader{transaction: t, cluster: cluster, listed: map[acctedit.Association]bool{}}
		t.reportsBlocks = true
		if err := l.load(lines); err != nil || len(rest) == len(args) {
			return err
		}
		return l.clean()
	})
}

func readDump(path string) (lines []dumpLine, _ error) {
	records, err := slurmconf.ReadDump(path)
	if err != nil {
		return nil, err
	}
	known := settingKeys()
	for _, record := range records {
		line := dumpLine{Setting: record[0]}
		for _, written := range record[1:] {
			s, err := known.setting(written.Key, written.Value)
			if err != nil {
				return nil, written.Errorf("%w", err)
			}
			line.settings = append(line.settings, s)
		}
		lines = append(lines, line)
	}
	if !slices.ContainsFunc(lines, func(l dumpLine) bool { return l.Name() == "cluster" }) {
		return nil, slurmconf.Position{File: path, Line: 1}.Errorf(`missing line "Cluster - 'NAME'": use the format of "sacctmgr dump"`)
	}
	return lines, nil
}

type loader struct {
	*transaction
	cluster string // replaces the file's
	parent  string
	listed  map[acctedit.Association]bool
}

// load makes three passes, because a line may name a QOS, a default account or a coordinated one before its definition.
func (l *loader) load(lines []dumpLine) error {
	var problems []error
	for _, pass := range []func(dumpLine) error{l.declareQOS, l.define, l.setUser} {
		for i := 0; i < len(lines) && len(problems) < maxLoadErrors; i++ {
			if err := pass(lines[i]); err != nil {
				problems = append(problems, lines[i].Errorf("%w", err))
			}
		}
		if len(problems) > 0 {
			break
		}
	}
	return errors.Join(problems...)
}

func (l *loader) declareQOS(line dumpLine) (err error) {
	if line.Name() == "qos" {
		_, err = l.AddQOS(line.Value)
	}
	return err
}

func (l *loader) define(line dumpLine) error {
	name, parent := line.Value, cmp.Or(l.parent, acctedit.Root)
	switch line.Name() {
	case "qos":
		return Apply(name, l.SetQOS, line.settings)
	case "cluster":
		return cmp.Or(checkCluster(l.spec, cmp.Or(l.cluster, name)), Apply(acctedit.Root, l.SetAccount, line.settings))
	case "parent":
		if l.parent = name; len(line.settings) > 0 {
			return errors.New("a Parent line takes no settings: move them to the Account line")
		}
		l.listed[l.Resolve(acctedit.Association{Account: name})] = true
		return nil
	case "account":
		_, err := l.AddAccount(name)
		l.listed[l.Resolve(acctedit.Association{Account: name})] = true
		below := settings{{Key: "ParentName", Value: parent, Text: "Parent"}}
		return cmp.Or(err, Apply(name, l.SetAccount, append(below, line.settings...)))
	}
	_, own := line.settings.split()
	a := acctedit.Association{Account: parent, User: name, Partition: own.takeOne("Partition")}
	if _, err := l.AddMember(a); err != nil {
		return err
	}
	l.listed[l.Resolve(a)] = true
	return Apply(a, l.SetMember, own)
}

func (l *loader) setUser(line dumpLine) error {
	if line.Name() != "user" {
		return nil
	}
	own, _ := line.settings.split()
	return Apply(line.Value, l.SetUser, own)
}

func (l *loader) clean() error {
	unlisted := map[string]bool{}
	for _, a := range l.spec.Accounts {
		unlisted[a.Name] = a.Name != acctedit.Root && !l.listed[acctedit.Association{Account: a.Name}]
	}
	return cmp.Or(l.deleteMembers(func(a acctedit.Association) bool { return !l.listed[a] }), l.deleteAccounts(unlisted))
}
