package test

import (
	"regexp"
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
