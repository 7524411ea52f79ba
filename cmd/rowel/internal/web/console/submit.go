package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

const sampleScript = "#!/bin/bash\n#SBATCH --job-name=example\n#SBATCH --time=10\n#SBATCH --ntasks=1\n\nhostname\n"

type submitPage struct {
	jobform.Form
	From  string // the job that it began as; empty: none
	Login bool   // the user prefers the login environment to that of From
	Kept  bool   // the environment of From is known
	Notes []string
	Error string

	Differences string // of the environment from that of From

	Partitions, Accounts, QOSes map[string]bool // to choose from

	// After a check:
	Forecast *slurmcli.Forecast
	Jobs     []*core.Job // its components, as the cluster would complete them
	Key      string      // submits the form as it was checked, and only once; empty: it cannot be submitted
}

// Size returns what a component requests.
func (*submitPage) Size(job *core.Job) slurmfmt.TRES { return slurmfmt.Requested(job) }

func showSubmission(r *request) error {
	page := &submitPage{From: r.Param("from"), Form: jobform.Form{Script: sampleScript}}
	if page.From == "" {
		page.Directory = cmp.Or(r.lastDirectory(), r.expandHome("~"))
		return r.renderSubmission(page, nil)
	}
	source, err := r.ownSource(page.From)
	if err != nil {
		return err
	}
	page.Form = source.Form(r.Caller.Identity, r.Now)
	page.Kept, page.Differences = page.Environment != nil, source.Differences()
	if page.Script == "" {
		path := cmp.Or(source.Components[0].Spec.From().Command, "your own copy")
		page.Notes = append(page.Notes, "The script is no longer stored. Paste it from "+path+".")
	}
	if !utf8.ValidString(page.Script) || strings.Contains(page.Script, "\r") {
		page.Notes = append(page.Notes,
			"The script has carriage returns or bytes that are not UTF-8, which a browser changes. If it needs them, use sbatch.")
	}
	if !source.Recorded() {
		page.Notes = append(page.Notes,
			"The job’s command line was not recorded. The options are the common ones from its record, so check them.")
	}
	return r.renderSubmission(page, nil)
}

// lastDirectory returns where one of the caller's recent jobs ran, or nothing.
func (r *request) lastDirectory() string {
	f := client.HistoryFilter{Users: []string{r.Caller.User}, Since: r.Now.Add(-7 * notation.Day), Limit: 1, Stale: true}
	if jobs, _, _ := r.Caller.Client.History(r.ctx, f); len(jobs) > 0 { // it is only a suggestion
		return jobs[0].Spec.WorkDir
	}
	return ""
}

// expandHome replaces a leading "~" if this machine has the caller's account. The form shows the result.
func (r *request) expandHome(directory string) string {
	account, err := client.Accounts().User(r.Caller.User)
	if err != nil || account.UID != r.Caller.UID || !strings.HasPrefix(directory+"/", "~/") {
		return directory
	}
	return account.Home + directory[1:]
}

// offerChoices lists the caller's accounts and QOS, and the partitions that admit one of their combinations.
func (r *request) offerChoices(page *submitPage, rules *cluster.Rules) {
	page.Partitions, page.Accounts, page.QOSes = map[string]bool{}, map[string]bool{}, map[string]bool{}
	refusals := []core.Reason{core.ReasonAccountNotAllowed, core.ReasonQOSNotAllowed, core.ReasonPartitionConfig}
	for _, m := range r.memberships(rules) {
		page.Accounts[m.Account] = true
		for _, qos := range append([]string{""}, rules.Inherit(m.Account, &m).QOS...) {
			page.QOSes[qos] = true
			for _, p := range rules.Spec().Partitions {
				job := &core.JobSpec{User: r.Caller.User, Partition: cmp.Or(m.Partition, p.Name), Account: m.Account, QOS: qos}
				rules.Assign(job)
				if !p.Hidden && job.Partition == p.Name && !slices.Contains(refusals, rules.Class(cluster.KeyOf(job)).Standing(job, 1).Reason) {
					page.Partitions[p.Name] = true
				}
			}
		}
	}
}

func (r *request) ownSource(id string) (jobform.Source, error) {
	all, err := r.records(id)
	if err != nil {
		return jobform.Source{}, err
	}
	if leader := all.jobs[0].HetLeader(); leader != 0 && !all.whole {
		return r.ownSource(leader.String())
	}
	source, allowed, err := r.source(all)
	job := all.jobs[0]
	switch {
	case err != nil:
		return source, err
	case job.Interactive:
		return source, core.Errorf(core.Invalid,
			"job %s has no script, because it belongs to srun or salloc: run that command again", id)
	case !allowed || !r.submitted(job):
		return source, core.Errorf(core.Denied, "permission denied: only its owner can submit job %s again", id)
	case job.ArrayID != 0 && !all.whole:
		source.Index = cmp.Or(all.ref.Index, &job.ArrayIndex)
	}
	return source, nil
}

