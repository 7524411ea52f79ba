package e2e

import (
	"net/url"
	osuser "os/user"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// consoleWith starts a controller without nodes, from whose queue finished jobs leave at once, and a console.
func consoleWith(t *testing.T, spec string) *webServer {
	c := newCluster(t, 1, "jobs { retention = \"1s\" }\n")
	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "partition \"main\" { default = true }\n"+spec, 0o644))
	return c.startWeb("", "")
}

// bearer returns the header that authenticates a user.
func (w *webServer) bearer(name string) string {
	_, secret := w.token(client.TokenRequest{Name: name})
	return "Authorization: Bearer " + secret
}

// awaitPage waits until a page matches a pattern, in which a dot also matches a newline.
func (w *webServer) awaitPage(path, pattern, bearer string) {
	w.t.Helper()
	eventually(w.t, hangTimeout, path+" shows "+pattern, func() bool {
		_, page, _ := w.do("GET "+path, bearer)
		return regexp.MustCompile("(?s)" + pattern).MatchString(page)
	})
}

func TestConsoleKeepsTheAddressesOfMergedTabs(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, `rights { admins = ["bin"] }`)
	admin, user := w.bearer("bin"), w.bearer("daemon")
	for path, tab := range map[string]string{"/usage": "/limits", "/automations": "/plugins", "/automations/actions": "/plugins"} {
		w.want(200, `href="`+tab+`" aria-current="page"`, "GET "+path, admin)
		w.want(200, `href="`+path+`"`, "GET "+tab, admin)
		w.want(200, `!href="`+path+`"`, "GET /nodes", admin)
		w.want(200, "", "GET "+path, user)
	}
	w.want(200, `!href="/automations`, "GET /plugins", user)
}

func TestConsoleShowsAPartitionsStateBesideItsCapacity(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, "")
	w.cluster.addAgent("n1", 1)
	user := w.bearer("daemon")
	const badge = `<span class="badge bad">down</span>`
	pages := []string{"/overview", "/nodes", "/timeline?partition=main"}
	for _, path := range pages {
		w.want(200, "!"+badge, "GET "+path, user)
	}
	w.editSpec(func(spec *core.ClusterSpec) { spec.Partitions[0].State = core.PartitionDown })
	for _, path := range pages {
		w.awaitPage(path, badge, user)
	}
}

func TestConsoleRerunsAnArrayWithTheScriptOfAFailedElement(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, siteOptions)
	c := w.cluster
	c.addAgent("n1", 2)
	owner := "Authorization: Bearer " + w.ownToken()
	awaitQueue := func(only ...string) {
		eventually(t, hangTimeout, "finished elements have left the queue", func() bool {
			jobs, err := c.client.Jobs(t.Context(), client.JobFilter{All: true})
			return err == nil && slices.EqualFunc(jobs, only, func(j *core.Job, id string) bool { return j.DisplayID() == id })
		})
	}
	const script = "#!/bin/sh\n#SBATCH --uenv=secret-script\ntest $SLURM_ARRAY_TASK_ID = 1 && exit\n" +
		"until test -e go; do sleep 0.1; done\ntest -e fixed\n"
	c.admin("submit", "--array", "1-2", writeFile(t, c.dir, "sweep.sh", script, 0o755))
	awaitQueue("1_2")
	writeFile(t, c.dir, "go", "", 0o644)
	awaitQueue()

	w.want(200, "Requeue failed", "GET /jobs/1", owner)
	for _, path := range []string{"/jobs/new?from=1", "/jobs/new?from=1_2"} {
		w.want(200, "secret-script", "GET "+path, owner)
		w.want(403, "!secret-script", "GET "+path, w.bearer("daemon"))
	}
	writeFile(t, c.dir, "fixed", "", 0o644)
	next := w.want(303, "", "POST /jobs/1/requeue-failed indices=2", owner).Header.Get("Location")
	w.awaitPage(next, `all</span><b>1<.*completed</span><b>1<`, owner)
}

// addTwoGroups puts the user daemon in the account physics, and bin in vision. Each has its own QOS and partition.
func addTwoGroups(spec *core.ClusterSpec) {
	cpus := func(n uint32) core.Bounds { return core.Bounds{CPUs: &n} }
	spec.QOS = []core.QOS{
		{Name: "batch", Limits: core.Limits{PerUser: core.Bounds{Submitted: new(uint32(50))}}},
		{Name: "long", Limits: core.Limits{Group: cpus(16)}},
		{Name: "vision-qos", Limits: core.Limits{Group: cpus(8)}},
	}
	spec.Accounts = []core.Account{
		{Name: "physics", Parent: "science", QOS: []string{"batch", "long"}, DefaultQOS: "batch"},
		{Name: "science", Limits: core.Limits{Group: cpus(64)}},
		{Name: "vision", DefaultQOS: "batch", Limits: core.Limits{Group: cpus(32), Budget: "cpu=6000"}},
	}
	spec.Users = []core.User{
		{Name: "bin", Accounts: []core.Membership{{Account: "vision"}}},
		{Name: "daemon", Accounts: []core.Membership{{Account: "physics"}}},
	}
	spec.Partitions = append(spec.Partitions,
		core.Partition{Name: "science-nodes", Allow: core.Access{Accounts: []string{"science"}}},
		core.Partition{Name: "unlisted", Hidden: true},
		core.Partition{Name: "vision-nodes", Allow: core.Access{Accounts: []string{"vision"}}})
}

