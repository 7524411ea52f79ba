// Package usage imports the fair-share usage and the spent budgets of a running Slurm.
//
// It sends Slurm's totals, and the cluster adds the difference to those that it got before: see core.ImportUsage. So this
// package keeps no state, and can be killed at any point.
package usage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/ledger"
)

const (
	part      = "usage"
	batchSize = 500

	// maxHolders fills less than half of the state of the automation budget.
	maxHolders = 1200
)

// Import brings the usage that Rowel has from Slurm up to date.
func Import(ctx context.Context, run *move.Run) error {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return err
	}
	slurm, err := Read(ctx, run, spec)
	if err != nil || slurm == nil {
		return err
	}
	if len(spec.Accounts) == 0 {
		run.Report(move.Item{Part: part, Subject: "accounts", Text: "Rowel has none: import the part config first", Left: true})
		return nil
	}
	for bills := range slices.Chunk(slurm.changedBills(slurm.RowelShares), batchSize) {
		if err := send(ctx, run, core.ImportUsage{Bills: bills}); err != nil {
			return err
		}
	}
	return importBudgets(ctx, run, spec, slurm)
}

func importBudgets(ctx context.Context, run *move.Run, spec *core.ClusterSpec, slurm *Slurm) error {
	outdated := func(use core.PluginUse) bool { return use.Name == core.BudgetPlugin && use.Version == "0.1.0" }
	if len(slurm.Spent) > 0 && (len(slurm.RowelSpent) == 0 || slices.ContainsFunc(spec.Plugins, outdated)) {
		run.Report(move.Item{
			Part: part, Subject: "budgets", Left: true,
			Text: `the automation budget is inactive or outdated: run "rowel plugin activate budget --grant action:allow" ` +
				`or "rowel plugin upgrade", and import again`,
		})
		return nil
	}
	if slurm.KeepBudgeted(spec) {
		run.Report(move.Item{
			Part: part, Subject: "users without a budget", Left: true,
			Text: "their GrpTRESRaw, for which the automation budget has no room; their accounts' and their fair-share usage are imported",
		})
	}
	for budgets := range slices.Chunk(slurm.changedBudgets(slurm.RowelSpent), batchSize) {
		if err := send(ctx, run, core.ImportUsage{Budgets: budgets}); err != nil {
			return err
		}
	}
	return nil
}

// KeepBudgeted forgets the spent time of users without a budget if the site is large, and reports whether it did.
func (s *Slurm) KeepBudgeted(spec *core.ClusterSpec) bool {
	before, budgets := len(s.Spent), acctedit.Budgets(spec)
	maps.DeleteFunc(s.Spent, func(holder string, _ map[string]uint64) bool {
		return before > maxHolders && strings.HasPrefix(holder, core.UserHolder) && budgets[holder] == ""
	})
	return len(s.Spent) < before
}

func (s *Slurm) changedBills(shares []cluster.FairShare) (changed []core.ImportedBill) {
	imported := map[cluster.Payer]float64{}
	for payer := range s.Bills {
		imported[payer] = 0
	}
	for _, share := range shares {
		imported[share.Payer] = float64(share.Imported) / 1000
	}
	for _, payer := range slices.SortedFunc(maps.Keys(imported), cluster.Payer.Compare) {
		if first := imported[payer] == 0 && s.Bills[payer] > 0; first || s.Differs(s.Bills[payer], imported[payer], s.Totals[payer], 0.5) {
			changed = append(changed, core.ImportedBill{Account: payer.Account, User: payer.User, Seconds: s.Bills[payer]})
		}
	}
	return changed
}

func (s *Slurm) changedBudgets(spent map[string]map[string]float64) (changed []core.ImportedBudget) {
	holders := slices.Concat(slices.Collect(maps.Keys(s.Spent)), slices.Collect(maps.Keys(spent)))
	slices.Sort(holders)
	for _, holder := range slices.Compact(holders) {
		resources := slices.Collect(maps.Keys(s.Spent[holder]))
		for key := range spent[holder] {
			if resource, is := strings.CutPrefix(key, ledger.ImportedPrefix); is {
				resources = append(resources, resource)
			}
		}
		var seconds core.Budget
		for _, resource := range resources {
			amount := s.Spent[holder][resource]
			if s.Differs(amount, spent[holder][ledger.ImportedPrefix+resource], amount, 0.5) {
				seconds = seconds.With(resource, int64(amount))
			}
		}
		if seconds != "" {
			changed = append(changed, core.ImportedBudget{Holder: holder, Seconds: seconds})
		}
	}
	return changed
}

func send(ctx context.Context, run *move.Run, usage core.ImportUsage) error {
	if !run.DryRun {
		if err := run.Rowel.ImportUsage(ctx, usage); err != nil {
			return err
		}
	}
	for _, b := range usage.Bills {
		text := fmt.Sprintf("fair-share usage in Slurm: %d seconds", b.Seconds)
		if b.User == "" {
			text += " beyond that of its members"
		}
		run.Report(move.Item{Part: part, Subject: Describe(core.HolderOf(b.Account, b.User, "")), Text: text})
	}
	for _, b := range usage.Budgets {
		run.Report(move.Item{Part: part, Subject: Describe(b.Holder), Text: "seconds spent in Slurm: " + string(b.Seconds)})
	}
	return nil
}

// Describe names a holder, as in "user ann in lab".
func Describe(holder string) string {
	kind, name, _ := strings.Cut(holder, ":")
	if name == "" {
		return "all accounts"
	}
	return kind + " " + strings.Replace(name, ":", " in ", 1)
}
