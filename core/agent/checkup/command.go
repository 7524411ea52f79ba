package checkup

import (
	"context"
	"os/exec"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Command is a program whose result a check can be granted. It comes from the agent's configuration alone.
type Command struct {
	Name      string
	Argv      []string          // the first is an absolute path
	User      string            // name or uid; empty: the agent's
	Env       map[string]string // added to a minimal environment
	Timeout   time.Duration     // 0: a minute, like Slurm's HealthCheckProgram
	MaxOutput int               // bytes of each stream; 0: 2 MiB
	IsLog     bool              // more standard output is no error: the last messages are kept
}

// runner runs one command, never twice at once: processes that hang in a driver must not pile up.
type runner struct {
	program.Command
	busy chan struct{} // holds a token until the process has exited
}

func newRunners(commands []Command) map[string]*runner {
	runners := map[string]*runner{}
	for _, c := range commands {
		runners[c.Name] = &runner{Command: program.Command(c), busy: make(chan struct{}, 1)}
	}
	return runners
}

// run runs the command. It returns even if the user database, the file system or the process hangs.
func (r *runner) run(ctx context.Context, node *core.Node) abi.CommandResult {
	select {
	case r.busy <- struct{}{}:
	case <-time.After(r.Limit() + program.KillWait):
		return abi.CommandResult{Name: r.Name, ExitCode: -1, Error: "not started: the previous run has not exited"}
	case <-ctx.Done():
		return abi.CommandResult{Name: r.Name, ExitCode: -1, Error: "cancelled"}
	}
	var local localnode.Dir
	drain := make(chan string, 1)
	done := r.Run(ctx, program.Call{
		Env: []string{"SLURMD_NODENAME=" + node.Name},
		Prepare: func(cmd *exec.Cmd) (err error) {
			local, err = localnode.New(node, cmd.SysProcAttr.Credential)
			if commands := r.Env[program.CommandsVariable]; err == nil && commands != "" {
				local.LinkCommands(commands)
			}
			cmd.Env = append(cmd.Env, localnode.Variable+"="+string(local), "PATH="+string(local)+":"+r.Path())
			return err
		},
		Finally: func() {
			if local != "" {
				drain <- local.DrainReason()
				local.Remove()
			}
			<-r.busy
		},
	})
	result := abi.CommandResult{
		Name: r.Name, ExitCode: done.ExitCode, Error: done.Error, Stdout: done.Stdout, Stderr: done.Stderr,
		InvalidUTF8: done.InvalidUTF8,
	}
	if len(drain) > 0 {
		result.Drain = <-drain
	}
	return result
}

// nodeOf describes the agent's node. The facts count jobs, not their CPUs: a busy node appears fully allocated.
func nodeOf(name string, facts *abi.Facts) *core.Node {
	node := &core.Node{Name: name, Labels: facts.Labels, Jobs: facts.Jobs, Capacity: core.Resources{CPUs: facts.CPUs}}
	if facts.MemoryMiB != nil {
		node.Capacity.MemoryMiB = *facts.MemoryMiB
	}
	if facts.Jobs > 0 {
		node.Allocated = node.Capacity
	}
	return node
}
