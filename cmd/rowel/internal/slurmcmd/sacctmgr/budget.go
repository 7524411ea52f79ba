package sacctmgr

import (
	"cmp"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/lite"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// minutes returns the budget of the row's association or QOS.
func (r row) minutes() core.Budget {
	switch {
	case r.association != nil:
		key := r.association.key()
		return r.budgets[core.HolderOf(key.Account, key.User, key.Partition)]
	case r.qos != nil:
		return r.qos.Limits.Budget
	}
	return ""
}

// budget returns the row's GrpTRESMins, sorted by name. It is never nil.
func (r row) budget() []tres {
	list := []tres{}
	for resource, minutes := range r.minutes().Amounts() {
		if kind, name, _ := strings.Cut(resource, "/"); resource != core.ResourceWall {
			list = append(list, tres{kind, name, map[string]int{"cpu": 1, "mem": 2, "node": 4, "billing": 5}[kind], uint64(minutes)})
		}
	}
	slices.SortFunc(list, func(a, b tres) int { return cmp.Compare(a.key(), b.key()) })
	return list
}

// minutesOf returns one amount of the row's budget, or nothing.
func (r row) minutesOf(resource string) string {
	if minutes := r.minutes().Of(resource); minutes >= 0 {
		return strconv.FormatInt(minutes, 10)
	}
	return ""
}

func (r row) groupWall() string {
	const longest = 250 * 365 * 24 * 60 // that a time.Duration holds
	if minutes := r.minutes().Of(core.ResourceWall); minutes >= 0 && minutes < longest {
		return notation.Duration(time.Duration(minutes) * time.Minute)
	}
	return r.minutesOf(core.ResourceWall)
}

func (r row) groupWallJSON() any {
	if minutes := r.minutes().Of(core.ResourceWall); minutes >= 0 {
		return slurmfmt.Number(uint64(minutes))
	}
	return slurmfmt.Infinite()
}

// activateBudget has the full program install and activate the automation, because rowel-lite has no plugins.
func (s *session) activateBudget() error {
	args := []string{"plugin", "activate", core.BudgetPlugin, "--grant", "action:allow"}
	remedy := fmt.Sprintf(`budgets require the automation budget: an admin must run "rowel %s" once`, strings.Join(args, " "))
	program, err := lite.FullProgram()
	if err != nil {
		return fmt.Errorf("%s: %w", remedy, err)
	}
	if s.IsSet("address") {
		args = append(args, "--address="+s.String("address"))
	}
	said, err := exec.CommandContext(s.ctx(), program, append(args, "--patience="+s.Duration("patience").String())...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %s", remedy, cmp.Or(strings.TrimSpace(string(said)), err.Error()))
	}
	if !s.Bool("quiet") {
		command.Warn(s.App.ErrWriter, "activated the automation budget; budgets count usage from now on")
	}
	return nil
}
