// Package scrontab implements Slurm's scrontab. The cluster stores a user's table, and each entry is a job that the
// automation scrontab requeues.
package scrontab

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

const example = "# MINUTE HOUR DAY MONTH WEEKDAY COMMAND, after sbatch's options in #SCRON lines:\n# #SCRON --time=10\n# 30 2 * * * ./nightly.sh\n"

// Command returns the command "rowel scrontab".
func Command() *cli.Command {
	return &cli.Command{
		Name:      "scrontab",
		Category:  command.CategorySlurm,
		Usage:     "manage a table of recurring jobs as Slurm does",
		ArgsUsage: "[FILE|-]",
		Description: command.Manual("Replaces your table with FILE or standard input; on a terminal, edits it. See docs/scrontab.md.",
			"rowel scrontab -r", command.ExitDone, "1 usage error, or there is no table, or it was refused", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "edit", Aliases: []string{"e"}, Usage: "edit the table with $VISUAL, $EDITOR or vi"},
			&cli.BoolFlag{Name: "list", Aliases: []string{"l"}, Usage: "print the table"},
			&cli.BoolFlag{Name: "remove", Aliases: []string{"r"}, Usage: "remove the table; running jobs continue"},
			&cli.StringFlag{Name: "user", Aliases: []string{"u"}, Usage: "`USER` owner of the table, by name or UID (default: you)"},
		),
		Action: remote.Action(run),
	}
}

func run(c *cli.Context, to *client.Client) error {
	edits, lists, removes := c.Bool("edit"), c.Bool("list"), c.Bool("remove")
	count := map[bool]int{true: 1}
	if c.NArg()+count[edits]+count[lists]+count[removes] > 1 || c.IsSet("user") && c.String("user") == "" {
		return command.UsageErrorf("scrontab: invalid arguments: expected [-u USER] [FILE | - | -e | -l | -r]")
	}
	user := cmp.Or(slurmcli.UserNames([]string{c.String("user")})[0], jobflag.UserName())
	var names username.Names
	if err := names.Resolve(c.Context, to, user, jobflag.UserName()); err != nil {
		return err
	}
	t := Table{Client: to, User: names.Of(user)}
	if t.User == names.Of(jobflag.UserName()) {
		t.localName = jobflag.UserName()
	}
	id, err := to.Identity(c.Context)
	var text []byte
	switch {
	case err != nil:
		return err
	case t.User != id.User && id.Role < core.RoleAdmin && (!lists || id.Role < core.RoleOperator):
		return core.Refuse(core.Denied, "permission_denied", fmt.Sprintf("the table of %s requires the admin role, or with -l the operator role", t.User))
	case t.User != id.User && t.localName != "" && id.UID != ^uint32(0) && !lists:
		return core.Refuse(core.Denied, "permission_denied", fmt.Sprintf("you are logged in as %s; give --user=%[1]s", id.User))
	case lists:
		text, err := t.Read(c.Context)
		if err != nil || text == "" {
			return cmp.Or[error](err, core.Errorf(core.NotFound, "no crontab for %s", t.User))
		}
		_, err = io.WriteString(c.App.Writer, text)
		return err
	case removes:
	case edits || c.NArg() == 0 && term.IsTerminal(0):
		return t.edit(c)
	case c.NArg() == 0 || c.Args().First() == "-":
		text, err = io.ReadAll(inputfile.Text(inputfile.Limit(c.App.Reader, "standard input", maxBytes)))
	default:
		text, err = inputfile.ReadText(c.Args().First(), maxBytes)
	}
	if err != nil || len(text) == 0 && !removes {
		return command.AsInvalid(cmp.Or(err, fmt.Errorf("empty input: give a table, or remove yours with -r")))
	}
	return t.replace(c, text)
}

// replace installs a table, and prints the cluster's notes.
func (t Table) replace(c *cli.Context, text []byte) error {
	notes, err := t.Install(c.Context, string(text))
	command.WarnAll(c.App.ErrWriter, notes)
	return err
}

// edit runs the editor until the table is accepted. If the user gives up, the file stays.
func (t Table) edit(c *cli.Context) error {
	_, disabled := Settings(c.Context, t.Client)
	before, err := t.Read(c.Context)
	if err := cmp.Or(disabled, err); err != nil {
		return err
	}
	path := filepath.Join(os.TempDir(), "scrontab-"+rand.Text())
	if err := os.WriteFile(path, []byte(cmp.Or(before, example)), 0o600); err != nil {
		return err
	}
	for again := true; again; again, _ = command.Confirm(c, "Retry the edit?") {
		editor := exec.Command("/bin/sh", "-c", cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")+` "$1"`, "sh", path)
		editor.Stdin, editor.Stdout, editor.Stderr = os.Stdin, os.Stdout, os.Stderr
		if err := editor.Run(); err != nil {
			return fmt.Errorf("run the editor: %v; check VISUAL and EDITOR. Your text is in %s", err, path)
		}
		text, err := inputfile.ReadText(path, maxBytes)
		if err == nil && string(text) == cmp.Or(before, example) {
			fmt.Fprintln(c.App.ErrWriter, "scrontab: No modification made")
		} else if err == nil {
			err = t.replace(c, text)
		}
		if err == nil {
			return os.Remove(path)
		}
		command.Warn(c.App.ErrWriter, err.Error())
	}
	return fmt.Errorf("edit abandoned: your text is in %s", path)
}
