package scancel

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

// request is a parsed command line.
type request struct {
	jobcmd.Cancellation
	refs    []jobflag.StepRef
	filter  core.JobFilter
	owners  slurmjob.Owners
	wckeys  []string
	nothing bool  // no job passes the filters
	spares  bool  // entries of scrontab require --cron
	spared  error // the refusal of such an entry
}

func parseRequest(c *cli.Context) (r *request, err error) {
	r = &request{}
	if c.IsSet("signal") { // without one, --batch and --full end the script, and so the job
		if r.Cancellation, err = jobcmd.ParseCancellation(c); err != nil {
			return nil, err
		}
	}
	if r.refs, err = jobflag.ParseStepRefs(strings.Fields(strings.Join(c.Args().Slice(), " "))); err != nil {
		return nil, command.UsageErrorf("scancel: Invalid job id: %w", err)
	}
	if list := c.String("nodelist"); strings.Contains(list, "/") {
		content, err := inputfile.ReadText(list, inputfile.MaxHostFileBytes)
		if err != nil {
			return nil, command.AsInvalid(err)
		}
		if err := c.Set("nodelist", strings.Join(strings.Fields(string(content)), ",")); err != nil {
			return nil, err
		}
	}
	if r.filter, err = jobcmd.ParseFilter(c, parseStates); err != nil {
		return nil, err
	}
	r.nothing = c.IsSet("state") && len(r.filter.States) == 0
	if c.IsSet("wckey") && len(command.SplitList(c.String("wckey"))) == 0 {
		return nil, command.UsageErrorf("scancel: --wckey needs a value")
	}
	if len(r.refs) == 0 && (c.NArg() > 0 || r.filter.Empty() && !r.nothing && !c.IsSet("wckey")) {
		return nil, command.UsageErrorf("scancel: No job identification provided: give job IDs or a filter such as --me")
	}
	r.wckeys = command.SplitList(c.String("wckey"))
	r.owners = r.filter.Users
	r.filter.Users = r.owners.Names()
	return r, nil
}

// Selection is the jobs and steps of a request. The filter's users may be UIDs.
type Selection struct {
	Refs   []jobflag.StepRef // none: all jobs that pass the filters
	Filter core.JobFilter
	WCKeys []string
	Lists  bool // the result names each job, also without Refs
}

// Send cancels or signals the selected jobs. It returns the references to which the result's errors belong.
func Send(
	ctx context.Context, to *client.Client, x jobcmd.Cancellation, s Selection,
) (refs []jobflag.StepRef, done core.Controlled, err error) {
	r := &request{Cancellation: x, refs: s.Refs, filter: s.Filter, owners: s.Filter.Users, wckeys: s.WCKeys}
	r.filter.Users = r.owners.Names()
	if r.filtersLocally() || s.Lists && len(r.refs) == 0 {
		if err := r.resolve(ctx, to, nil); err != nil || r.nothing {
			return nil, done, err
		}
	}
	done, err = r.Apply(ctx, to, r.refs, r.filter)
	return r.refs, done, err
}

func parseStates(names []string) ([]core.JobState, error) {
	states, err := slurmfmt.ParseJobStates(names)
	if err != nil {
		return nil, command.UsageErrorf("scancel: --state: %w", err)
	}
	return states, nil
}

// narrow applies the selection that the controller cannot: UIDs, --wckey and --interactive. For these and for --verbose
// it replaces the references with those of the matching jobs.
func (r *request) narrow(c *cli.Context, from *client.Client) error {
	settings, err := scrontab.Settings(c.Context, from)
	if core.KindOf(err) == core.Unavailable {
		return err
	}
	r.spares = settings["explicit_scancel"] && r.Signal == 0 && !c.Bool("cron")
	if r.nothing || !r.spares && !r.filtersLocally() && !c.Bool("interactive") && !c.Bool("verbose") {
		return nil
	}
	var confirm func(jobflag.StepRef, *core.Job) bool
	if c.Bool("interactive") {
		answers := bufio.NewScanner(c.App.Reader)
		confirm = func(ref jobflag.StepRef, j *core.Job) bool { return r.confirm(c, answers, ref, j) }
	}
	if err := r.resolve(c.Context, from, confirm); err != nil {
		return err
	}
	for _, ref := range r.refs {
		if c.Bool("verbose") && r.Signal == 0 {
			fmt.Fprintf(c.App.ErrWriter, "scancel: Terminating job %s\n", ref)
		} else if c.Bool("verbose") {
			fmt.Fprintf(c.App.ErrWriter, "scancel: Signal %d to job %s\n", r.Signal, ref)
		}
	}
	return nil
}

