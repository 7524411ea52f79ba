package daemoncmd

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

const (
	// loginTimeout bounds a login's waits, apart from that for the prolog.
	loginTimeout = 30 * time.Second
	// jobListTimeout bounds a login's wait for a controller.
	jobListTimeout = 5 * time.Second
)

// PAMAdopt returns the command "rowel pam-adopt".
func PAMAdopt() *cli.Command {
	return &cli.Command{
		Name:     "pam-adopt",
		Category: command.CategoryDaemons,
		Usage:    "admit an ssh login to this node and add it to the user's job",
		Description: command.Manual(`Runs as root from pam_exec, like pam_slurm_adopt; see docs/ssh.md. In the account stack it refuses a user who
has no running job on this node. In the session stack it moves the session into the job, with which it then ends.
Root is always admitted. With --check it only reports whether a user has such a job.`,
			`rowel pam-adopt --check root`,
			"0 admitted", "1 refused", command.ExitUsage, "69 the agent or the job is unavailable", "78 invalid configuration"),
		Flags: []cli.Flag{
			ConfigFlag(),
			&cli.StringFlag{Name: "check", Usage: "`USER` test this user's access, outside PAM (default: act on PAM_USER)"},
			&cli.BoolFlag{
				Name:  "require-source-job",
				Usage: "refuse a user with several jobs here, unless one of them opened the connection (default: use the newest)",
			},
		},
		Before: command.Args(0, 0),
		Action: runPAMAdopt,
	}
}

func runPAMAdopt(c *cli.Context) error {
	name, act := os.Getenv("PAM_USER"), agent.SSHLogin.Check
	switch stage := os.Getenv("PAM_TYPE"); {
	case c.IsSet("check"):
		name = c.String("check")
	case stage == "open_session":
		act = agent.SSHLogin.Adopt
	case stage != "account":
		return command.UsageErrorf("%s: unsupported PAM_TYPE %.40q: run it from pam_exec in the account stack or with "+
			"type=open_session, or give --check", command.Name(c), stage)
	}
	account, err := api.PatientAccounts().User(name)
	if err != nil {
		return core.Errorf(core.Denied, "access denied: %w", err)
	}
	if account.UID == 0 { // before anything else can fail
		return nil
	}
	if os.Geteuid() != 0 {
		return core.Refuse(core.Denied, "permission_denied", fmt.Sprintf("%s requires root", command.Name(c)))
	}
	loaded, err := loadEffective(c, func(*config.Config) error { return nil })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, loaded.Hooks.Timeout+loginTimeout)
	defer cancel()
	login := agent.SSHLogin{
		SpoolDir: loaded.Spool(), UID: account.UID, User: account.Name, Connection: os.Getenv("SSH_CONNECTION"),
		RequireSource: c.Bool("require-source-job"), RunningJobs: runningJobsOf(account.Name),
	}
	if err := act(login, ctx); err != nil {
		return fmt.Errorf("access denied: %w", err)
	}
	return nil
}

func runningJobsOf(name string) func(context.Context, string) ([]*core.Job, error) {
	return func(ctx context.Context, address string) ([]*core.Job, error) {
		client, err := api.New([]string{address}, api.WithRetryTimeout(jobListTimeout))
		if err != nil {
			return nil, err
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(ctx, jobListTimeout)
		defer cancel()
		return client.Jobs(ctx, api.JobFilter{Users: []string{name}, States: []core.JobState{core.JobRunning}})
	}
}
