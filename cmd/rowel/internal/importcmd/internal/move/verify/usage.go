package verify

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move/usage"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/ledger"
)

// Usage compares the users' fair-share usage and the budgets' spent time. What Rowel's own jobs have added is no difference.
func Usage(ctx context.Context, run *move.Run) ([]Difference, error) {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	slurm, err := usage.Read(ctx, run.Slurm, spec)
	if err != nil || slurm == nil {
		return nil, err
	}
	shares, err := run.Rowel.Shares(ctx, false)
	if err != nil {
		return nil, err
	}
	spent, err := run.Rowel.SpentTime(ctx, false)
	if err != nil {
		return nil, err
	}
	return append(compareBills(slurm, shares), compareSpent(slurm, acctedit.Budgets(spec), spent)...), nil
}

func compareBills(slurm *usage.Slurm, shares []cluster.FairShare) (all []Difference) {
	for _, share := range shares {
		seconds, known := slurm.Bills[share.Payer]
		cost, imported := float64(share.Cost)/1000, float64(share.Imported-share.Waived)/1000
		if known && share.User != "" && slurm.Differs(seconds, imported, seconds, 1.5) && slurm.Differs(seconds, cost, seconds, 1.5) {
			subject := usage.Describe(core.HolderOf(share.Account, share.User, ""))
			all = append(all, Difference{subject, "RawUsage", fmt.Sprint(seconds), withImported(math.Round(cost), math.Round(imported))})
		}
	}
	return all
}

func compareSpent(slurm *usage.Slurm, budgets map[string]core.Budget, spent map[string]map[string]float64) (all []Difference) {
	for _, holder := range slices.Sorted(maps.Keys(budgets)) {
		for resource := range budgets[holder].Amounts() {
			seconds, own := slurm.Spent[holder][resource], spent[holder]
			imported := own[ledger.ImportedPrefix+resource] - own[ledger.WaivedPrefix+resource]
			if slurm.Differs(seconds, imported, seconds, 60) && slurm.Differs(seconds, own[resource], seconds, 60) {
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
