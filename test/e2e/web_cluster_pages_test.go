package e2e

import (
	"regexp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

// prepareClusterPages gives a busyConsole what testdata/browser/cluster.js looks at, and checks what needs no browser.
func (w *webServer) prepareClusterPages(token string) {
	w.editSpec(func(spec *core.ClusterSpec) { addFuture(spec, time.Now().Truncate(time.Minute)) })
	job := func(name, user, partition string, limit time.Duration) core.Submission {
		s := w.cluster.script(name, "true")
		s.Spec.User, s.Spec.UID, s.Spec.Account, s.Spec.QOS = user, core.DelegatedUID, "vision", "capped"
		s.Spec.Partition, s.Spec.TimeLimit, s.Spec.CPUsPerTask = partition, limit, 4
		return s
	}
	licensed := job("secret"+markup, "daemon", "cpu", time.Hour)
	licensed.Spec.Terms = &core.Terms{Licenses: "matlab:3"}
	ids := w.cluster.submit(licensed, job("outlasts", "bin", "gpu", 30*time.Hour), job("exported", "bin", "spare", time.Hour))
	w.cluster.admin("plugin", "install", testguest.File(w.t, "plugins/automation/export"))
	w.cluster.admin("plugin", "activate", "export", "--grant", "command:export") // which no controller has, so that runs fail
	w.cluster.admin("cancel", ids[2].String())

	admin := "Authorization: Bearer " + token
	for path, pattern := range map[string]string{
		"/jobs/" + ids[1].String():                          `Expected start</dt><dd><time[^,]*, [^,]*, in 1d [34]h`, // after the maintenance
		"/timeline?state=planned&partition=gpu&sort=-event": `outlasts<.*\s*<td>starts in 1d [34]h`,
		"/limits?kind=licenses":                             `matlab[\s\S]*>3<.*>25<.*>22<`,
		"/automations":                                      `>retrying</span>`,
	} {
		eventually(w.t, hangTimeout, path+" shows "+pattern, func() bool {
			_, page, _ := w.do("GET "+path, admin)
			return regexp.MustCompile(pattern).MatchString(page)
		})
	}
	for path, status := range map[string]int{
		"/timeline?period=x": 400, "/timeline?resource=x": 400, "/timeline?state=x": 400, "/timeline?partition=x": 404,
		"/timeline?nodes=z+a": 200, "/timeline?partition=spare": 200, "/partitions/x": 404, "/reservations/x": 404,
		"/nodes?reservation=x": 404, "/limits?kind=x": 400, "/automations?state=x": 400, "/usage?sort=x": 400,
	} {
		w.want(status, "", "GET "+path, admin)
	}
	w.want(400, "no run is selected", "POST /automations/skip", admin)
	w.want(409, "no run to replay", "POST /automations/replay state=failed", admin)
	w.want(404, "", "POST /automations/split state=retrying", admin)
	w.checkClusterPagesArePrivate(admin)
}

// checkClusterPagesArePrivate asks as a user while the results of an admin and of the job's owner are in the cache.
func (w *webServer) checkClusterPagesArePrivate(admin string) {
	const refresh = "Rowel-Refresh: true"
	bearer := func(name string) string {
		_, secret := w.token(client.TokenRequest{Name: name})
		return "Authorization: Bearer " + secret
	}
	owner, other := bearer("daemon"), bearer("bin")
	for path, text := range map[string]string{"/automations": "retrying", "/automations/actions": "export@"} {
		w.want(200, text, "GET "+path, admin)
		w.want(200, "!"+text, "GET "+path, other, refresh)
	}
	w.want(403, "operator role", "POST /automations/skip state=retrying", other)
	for _, others := range []string{core.OthersRedacted, core.OthersHidden, ""} {
		w.editSpec(func(spec *core.ClusterSpec) { spec.Rights.OthersJobs = others })
		for _, path := range []string{"/timeline?partition=cpu&sort=user", "/limits"} {
			w.want(200, "daemon", "GET "+path, admin)
			w.want(200, "daemon", "GET "+path, owner, refresh)
			w.want(200, map[bool]string{true: "daemon", false: "!daemon"}[others == ""], "GET "+path, other, refresh)
		}
	}
}

func (w *webServer) editSpec(change func(*core.ClusterSpec)) {
	root := w.cluster.leader().root()
	spec, index, err := root.Spec(w.t.Context())
	if err == nil {
		change(spec)
		_, err = root.ReplaceSpec(w.t.Context(), spec, index, false)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.settle()
}

func addFuture(spec *core.ClusterSpec, now time.Time) {
	in := func(hours time.Duration) time.Time { return now.Add(hours * time.Hour) }
	day := core.Duration(24 * time.Hour)
	spec.Licenses = "ansys:10,matlab:25"
	spec.Partitions = append(spec.Partitions, core.Partition{
		Name: "spare", Nodes: "x[1-4]", State: core.PartitionDown, MaxTime: day, MaxNodes: 2, QOS: "capped",
	})
	spec.QOS = []core.QOS{{Name: "normal"}, {Name: "capped", Priority: 5, Description: markup, Limits: core.Limits{
		Group:   core.Bounds{CPUs: new(uint32(64)), MemoryMiB: new(uint64(1 << 20))},
		PerUser: core.Bounds{Jobs: new(uint32(1)), Submitted: new(uint32(50))},
		PerJob:  core.Bounds{Wall: 2 * day}, Budget: "cpu=600000",
	}}}
	spec.FallbackQOS = "normal"
	physics := slices.IndexFunc(spec.Accounts, func(a core.Account) bool { return a.Name == "physics" })
	spec.Accounts[physics].Limits.Group = core.Bounds{CPUs: new(uint32(8000)), Jobs: new(uint32(100))}
	spec.Reservations = []core.Reservation{
		{Name: "firmware", Start: in(20), End: in(28), Nodes: "g[01-32]", Maintenance: true},
		{Name: "cabling", Start: in(-1), End: in(5), Nodes: "c[185-192]", Maintenance: true},
		{Name: "workshop", Start: in(-48), End: in(-40), Nodes: "c001", Users: []string{"user1"}},
		{
			Name: "course", Start: in(13), End: in(17), Repeat: day, Nodes: "c[129-176]", Licenses: "matlab:5",
			Accounts: []string{"biology"}, DenyUsers: []string{"user4"},
		},
	}
}
