package verify

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/usage"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/ledger"
)

// Usage compares the users' fair-share usage and the budgets' spent time. What Rowel's own jobs have added is no difference,
// nor is growth where Slurm lists a job that has started.
func Usage(ctx context.Context, run *move.Run) ([]Difference, error) {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	slurm, err := usage.Read(ctx, run, spec)
	if err != nil || slurm == nil {
		return nil, err
	}
	growing, rules := map[string]bool{}, cluster.New(spec)
	columns := []string{"NodeList", "UserName", "Account", "QOS", "Partition"}
	err = slurmlive.Runner(run.Slurm.Run).Squeue(ctx, columns, []string{"--all", "--states=all"}, func(cells []string) error {
		names, err := run.UserNames(ctx, cells[1])
		if err != nil {
			return err
		}
		if job := (core.JobSpec{User: names.Of(cells[1]), Account: cells[2], QOS: cells[3], Partition: cells[4]}); cells[0] != "" {
			growing[core.HolderOf(job.Account, job.User, "")] = true
			for _, holder := range rules.HoldersOf(&job) {
				growing[holder.Name] = true
			}
		}
		return nil
	})
	return append(compareBills(slurm, slurm.RowelShares, growing), compareSpent(slurm, acctedit.Budgets(spec), slurm.RowelSpent, growing)...), err
}

func compareBills(slurm *usage.Slurm, shares []cluster.FairShare, growing map[string]bool) (all []Difference) {
	for _, share := range shares {
		seconds, known := slurm.Bills[share.Payer]
		cost, imported := float64(share.Cost)/1000, float64(share.Imported-share.Waived)/1000
		grown := growing[core.HolderOf(share.Account, share.User, "")] && share.Waived == 0 && float64(seconds) > imported
		if known && !grown && share.User != "" && slurm.Differs(seconds, imported, seconds, 1.5) && slurm.Differs(seconds, cost, seconds, 1.5) {
			subject := usage.Describe(core.HolderOf(share.Account, share.User, ""))
			all = append(all, Difference{subject, "RawUsage", fmt.Sprint(seconds), withImported(math.Round(cost), math.Round(imported))})
		}
	}
	return all
}

func compareSpent(slurm *usage.Slurm, budgets map[string]core.Budget, spent map[string]map[string]float64, growing map[string]bool) (all []Difference) {
	for _, holder := range slices.Sorted(maps.Keys(budgets)) {
		for resource := range budgets[holder].Amounts() {
			seconds, own := slurm.Spent[holder][resource], spent[holder]
			imported := own[ledger.ImportedPrefix+resource] - own[ledger.WaivedPrefix+resource]
			grown := growing[holder] && own[ledger.WaivedPrefix+resource] == 0 && float64(seconds) > imported
			if !grown && slurm.Differs(seconds, imported, seconds, 60) && slurm.Differs(seconds, own[resource], seconds, 60) {
				minutes := withImported(math.Floor(own[resource]/60), math.Floor(imported/60))
				all = append(all, Difference{usage.Describe(holder), "minutes spent of " + resource, fmt.Sprint(seconds / 60), minutes})
			}
		}
	}
	return all
}

func withImported(total, imported float64) string {
	if total == imported {
		return fmt.Sprintf("%.0f", total)
	}
	return fmt.Sprintf("%.0f, of which %.0f imported", total, imported)
}