// submit checks the form, and submits it if it was checked as it is now. Any error returns the form as it was typed.
func submit(r *request) error {
	if err := r.parseUpload(); err != nil {
		return err
	}
	text := func(name string) string { return strings.ReplaceAll(r.http.Form.Get(name), "\r\n", "\n") }
	page := &submitPage{From: r.Param("from"), Login: r.Param("environment") == "login", Form: jobform.Form{
		Script: text("script"), Options: text("options"), Arguments: text("arguments"), Directory: r.expandHome(r.Param("directory")),
		Partition: r.Param("partition"), Account: r.Param("account"), QOS: r.Param("qos"), Site: r.siteOptions,
	}}
	job, err := r.buildJob(page)
	if err != nil {
		return r.renderSubmission(page, err)
	}
	nonce, _, _ := strings.Cut(r.Param("key"), "-")
	if r.Param("key") == page.keyOf(nonce) && !job.TestOnly {
		page.Key = r.Param("key") // after an unknown outcome, the next click must repeat it
		submitted, err := r.Caller.Client.Submit(r.ctx, page.Key, job.Components)
		if err != nil {
			return r.renderSubmission(page, err)
		}
		r.console.cache.Invalidate()
		return r.redirect(fmt.Sprintf("/jobs/%d?done=submit", submitted.Jobs[0]))
	}
	if nonce != "" {
		page.Notes = append(page.Notes, "The job has changed since the check, and is not submitted yet.")
	}
	return r.renderSubmission(page, r.check(page, job))
}

func (r *request) buildJob(page *submitPage) (*jobform.Job, error) {
	var original *core.Job
	if page.From != "" {
		source, err := r.ownSource(page.From)
		if core.KindOf(err) == core.NotFound { // it was pruned meanwhile
			page.From = ""
		}
		if err != nil {
			return nil, err
		}
		original = source.Components[0]
		earlier := source.Form(r.Caller.Identity, r.Now)
		page.Name, page.Kept, page.Differences = earlier.Name, earlier.Environment != nil, source.Differences()
		if !page.Login {
			page.Environment = earlier.Environment
		}
	}
	page.ExpandHosts = func(list string) (string, error) { return hostfunc.Expand(r.ctx, r.Caller.Client, list) }
	job, err := page.Build(r.Caller.Identity, r.Now)
	if err == nil && original != nil {
		markRerun(&job.Components[0].Spec, original)
	}
	if err != nil || job.Clusters == "" {
		return job, err
	}
	settings, err := r.Caller.Client.SlurmSettings(r.ctx)
	ours := func(name string) bool {
		return strings.EqualFold(name, "all") || strings.EqualFold(name, settings.Name())
	}
	if err == nil && !slices.ContainsFunc(strings.Split(job.Clusters, ","), ours) {
		err = core.Errorf(core.Invalid, "invalid --clusters %.80q: this cluster is %s", job.Clusters, settings.Name())
	}
	return job, err
}

// keyOf binds a random word to the form's contents. The result is the idempotency key.
func (p *submitPage) keyOf(nonce string) string {
	contents := p.Form
	contents.Site = nil // its address differs between servers
	return fmt.Sprintf("%.26s-%.16x", nonce, sha256.Sum256(fmt.Appendf(nil, "%#v", contents)))
}

func (r *request) check(page *submitPage, job *jobform.Job) error {
	forecast, err := slurmcli.ForecastJob(r.ctx, r.Caller.Client, job.Components)
	if page.Notes = slices.Concat(page.Notes, job.Notes, forecast.Notes); err != nil {
		return err
	}
	page.Forecast, page.Jobs = &forecast, []*core.Job{forecast.Job}
	if len(job.Components) > 1 {
		page.Jobs = nil
		for i := range job.Components {
			page.Jobs = append(page.Jobs, &core.Job{Spec: &job.Components[i].Spec})
		}
	}
	if job.TestOnly {
		page.Notes = append(page.Notes, "Remove --test-only to submit the job.")
	} else {
		page.Key = page.keyOf(rand.Text())
	}
	return nil
}

// renderSubmission shows a page that does not update itself.
func (r *request) renderSubmission(page *submitPage, problem error) error {
	r.Status, _ = r.status()                 // only the header needs it
	if rules, err := r.rules(); err == nil { // the options can name them too
		r.offerChoices(page, rules)
	}
	if problem == nil {
		return r.render(http.StatusOK, "submit", page)
	}
	page.Error = problem.Error()
	kind, _ := errorPageOf(problem)
	return r.render(kind.status, "submit", page)
}