func TestConsoleOpensOnOwnJobsAndLimits(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, "")
	w.editSpec(addTwoGroups)
	user, other := w.bearer("daemon"), w.bearer("bin")
	w.awaitPage("/", `no job in the queue.*account science.*<b>64<.*user daemon in QOS batch.*<b>50<`, user)
	w.want(200, "!QOS long", "GET /", user)
	for _, owner := range [][2]string{{"daemon", "batch"}, {"daemon", "long"}, {"bin", "batch"}} {
		job := w.cluster.script("job-of-"+owner[0], "true")
		job.Spec.User, job.Spec.UID, job.Spec.QOS = owner[0], core.DelegatedUID, owner[1]
		job.Spec.Partition, job.Spec.TimeLimit = "main", time.Hour
		w.cluster.submit(job)
	}
	w.awaitPage("/", `job-of-daemon.*user daemon in QOS batch.*<b>49<.*QOS long.*<b>16<`, user)
	w.awaitPage("/", `job-of-bin.*cpu hours.*<b>100<`, other)
	for _, foreign := range []string{"job-of-bin", "user bin", "vision"} {
		w.want(200, "!"+foreign, "GET /", user, "Rowel-Refresh: true")
	}
}

func TestConsoleShowsTheLastLinesOfFailedJobs(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	w := consoleWith(t, "")
	c := w.cluster
	c.addAgent("n1", 4)
	token := w.ownToken()
	owner, other := "Authorization: Bearer "+token, w.bearer("daemon")
	c.admin("submit", "-J", "secret"+markup, "-o", "%j.out", "-e", "%j.err", "--wrap", "seq 50000; echo '"+markup+"' >&2; exit 3")
	c.admin("submit", "-J", "late", "--wrap", "until test -e go; do sleep 0.1; done; echo too late; false")
	c.admin("submit", "-J", "sweep", "--array", "1-7", "--wrap", "echo diverged; test $SLURM_ARRAY_TASK_ID = 1")
	w.awaitPage("/", `>6 failed<`, owner)
	w.browse("home.js", "TOKEN="+token, "MARKUP="+markup, "WORK="+c.dir, "SCREENSHOTS="+*screenshots)

	w.want(200, "!More failed jobs", "GET /", owner)
	w.want(200, "!secret", "GET /", other, "Rowel-Refresh: true")
	w.want(200, "!data-tail", "GET /jobs/1", other, "Rowel-Refresh: true")
	w.want(403, "!50000", "GET /jobs/1/output?follow", other)
	for range 23 {
		c.admin("submit", "--wrap", "false")
	}
	w.awaitPage("/", "More failed jobs", owner)
	if _, page, _ := w.do("GET /", owner); strings.Count(page, `class="failure"`) != 25 || strings.Count(page, `class="columns tails"`) != 5 {
		t.Errorf("want 25 failures, 5 of them with their output:\n%s", page)
	}
}

func TestConsoleOffersOwnPartitionsAccountsAndHome(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, "")
	w.cluster.addAgent("n1", 1)
	w.editSpec(addTwoGroups)
	account, err := osuser.Lookup("daemon")
	if err != nil {
		t.Fatal(err)
	}
	user := w.bearer("daemon")
	w.want(401, "api.login_token_life", "GET /jobs/new")
	for _, text := range []string{">science-nodes<", ">physics<", ">long<", "!vision", "!unlisted", `value="` + account.HomeDir + `"`} {
		w.want(200, text, "GET /jobs/new", user)
	}
	const post = "POST /jobs/new script=%23!/bin/sh&options=--hold+-p+main&directory="
	w.want(400, `value="~bin"`, post+"~bin", user)
	w.want(403, "!"+markup, post+"~&qos="+url.QueryEscape(markup), user)
	const chosen = post + "~/run&partition=science-nodes&account=physics&qos=long"
	_, checked, _ := w.do(chosen, user)
	key := regexp.MustCompile(`(?s)name="key" value="([^"]+)".*selected>science-nodes<`).FindStringSubmatch(checked)
	if key == nil {
		t.Fatalf("the check has lost the choice:\n%s", checked)
	}
	w.want(200, "has changed since the check", post+"~/run&key="+key[1], user)
	w.want(303, "", chosen+"&key="+key[1], user)
	w.awaitPage("/jobs/1", `>science-nodes<.*<dd>long<.*--partition=science-nodes.*`+account.HomeDir+"/run", user)
}

func TestConsoleTimelineNamesJobsAndTimes(t *testing.T) {
	t.Parallel()
	w := consoleWith(t, "")
	newSwarm(t, w.cluster, 1, func(int, *wire.RegisterNode) {})
	w.cluster.admin("submit", "-J", "train", "-t", "60", "--wrap", "true")
	w.awaitPage("/timeline", `class="phone">train<.*</time> – <time.*<h2>Forecast`, w.bearer("daemon"))
}
