package main

import (
	"math"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/ledger"
)

// This file serves the budgets of the specification.

const fullWarning = "the state has no room for the usage of more accounts, users and QOS, so jobs of some budgets wait: " +
	`remove budgets, or run "rowel plugin state clear budget" to forget all usage`

// noteDecay tells the ledger and its readers whether usage decays.
func noteDecay(data *abi.Data) {
	if noted := len(data.Get(ledger.NoDecayKey)) > 0; noted && settings.decays {
		data.Delete(ledger.NoDecayKey)
	} else if !noted && !settings.decays {
		data.Set(ledger.NoDecayKey, []byte("1"))
	}
}

// fund makes each allowance the budget, less what is spent and what is reserved. As in Slurm, only whole minutes
// count as spent.
func fund(r *abi.AutomationRequest, spent *ledger.Ledger, answer *abi.AutomationAnswer) {
	for _, b := range r.Budgets {
		action := abi.Action{Kind: abi.ActionAllow, Holder: b.Holder.Name, Resource: b.Resource, Remove: b.Removed}
		if !b.Removed {
			spent.Follow(b.Holder, r.Now)
			usage := spent.Spent(b.Holder.Name, r.Now)
			used := 60 * int64(min(math.Round(usage[b.Resource]), 1<<59)/60)
			if usage == nil && spent.Full() { // its jobs could not be charged
				used = b.Seconds
			}
			action.Seconds = b.Seconds - used - b.Reserved - b.Left
		}
		if b.New || b.Removed || action.Seconds != 0 {
			answer.Do(action)
		}
	}
	if warned := len(r.Data.Get("full")) > 0; warned && !spent.Full() {
		r.Data.Delete("full")
		answer.Do(abi.Action{Kind: abi.ActionWarn})
	} else if !warned && spent.Full() && len(r.Budgets) > 0 && r.Data.Free() > 64 {
		r.Data.Set("full", []byte("1"))
		answer.Do(abi.Action{Kind: abi.ActionWarn, Reason: fullWarning})
	}
}
