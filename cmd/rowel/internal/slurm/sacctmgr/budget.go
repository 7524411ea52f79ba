package sacctmgr

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite"
	"github.com/rowelhq/rowel/core"
)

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
	said, err := exec.CommandContext(s.ctx(), program, append(args, "--retry-timeout="+s.Duration("retry-timeout").String())...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %s", remedy, cmp.Or(strings.TrimSpace(string(said)), err.Error()))
	}
	if !s.Bool("quiet") {
		command.Warn(s.App.ErrWriter, "activated the automation budget; budgets count usage from now on")
	}
	return nil
}
