package program

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// RunCall runs the command for a call of an automation or for a reboot. For delayed, see Result.
func (c *Command) RunCall(ctx context.Context, call *core.CommandCall) (_ core.CommandOutcome, delayed bool) {
	return c.runCall(ctx, call, Call{})
}

// RunCallWithFile is RunCall with a variable that names a temporary file, which only the command's user can read.
func (c *Command) RunCallWithFile(
	ctx context.Context, call *core.CommandCall, variable string, content []byte,
) (_ core.CommandOutcome, delayed bool) {
	var path string
	return c.runCall(ctx, call, Call{
		Prepare: func(cmd *exec.Cmd) error {
			file, err := os.CreateTemp("", "rowel-command-")
			if err != nil {
				return err
			}
			path = file.Name()
			cmd.Env = append(cmd.Env, variable+"="+path)
			_, err = file.Write(content)
			if user := cmd.SysProcAttr.Credential; user != nil && err == nil {
				err = file.Chown(int(user.Uid), int(user.Gid))
			}
			return cmp.Or(err, file.Close())
		},
		Finally: func() { _ = os.Remove(path) }, // there may be none
	})
}

func (c *Command) runCall(ctx context.Context, call *core.CommandCall, run Call) (_ core.CommandOutcome, delayed bool) {
	run.Stdin, run.Detach = call.Stdin, true
	run.Env = []string{"ROWEL_IDEMPOTENCY_KEY=" + call.ID, "ROWEL_NODES=" + call.Nodes, "ROWEL_AUTOMATION=" + call.Slot}
	if call.OnNode {
		run.Env = append(run.Env, "SLURMD_NODENAME="+call.Nodes)
	} else if call.Nodes != "" {
		run.Args = []string{call.Nodes}
	}
	result := c.Run(ctx, run)
	output := strings.ToValidUTF8(result.Stdout[:min(len(result.Stdout), core.MaxCommandOutputBytes)], "")
	return core.CommandOutcome{ID: call.ID, ExitCode: int32(result.ExitCode), Error: result.Failure(), Output: output}, result.Delayed
}
