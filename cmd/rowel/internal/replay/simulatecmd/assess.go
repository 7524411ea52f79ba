package simulatecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
)

// AssessmentFlags returns the flags that ReplayAssessment reads.
func AssessmentFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "against", Value: "predict",
			Usage: "`POLICY` shipped policy, or .lua or .wasm file of a policy or rule, to compare (default: predict, unless --against-spec is given)",
		},
		againstConfigFlag(), againstSpecFlag(), runsFlag(), parallelFlag(), timeStepFlag(), timeZoneFlag(), command.JSONFlag(),
	}
}

// CheckAssessment refuses invalid AssessmentFlags before Slurm is read, and returns the site's time zone.
func CheckAssessment(c *cli.Context) (core.ZoneRule, error) {
	if err := checkRuns(c); err != nil {
		return "", err
	}
	if c.IsSet("against") {
		if _, err := plugincmd.FindModule(c, c.String("against")); err != nil {
			return "", err
		}
	}
	return siteZone(c)
}

// ReplayAssessment replays the directory that "rowel assess" has filled, adds the reports to it, and prints their summary.
func ReplayAssessment(c *cli.Context, dir string) error {
	defer favourSpeed()()
	s, err := openWorkload(c, dir, true)
	if err != nil {
		return err
	}
	s.optionalChange = !c.IsSet("against") && !c.IsSet("against-spec")
	if err := s.addChange(c, c.IsSet("against") || s.optionalChange); err != nil {
		return err
	}
	r, err := s.prepareReplay(c)
	if err != nil {
		return err
	}
	defer r.close()
	defer r.announce()()
	if err := r.checkAcceptance(); err != nil {
		return err
	}
	if err := s.writeFindings(c, comparison.BeforeReplay(r.in)); err != nil {
		return err
	}
	if err := r.replay(); err != nil {
		return err
	}
	report, page := comparison.New(r.in), filepath.Join(dir, sitedir.HTMLFile)
	command.WarnAll(c.App.ErrWriter, report.Warnings())
	if err := s.writeOwnPage(page, report); err != nil {
		return err
	}
	var data bytes.Buffer
	if err := view.WriteJSON(&data, s.output(r.in, report)); err != nil {
		return err
	}
	if err := command.ReplaceFile(filepath.Join(dir, sitedir.JSONFile), data.Bytes(), sitedir.FileMode); err != nil {
		return err
	}
	return command.Printf(c, s.output(r.in, report), "%s\nThe report is %s. To try a change, edit a copy of spec.hcl, and run:\n"+
		"  rowel simulate --trace %s --against-spec COPY --report FILE.html\n", report.Text(), page, shellwords.Quote(dir))
}

// writeOwnPage writes the page in the assessment's directory.
func (s *workload) writeOwnPage(path string, report *comparison.Report) error {
	page, err := report.HTML(s.title)
	if err != nil {
		return err
	}
	return command.ReplaceFile(path, page, sitedir.FileMode)
}

// writeFindings replaces the reports of an earlier assessment by what is known before the replay, and prints that.
func (s *workload) writeFindings(c *cli.Context, findings *comparison.Report) error {
	if err := os.Remove(filepath.Join(s.title, sitedir.JSONFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return command.CannotWrite("the report", err)
	}
	page := filepath.Join(s.title, sitedir.HTMLFile)
	if err := s.writeOwnPage(page, findings); err != nil || c.Bool("json") {
		return err
	}
	_, err := fmt.Fprintf(c.App.Writer, "%s%s has these findings already, while the jobs are replayed.\n", findings.Summary(), page)
	return err
}
