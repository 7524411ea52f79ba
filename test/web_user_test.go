package test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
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
	pages := []string{"/", "/nodes", "/timeline?partition=main"}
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
	w := consoleWith(t, "")
	c := w.cluster
	c.addAgent("n1", 2)
	owner := "Authorization: Bearer " + w.ownToken()
	awaitQueue := func(only ...string) {
		eventually(t, hangTimeout, "finished elements have left the queue", func() bool {
			jobs, err := c.client.Jobs(t.Context(), client.JobFilter{All: true})
			return err == nil && slices.EqualFunc(jobs, only, func(j *core.Job, id string) bool { return j.DisplayID() == id })
		})
	}
	const script = "#!/bin/sh\n# secret-script\ntest $SLURM_ARRAY_TASK_ID = 1 && exit\n" +
		"until test -e go; do sleep 0.1; done\ntest -e fixed\n"
	c.admin("submit", "--array", "1-2", writeFile(t, c.dir, "sweep.sh", script, 0o755))
	awaitQueue("1_2")
	w.editSpec(func(spec *core.ClusterSpec) { spec.Jobs.StoreScripts = true })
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
