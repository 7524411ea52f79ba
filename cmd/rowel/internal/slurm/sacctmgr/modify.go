package sacctmgr

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// modify changes the selected rows of an entity.
func (s *session) modify(entity string, filter client.SpecFilter, st statement, change func(*transaction, row) error) error {
	if len(st.set) == 0 {
		return s.usagef(`nothing to set: write "set KEY=VALUE"`)
	}
	return s.commit(filter, nothingModified, func(t *transaction) error {
		if entity == "qos" && len(t.spec.QOS) == 0 { // the editor creates it on first use
			t.spec.QOS = []core.QOS{{Name: acctedit.NormalQOS}}
		}
		rows, err := t.selected(entity, st.where)
		for i := 0; i < len(rows) && err == nil; i++ {
			err = change(t, rows[i])
		}
		return err
	})
}

func (s *session) modifyAccounts(st statement) error {
	return s.modify("accounts", withoutUsers, st, func(t *transaction, r row) error {
		t.reportAssociation("Modified account associations...", r.association.key())
		return Apply(r.name, t.SetAccount, st.set)
	})
}

func (s *session) modifyCluster(st statement) error {
	return s.modify("clusters", withoutUsers, st, func(t *transaction, r row) error {
		t.reportAssociation("Modified cluster defaults for associations...", r.association.key())
		return Apply(acctedit.Root, t.SetAccount, st.set)
	})
}

func (s *session) modifyQOS(st statement) error {
	return s.modify("qos", withoutUsers, st, func(t *transaction, r row) error {
		t.report("Modified qos...", r.name)
		return Apply(r.name, t.SetQOS, st.set)
	})
}

// userFilter leaves out the users that conditions exclude by name.
func userFilter(where settings) client.SpecFilter {
	names := where.values("Name", "User")
	return client.SpecFilter{OnlyUsers: len(names) > 0, Users: names}
}

func (s *session) modifyUsers(st statement) error {
	ofUser, ofAssociation := st.set.split()
	var last *user
	return s.modify("users", userFilter(st.where), st, func(t *transaction, r row) error {
		if r.association != nil && len(ofAssociation) > 0 {
			t.reportAssociation("Modified user associations...", r.association.key())
			if err := Apply(r.association.key(), t.SetMember, ofAssociation); err != nil {
				return err
			}
		}
		if r.user == last || len(ofUser) == 0 {
			return nil
		}
		last = r.user
		t.report("Modified users...", r.name)
		return Apply(r.name, t.SetUser, ofUser)
	})
}

func jobKeys() keys {
	return keys{{Name: "Name", Aliases: []string{"JobID", "Job"}}, {Name: "Cluster", Aliases: []string{"Clusters"}}, {Name: "AdminComment"}}
}

// modifyJobs sets the admin comment of jobs, also of finished ones.
func (s *session) modifyJobs(st statement) error {
	ids, clusters := st.where.take("Name"), st.where.take("Cluster")
	if len(ids) == 0 || len(st.where) > 0 || len(st.set) != 1 || st.set[0].Key != "AdminComment" || st.set[0].Sign != "" {
		return s.usagef(`write "modify job where JobID=ID set AdminComment=TEXT"`)
	}
	refs, err := jobflag.ParseRefs(ids)
	if err != nil {
		return err
	}
	summary := " Modified jobs...\n  " + strings.Join(ids, "\n  ") + "\n"
	return remote.Do(s.Context, func(to *client.Client) error {
		settings, err := to.SlurmSettings(s.ctx())
		if err = cmp.Or(err, checkCluster(&core.ClusterSpec{Slurm: settings}, clusters...)); err != nil {
			return err
		}
		if !s.confirm(summary) {
			return discarded
		}
		done, err := to.Update(s.ctx(), core.JobSelection{Refs: refs}, core.JobChanges{AdminComment: &st.set[0].Value})
		if err = errors.Join(append(done.Errors, err)...); core.KindOf(err) == core.NotFound {
			return fmt.Errorf("%w; a finished job can be changed only within jobs.retention", err)
		} else if err != nil {
			return err
		}
		return s.announce(summary)
	})
}