// widen lets the first component of a pending heterogeneous job stand for all of them.
func (r *request) widen(ctx context.Context, from *client.Client) {
	for i, ref := range r.refs {
		if ref.Job.Offset == nil || *ref.Job.Offset > 0 {
			continue
		}
		if jobs, _, _ := from.Job(ctx, ref.Job, false); len(jobs) == 1 && jobs[0].State == core.JobPending { // cancelling reports an error
			r.refs[i].Job = core.JobRef{ID: ref.Job.ID}
		}
	}
}

func (r *request) filtersLocally() bool {
	return len(r.wckeys) > 0 || len(r.filter.Partitions) > 0 || len(r.filter.Users) < len(r.owners)
}

// resolve replaces the references with those of the matching jobs that confirm, if not nil, accepts.
func (r *request) resolve(ctx context.Context, from *client.Client, confirm func(jobflag.StepRef, *core.Job) bool) error {
	var listed client.JobFilter
	if !r.filtersLocally() && confirm == nil { // only entries of scrontab are sought
		for _, ref := range r.refs {
			listed.IDs = append(listed.IDs, ref.Job.ID)
		}
	}
	jobs, err := from.Jobs(ctx, listed)
	if core.KindOf(err) == core.NotFound { // an unknown ID must not hide the others
		jobs, err = from.Jobs(ctx, client.JobFilter{})
	}
	if err != nil {
		return err
	}
	owners, err := username.Widen(ctx, from, r.owners)
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool { return !slurmjob.Owners(owners).Own(j) || !r.passes(j) })
	named := len(r.refs) > 0
	if !named {
		unsignalled := func(j *core.Job) bool { return r.Signal != 0 && !j.State.Allocated() }
		r.refs = references(slices.DeleteFunc(slices.Clone(jobs), unsignalled))
	}
	if named || r.spares || confirm != nil {
		r.refs = slices.DeleteFunc(r.refs, func(ref jobflag.StepRef) bool {
			at := slices.IndexFunc(jobs, func(j *core.Job) bool { return jobflag.RefersTo(ref.Job, j) })
			if at < 0 {
				return r.filtersLocally() || confirm != nil
			}
			if r.spares && ref.Step == nil && scrontab.IsEntry(jobs[at]) {
				r.spared = fmt.Errorf("job %s is an entry of scrontab: give --cron to cancel it", ref)
				return true
			}
			return confirm != nil && !confirm(ref, jobs[at])
		})
	}
	r.nothing = len(r.refs) == 0
	return nil
}

// references names jobs. The ID of an array's pending elements also covers its other elements, to which the
// controller applies the filter. A heterogeneous job is named as a whole if all its components are listed.
func references(jobs []*core.Job) (refs []jobflag.StepRef) {
	pending, components := map[core.JobID]bool{}, map[core.JobID]uint32{}
	for _, j := range jobs {
		pending[j.ID] = j.ArrayMaster()
		components[j.HetLeader()]++
	}
	for _, j := range jobs {
		whole := components[j.HetLeader()] == j.Spec.On().HetSize
		switch {
		case j.ArrayMaster(), whole && j.HetLeader() == j.ID:
			refs = append(refs, jobflag.StepRef{Job: core.JobRef{ID: j.ID}})
		case !whole && !pending[j.ArrayID]:
			refs = append(refs, jobflag.StepRef{Job: jobflag.OneRecord(j)})
		}
	}
	return refs
}

func (r *request) passes(j *core.Job) bool {
	f, s := r.filter, j.Spec
	in := func(list []string, values ...string) bool {
		return len(list) == 0 || slices.ContainsFunc(values, func(value string) bool { return slices.Contains(list, value) })
	}
	elsewhere := func(partition string) bool { return !in(f.Partitions, partition) } // a job that can still run there stays
	return in(f.Names, s.Name) && !slices.ContainsFunc(strings.Split(slurmjob.Of(j).Partitions(), ","), elsewhere) &&
		in(slurmcli.WithLowerCase(f.Accounts), s.Account) && in(slurmcli.WithLowerCase(f.QOS), s.QOS) &&
		in(f.Reservations, s.On().Reservation) && in(f.Nodes, j.NodeNames()...) &&
		in(r.wckeys, s.On().WCKey) && (len(f.States) == 0 || slices.Contains(f.States, j.State))
}

// confirm asks until the answer is yes or no. The end of the input means no.
func (r *request) confirm(c *cli.Context, answers *bufio.Scanner, ref jobflag.StepRef, j *core.Job) bool {
	action, kind := "Cancel", "job_id"
	if r.Signal != 0 {
		action = "Signal"
	}
	if ref.Step != nil {
		kind = "step_id"
	}
	for {
		fmt.Fprintf(c.App.Writer, "%s %s=%s name=%s partition=%s [y/n]? ", action, kind, ref, view.Printable(j.Spec.Name),
			j.Spec.Partition)
		if !answers.Scan() {
			return false
		}
		switch strings.ToLower(strings.TrimSpace(answers.Text())) {
		case "y", "yes":
			return true
		case "n", "no":
			return false
		}
	}
}
