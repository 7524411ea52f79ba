package sacctmgr

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// The keys of each kind of line, in Slurm's order. A trailing apostrophe means that the value is quoted, and LIMITS
// stands for those of package slurmattr.
const (
	dumpedLimits  = ` DefaultQOS' Fairshare LIMITS QOS'`
	dumpedAccount = `Description' Organization'` + dumpedLimits
	dumpedUser    = `Partition' DefaultAccount' AdminLevel' Coordinator'` + dumpedLimits
	dumpedQOS     = `Description' Flags' GraceTime LIMITS Preempt' PreemptMode' PreemptExemptTime Priority UsageFactor`
)

// dump writes the accounts, users and QOS to a file that load reads.
func (s *session) dump(args []string) error {
	st, err := fileKeys().parse(args)
	path := st.where.takeOne("File")
	if err != nil || len(st.where) != 1 || len(st.set) > 0 {
		return s.usagef(`write "dump CLUSTER [file=FILE]"`)
	}
	return remote.Do(s.Context, func(from *client.Client) error {
		spec, _, err := from.Spec(s.ctx())
		if err != nil {
			return err
		}
		if err := checkCluster(spec, st.where[0].Value); err != nil {
			return err
		}
		for _, a := range spec.Accounts {
			limits := cmp.Or(slurmfmt.JoinTRES(a.Limits.PerUser.Resources().Items(), slurmfmt.Units{}), string(a.Limits.PerUser.Minutes))
			if limits != "" {
				command.Warn(s.App.ErrWriter, fmt.Sprintf("the dump lacks account %s's limits.per_user (%s), which Slurm has no key for", a.Name, limits))
			}
		}
		if path == "" {
			path = "./" + strings.ReplaceAll(spec.Slurm.Name(), "/", "_") + ".cfg"
			fmt.Fprintf(s.App.Writer, " No filename given, using %s.\n", path)
		}
		return os.WriteFile(path, formatDump(newDatabase(spec, nil, false)), 0o666) // not by renaming: it may be /dev/stdout
	})
}

func formatDump(d *database) []byte {
	b := bytes.NewBufferString("# Load this file with: sacctmgr load file=FILE\n")
	qos, cluster := d.lineWriter(b, "QOS", dumpedQOS), d.lineWriter(b, "Cluster", dumpedLimits)
	account, user := d.lineWriter(b, "Account", dumpedAccount), d.lineWriter(b, "User", dumpedUser)
	for _, r := range qosRows(d) {
		qos(r.name, r)
	}
	rows, children := associationRows(d), map[*association][]row{}
	for _, r := range rows {
		children[r.association.parent] = append(children[r.association.parent], r)
	}
	cluster(d.cluster, rows[0])
	for _, parent := range rows {
		if len(children[parent.association]) > 0 {
			fmt.Fprintf(b, "Parent - '%s'\n", parent.account.Name)
		}
		for _, r := range children[parent.association] {
			if r.user != nil {
				user(r.user.name, r)
			} else {
				account(r.account.Name, r)
			}
		}
	}
	return b.Bytes()
}

func (d *database) lineWriter(b *bytes.Buffer, title, keys string) func(name string, r row) {
	var columns []*Field
	denies := *d.spec.JobRulesOf(&core.Partition{}).DenyOnLimit
	var list []string
	all, holder := fields(false), slurmattr.Association
	if title == "QOS" {
		holder = slurmattr.QOS
	}
	for key := range strings.FieldsSeq(keys) {
		if key != "LIMITS" {
			list, columns = append(list, key), append(columns, slurmcli.FindField(all, strings.TrimSuffix(key, "'")))
			continue
		}
		for _, l := range holder.Listed() {
			list, columns = append(list, l.DumpKey()), append(columns, &Field{Value: func(r row) string { return l.Dumped(r.limits()) }})
		}
	}
	return func(name string, r row) {
		r.name = name
		fmt.Fprintf(b, "%s - %s", title, quote(name))
		for i, column := range columns {
			key, quoted := strings.CutSuffix(list[i], "'")
			value := dumpedValue(column.Name, column.Value(r))
			if key == "Flags" && denies && r.qos.DenyOnLimit != nil && !*r.qos.DenyOnLimit {
				value = strings.TrimPrefix(value+",-"+slurmattr.DenyOnLimit, ",")
			}
			if value != "" && quoted {
				fmt.Fprintf(b, ":%s=%s", key, quote(value))
			} else if value != "" {
				fmt.Fprintf(b, ":%s=%s", key, value)
			}
		}
		b.WriteByte('\n')
	}
}

// dumpedValue returns a field's value as a dump has it, or nothing for a default.
func dumpedValue(field, shown string) string {
	switch field + "=" + shown {
	case "Admin=None", "GraceTime=00:00:00", "PreemptMode=cluster", "Priority=0", "UsageFactor=1.000000":
		return ""
	case "Share=parent":
		return strconv.Itoa(slurmattr.ParentShares)
	}
	if field == "GraceTime" {
		d, _ := notation.ParseTimeLimit(shown) // the field has formatted it
		return strconv.Itoa(int(d / time.Second))
	}
	return shown
}

// quote encloses a text so that it cannot end early and become settings. The format has no escapes.
func quote(text string) string {
	if !strings.Contains(text, "'") {
		return "'" + text + "'"
	}
	return `"` + strings.ReplaceAll(text, `"`, "'") + `"`
}
