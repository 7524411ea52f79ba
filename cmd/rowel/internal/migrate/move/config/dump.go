package config

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
)

// readDump returns the associations in the format of "sacctmgr dump". That command requires an administrator of Slurm. For
// another user, an assessment makes the text from the lists that everybody can read.
func readDump(ctx context.Context, run *move.Run, cluster string, in *slurmimport.Input) (string, error) {
	_, failed := run.Slurm.Output(ctx, "sacctmgr", "--quiet", "dump", cluster, "file="+in.Dump)
	text, err := os.ReadFile(in.Dump)
	switch {
	case failed == nil && err == nil:
		return separateTexts(ctx, run.Slurm, string(text), in.Live.Texts)
	case run.Assesses:
		return listedDump(ctx, run.Slurm, cluster)
	case failed != nil:
		return "", failed
	}
	return "", fmt.Errorf("sacctmgr dump wrote no file; it requires an administrator of Slurm: %w", err)
}

// associationKeys are the columns of an association, each of which has the same name in a dump.
var associationKeys = strings.Fields(`Partition Fairshare QOS DefaultQOS Priority GrpJobs GrpJobsAccrue GrpSubmitJobs GrpTRES GrpTRESMins
	GrpTRESRunMins GrpWall MaxJobs MaxJobsAccrue MaxSubmitJobs MaxTRESMinsPerJob MaxTRESPerJob MaxTRESPerNode MaxWallDurationPerJob`)

// association is a row of "sacctmgr show association".
type association struct {
	account, parent, user, partition string
	settings                         string // as in a dump
}

func listedDump(ctx context.Context, slurm *slurmlive.Slurm, cluster string) (string, error) {
	own, err := listAssociations(ctx, slurm, cluster, "WOPLimits", "WithRawQOSLevel")
	if err != nil {
		return "", err
	}
	inherited, err := listAssociations(ctx, slurm, cluster)
	if err != nil {
		return "", err
	}
	users, err := slurm.Output(ctx, "sacctmgr", "-nP", "show", "user", "WithCoord", "format=User,DefaultAccount,AdminLevel,Coordinators")
	if err != nil {
		return "", err
	}
	return formatDump(cluster, inheritFromHidden(own, inherited), parseUsers(users)), nil
}

func listAssociations(ctx context.Context, slurm *slurmlive.Slurm, cluster string, options ...string) ([]association, error) {
	format := "format=Account,ParentName,User," + strings.Join(associationKeys, ",")
	rows, err := slurm.Output(ctx, "sacctmgr", slices.Concat([]string{"-nP", "show", "association", "cluster=" + cluster, format}, options)...)
	if err != nil {
		return nil, err
	}
	return parseAssociations(rows)
}

// inheritFromHidden gives each association whose parent PrivateData hides the settings that it inherits.
func inheritFromHidden(own, inherited []association) []association {
	visible, settings := map[string]bool{"": true}, map[association]string{}
	for _, a := range inherited {
		visible[a.account] = visible[a.account] || a.user == ""
		settings[a.withoutSettings()] = a.settings
	}
	for i, a := range own {
		parent := a.parent
		if a.user != "" {
			parent = a.account
		}
		if !visible[parent] {
			own[i].settings = cmp.Or(settings[a.withoutSettings()], a.settings)
		}
	}
	return own
}

func (a association) withoutSettings() association {
	a.settings = ""
	return a
}

func dumpSettings(keys, cells []string) string {
	var b strings.Builder
	for i, key := range keys {
		if cells[i] != "" && cells[i] != "None" {
			fmt.Fprintf(&b, ":%s='%s'", key, cells[i])
		}
	}
	return b.String()
}

func parseAssociations(rows string) (all []association, _ error) {
	for line := range strings.Lines(rows) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		if len(cells) != 3+len(associationKeys) {
			return nil, fmt.Errorf("unexpected line from sacctmgr show association: %.80q", line)
		}
		all = append(all, association{
			account: cells[0], parent: cells[1], user: cells[2], partition: cells[3], settings: dumpSettings(associationKeys, cells[3:]),
		})
	}
	return all, nil
}

// parseUsers returns the settings of each user, as in a dump.
func parseUsers(rows string) map[string]string {
	keys, users := []string{"DefaultAccount", "AdminLevel", "Coordinator"}, map[string]string{}
	for line := range strings.Lines(rows) {
		if cells := strings.Split(strings.TrimSpace(line), "|"); len(cells) == 1+len(keys) {
			users[cells[0]] = dumpSettings(keys, cells[1:])
		}
	}
	return users
}

// formatDump writes parents before their children. An account whose own row is hidden is placed below the root.
func formatDump(cluster string, all []association, users map[string]string) string {
	const root = "root"
	accounts, below := map[string]association{root: {account: root}}, map[string][]association{}
	for _, a := range all {
		if a.user == "" {
			accounts[a.account] = a
		} else {
			below[a.account] = append(below[a.account], a)
		}
	}
	for _, a := range all {
		for _, name := range []string{a.account, a.parent} {
			if _, known := accounts[name]; !known && name != "" {
				accounts[name] = association{account: name}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		if parent := cmp.Or(accounts[name].parent, root); name != root {
			below[parent] = append(below[parent], accounts[name])
		}
	}
	if !slices.ContainsFunc(below[root], func(a association) bool { return a.user == root }) {
		below[root] = append(below[root], association{account: root, user: root})
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster - '%s'%s\n", cluster, accounts[root].settings)
	for parents := []string{root}; len(parents) > 0; parents = parents[1:] {
		fmt.Fprintf(&b, "Parent - '%s'\n", parents[0])
		for _, a := range below[parents[0]] {
			if a.user != "" {
				fmt.Fprintf(&b, "User - '%s'%s%s\n", a.user, users[a.user], a.settings)
				continue
			}
			fmt.Fprintf(&b, "Account - '%s':Description='':Organization=''%s\n", a.account, a.settings)
			parents = append(parents, a.account)
		}
	}
	return b.String()
}
