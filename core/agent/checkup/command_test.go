package checkup

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
)

func runCommand(t *testing.T, c Command) abi.CommandResult {
	return newRunners([]Command{c})[""].run(t.Context(), &core.Node{Name: "n1"})
}

func shell(script string) []string { return []string{"/bin/sh", "-c", script} }

func TestCommandResults(t *testing.T) {
	t.Setenv("SECRET", "leaked")
	for _, test := range []struct {
		command Command
		want    abi.CommandResult
	}{
		{Command{Argv: []string{"/bin/echo", "$HOME;  *"}}, abi.CommandResult{Stdout: "$HOME;  *\n"}},
		{
			Command{Argv: shell("echo $SLURMD_NODENAME $SECRET $SITE >&2; exit 3"), Env: map[string]string{"SITE": "a"}},
			abi.CommandResult{ExitCode: 3, Stderr: "n1 a\n"},
		},
		{Command{Argv: shell(`printf 'a\377'`), MaxOutput: 2}, abi.CommandResult{Stdout: "a\uFFFD", InvalidUTF8: true}},
		{
			Command{Argv: shell("yes"), MaxOutput: 2},
			abi.CommandResult{ExitCode: -1, Stdout: "y\n", Error: "output limit of 2 bytes exceeded: raise max_output"},
		},
		{Command{Argv: shell("seq 100000"), MaxOutput: 16, IsLog: true}, abi.CommandResult{Stdout: "99999\n100000\n"}},
		{Command{Argv: shell("kill $$")}, abi.CommandResult{ExitCode: -1, Error: "killed by SIGTERM"}},
		{
			Command{Argv: []string{"/absent"}},
			abi.CommandResult{ExitCode: -1, Error: `cannot start: exec: "/absent": stat /absent: no such file or directory`},
		},
		{Command{Argv: shell("true"), User: "absent"}, abi.CommandResult{ExitCode: -1, Error: "cannot start: user: unknown user absent"}},
	} {
		if diff := cmp.Diff(test.want, runCommand(t, test.command)); diff != "" {
			t.Errorf("%q: %s", test.command.Argv, diff)
		}
	}
}

func TestTimeoutKillsTheProcessGroup(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	got := runCommand(t, Command{Argv: shell("trap '' TERM; sleep 100 & printf $!; wait"), Timeout: 2 * time.Second})
	if got.Error != "timed out after 2s" {
		t.Fatalf("got %+v", got)
	}
	if cmdline, _ := os.ReadFile("/proc/" + got.Stdout + "/cmdline"); strings.Contains(string(cmdline), "sleep") {
		t.Error("the command's child is still running")
	}
}

func TestCommandRunsAsItsUser(t *testing.T) {
	testenv.Root(t, "run a command as another user")
	got := runCommand(t, Command{Argv: shell("id -un; printf full >$ROWEL_CHECK_DIR/drain"), User: "nobody"})
	if diff := cmp.Diff(abi.CommandResult{Stdout: "nobody\n", Drain: "full"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestEndOfClaimInterruptsCommands(t *testing.T) {
	e := &examiner{
		Checkup: &Checkup{runners: newRunners([]Command{{Name: "burn", Argv: shell("sleep 30")}})},
		order:   Order{Claim: 1}, orders: make(chan Order, 1),
	}
	defer time.AfterFunc(50*time.Millisecond, func() { e.tell(Order{}) }).Stop()
	if results, _, finished := e.runCommands(t.Context(), []string{"command:burn"}, &abi.Facts{}); finished {
		t.Errorf("the command finished: %+v", results)
	}
}

func TestCheckDirectoryHasAllOfTheAgentsCommands(t *testing.T) {
	commands := t.TempDir()
	if err := os.Symlink("/bin/sh", commands+"/squeue"); err != nil {
		t.Fatal(err)
	}
	c := Command{Argv: shell(`PATH=$ROWEL_CHECK_DIR squeue -c 'echo found'`), Env: map[string]string{"ROWEL_COMMANDS_DIR": commands}}
	if got := newRunners([]Command{c})[""].run(t.Context(), &core.Node{Name: "n1"}); got.Stdout != "found\n" {
		t.Errorf("got %+v", got)
	}
}
