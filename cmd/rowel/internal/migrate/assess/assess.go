// Package assess reads what the simulator needs from a running Slurm. It runs only commands that change nothing, and that
// an ordinary user may run.
package assess

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/history"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/usage"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	specfile "github.com/rowelhq/rowel/core/config"
)

// Reader fills an assessment whose period and time zone are set.
type Reader struct {
	*sitedir.Assessment
	Run      *move.Run // without a Rowel cluster
	Progress func(read float64)

	settings slurmlive.Settings
	hidden   map[string]bool // the values of PrivateData that apply to the caller
	user     string          // the caller; empty: unknown
	operator bool            // the caller is one of Slurm, or has more rights
}

// Read writes the jobs, compressed, and returns the files of the import.
func (r *Reader) Read(ctx context.Context, jobs io.Writer) (files []slurmimport.File, err error) {
	if r.settings, err = r.Run.Slurm.Settings(ctx); err != nil {
		return nil, err
	}
	if !r.settings.HasDatabase() {
		return nil, core.Errorf(core.Invalid, "this Slurm keeps no history of jobs, because AccountingStorageType is not slurmdbd: "+
			`"rowel import slurm" converts its configuration alone`)
	}
	r.Cluster, r.Release = r.settings["clustername"], r.settings["slurm_version"]
	r.readPrivateData(ctx)
	converted, err := config.Convert(ctx, r.Run)
	if err != nil {
		return nil, err
	}
	r.Settings, r.Scheduling = converted.Notes, converted.Scheduling
	r.readUsage(ctx, converted.Spec)
	r.readOutages(ctx)
	r.readReservations(ctx, converted)
	export, packed := &history.Export{Slurm: r.Run.Slurm, Since: r.Since, Until: r.Until, Progress: r.Progress}, gzip.NewWriter(jobs)
	if err := errors.Join(export.Write(ctx, packed), packed.Close()); err != nil {
		return nil, err
	}
	if export.Rows == 0 {
		return nil, core.Errorf(core.NotFound, "sacct shows no job since %s: give an earlier --since. %s",
			r.Since.Format(time.DateTime), strings.Join(r.Hidden, " "))
	}
	r.readScripts(ctx, export.Scripts)
	if r.hidden["users"] || r.hidden["accounts"] {
		addAssociations(converted, export.Associations)
	}
	return converted.Files, nil
}

// hiddenEffects says what each value of PrivateData means for an assessment.
var hiddenEffects = map[string]string{
	"jobs":         "other users' jobs, so the replay has only yours on an empty cluster",
	"users":        "other users' associations, so those of the jobs have one share and no limits",
	"accounts":     "other accounts, so those of the jobs have one share and no limits",
	"usage":        "other users' usage, so their fair share and budgets count from the start of the period",
	"events":       "the outages of nodes, so all nodes are always in service",
	"reservations": "reservations, so their nodes are open to all jobs",
	"nodes":        "the present state of nodes, so they are those of slurm.conf",
	"partitions":   "the present state of partitions, so they are those of slurm.conf",
}

// readPrivateData notes what slurmctld and slurmdbd hide from the caller. They hide nothing from operators.
func (r *Reader) readPrivateData(ctx context.Context) {
	r.hidden = map[string]bool{}
	me, err := client.PatientAccounts().UserByID(uint32(os.Getuid()))
	if err == nil {
		level, _ := r.Run.Slurm.Output(ctx, "sacctmgr", "-nP", "show", "user", me.Name, "format=AdminLevel") // unknown: none
		slurmUser, _, _ := strings.Cut(r.settings["slurmuser"], "(")
		level = strings.TrimSpace(level)
		r.user, r.operator = me.Name, me.UID == 0 || me.Name == slurmUser || (level != "" && level != "None")
		if r.operator {
			return
		}
	}
	out, _ := r.Run.Slurm.Output(ctx, "sacctmgr", "show", "config") // the next commands report a failure
	for line := range strings.Lines(out + "\nPrivateData = " + r.settings["privatedata"]) {
		for kind := range hiddenEffects {
			r.hidden[kind] = r.hidden[kind] || slurmlive.ParseSettings(line).Hides(kind)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(r.hidden)) {
		if r.hidden[kind] {
			r.Hidden = append(r.Hidden, fmt.Sprintf("PrivateData=%s hides %s; run the assessment as an operator of Slurm.", kind, hiddenEffects[kind]))
		}
	}
}

// failed notes an optional part that could not be read, unless PrivateData has explained that.
func (r *Reader) failed(kind string, err error) bool {
	if err != nil && !r.hidden[kind] {
		r.Hidden = append(r.Hidden, fmt.Sprintf("A failed command hides %s: %v", hiddenEffects[kind], err))
	}
	return err != nil
}

func (r *Reader) readUsage(ctx context.Context, spec *core.ClusterSpec) {
	counted, err := usage.ReadSlurm(ctx, r.Run, r.settings, spec)
	if r.failed("usage", err) {
		return
	}
	r.UsageAt, r.Budgets = time.Now().Truncate(time.Second), map[string]string{}
	for _, payer := range slices.SortedFunc(maps.Keys(counted.Bills), cluster.Payer.Compare) {
		if seconds := counted.Bills[payer]; seconds > 0 {
			r.Bills = append(r.Bills, sitedir.Bill{Account: payer.Account, User: payer.User, Seconds: seconds})
		}
	}
	for holder, resources := range counted.Spent {
		var spent core.Budget
		for resource, seconds := range resources {
			spent = spent.With(resource, int64(seconds))
		}
		r.Budgets[holder] = string(spent)
	}
}

// addAssociations lets the users of the jobs submit although their associations are hidden.
func addAssociations(converted *slurmimport.Result, used map[history.Association]bool) {
	spec, anyQOS := converted.Spec, []string{}
	for _, q := range spec.QOS {
		anyQOS = append(anyQOS, q.Name)
	}
	for _, a := range slices.SortedFunc(maps.Keys(used), func(a, b history.Association) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Account, b.Account))
	}) {
		if a.User == "" || a.Account == "" {
			continue
		}
		if !slices.ContainsFunc(spec.Accounts, func(known core.Account) bool { return known.Name == a.Account }) {
			spec.Accounts = append(spec.Accounts, core.Account{Name: a.Account, Parent: "root"})
		}
		at := slices.IndexFunc(spec.Users, func(u core.User) bool { return u.Name == a.User })
		if at < 0 {
			at, spec.Users = len(spec.Users), append(spec.Users, core.User{Name: a.User})
		}
		if u := &spec.Users[at]; !slices.ContainsFunc(u.Accounts, func(m core.Membership) bool { return m.Account == a.Account }) {
			u.Accounts = append(u.Accounts, core.Membership{Account: a.Account, QOS: &anyQOS})
		}
	}
	spec.Normalize()
	for i, file := range converted.Files {
		if file.Name == slurmimport.SpecFile {
			converted.Files[i].Contents = specfile.FormatSpec(spec)
		}
	}
}
