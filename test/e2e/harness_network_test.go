package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/network"
)

// wired is a cluster whose controllers are alone on their machines as far as the network
// goes. Clients reach each of them over its Unix socket whatever the network does, and
// the controllers reach each other over the network only.
type wired struct {
	*cluster
	net    *network.Network
	settle time.Duration // a new replica's stabilization_time
	raft   string        // more keys of the raft block

	withMetrics bool // the controllers serve them

	prepare func(host int) error // called on the thread that starts a daemon; may be nil
}

// newWired lays out n controllers that are not configured yet, with their data on the disks, as far as there
// are any.
func newWired(t testing.TB, n int, disks ...*disk) *wired {
	t.Helper()
	return newWiredOn(t, network.New(t, n), n, disks...)
}

// newWiredOn is newWired on the first n hosts of a network.
func newWiredOn(t testing.TB, net *network.Network, n int, disks ...*disk) *wired {
	t.Helper()
	dir, err := os.MkdirTemp("", "rowel-") // short: a socket's path has a limit
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	w := &wired{cluster: &cluster{t: t, dir: dir}, net: net, settle: time.Second}
	for i, h := range w.net.Hosts[:n] {
		r := &replica{name: fmt.Sprintf("ctl-%d", i+1), raft: h.At(6821), probes: h.At(6823), metrics: h.At(6822)}
		r.data = filepath.Join(dir, r.name)
		if i < len(disks) {
			r.data = filepath.Join(disks[i].path, r.name)
		}
		r.api = "unix:" + filepath.Join(r.data, "rowel.sock")
		w.replicas = append(w.replicas, r)
	}
	w.client, err = api.New(w.addresses(), api.WithRetryTimeout(30*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.client.Close)
	return w
}

// newWiredCluster starts n controllers as one cluster, with more keys in the raft block.
func newWiredCluster(t testing.TB, n int, raft string, disks ...*disk) *wired {
	t.Helper()
	w := newWired(t, n, disks...)
	w.raft = raft
	for i := range w.replicas {
		w.configure(i, w.all()...)
		w.start(i)
	}
	w.awaitReady(w.all()...)
	return w
}

func (w *wired) all() []int {
	var all []int
	for i := range w.replicas {
		all = append(all, i)
	}
	return all
}

// configure writes the configuration of a controller with these as its peers: none for a
// cluster of one.
func (w *wired) configure(i int, peers ...int) {
	w.t.Helper()
	r, h := w.replicas[i], w.net.Hosts[i]
	raft := fmt.Sprintf("raft {\n  listen = %q\n  stabilization_time = %q\n  %s\n", r.raft, w.settle, w.raft)
	if len(peers) > 0 {
		var addresses []string
		for _, p := range peers {
			addresses = append(addresses, w.replicas[p].raft)
		}
		raft += fmt.Sprintf("  peers = %s\n", hclList(addresses))
	}
	metrics := "enabled = false"
	if w.withMetrics {
		metrics = fmt.Sprintf("listen = %q", r.metrics)
	}
	text := fmt.Sprintf("name = %q\ndata_dir = %q\n%s\napi { listen = %q }\nprobes { listen = %q }\nmetrics { %s }\n%s}\n",
		r.name, r.data, w.secure.settings("controller", r.name), h.At(6817), r.probes, metrics, raft)
	r.config = writeFile(w.t, w.dir, r.name+".hcl", text, 0o644)
}

// start runs a controller on its machine.
func (w *wired) start(i int) {
	w.t.Helper()
	r := w.replicas[i]
	lendMachineCode(w.t, r.data)
	w.launch(i, func() {
		if r.process == nil {
			r.process = startVersion(w.t, cmp.Or(w.binary, rowel), r.name, "controller", "-config", r.config)
		} else {
			r.process.start()
		}
	})
}

// launch calls a function that starts the daemon of a host.
func (w *wired) launch(host int, start func()) {
	w.t.Helper()
	err := w.net.Hosts[host].Run(func() error {
		if w.prepare != nil {
			if err := w.prepare(host); err != nil {
				return err
			}
		}
		start()
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

// readyz returns the word of a controller's /readyz, asked on its own machine, or "" if
// nobody answers.
func (w *wired) readyz(i int) string {
	client := http.Client{
		Timeout:   time.Second,
		Transport: &http.Transport{DialContext: w.net.Hosts[i].Dial, DisableKeepAlives: true},
	}
	response, err := client.Get("http://" + w.replicas[i].probes + "/readyz")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	word, _ := io.ReadAll(io.LimitReader(response.Body, 64))
	if (string(word) == "ok") != (response.StatusCode == http.StatusOK) {
		w.t.Errorf("/readyz of %s says %q with status %d", w.replicas[i].name, word, response.StatusCode)
	}
	return string(word)
}

func (w *wired) awaitReady(replicas ...int) {
	w.t.Helper()
	for _, i := range replicas {
		w.awaitWord(i, "ok")
	}
}

func (w *wired) awaitWord(i int, word string) {
	w.t.Helper()
	last := ""
	defer func() {
		if last != word {
			w.t.Logf("/readyz of %s says %q", w.replicas[i].name, last)
		}
	}()
	eventually(w.t, hangTimeout, fmt.Sprintf("/readyz of %s says %q", w.replicas[i].name, word), func() bool {
		last = w.readyz(i)
		return last == word
	})
}

// leads returns the index of the controller that says it leads, -1 for none.
func (w *wired) leads() int {
	for i, r := range w.replicas {
		if r.process != nil && r.leads() {
			return i
		}
	}
	return -1
}

// holding is what a cluster must never lose: who it is and what it has acknowledged.
type holding struct {
	cluster string
	jobs    []core.JobID
}

// newTrio returns a cluster of three that holds jobs.
func newTrio(t *testing.T) (*wired, *holding) {
	t.Helper()
	w := newWiredCluster(t, 3, "")
	held := w.queue(0, 20)
	return w, &held
}

// stop ends a controller as an operator does.
func (w *wired) stop(i int) {
	w.t.Helper()
	if code := w.replicas[i].stop(); code != core.ExitOK {
		w.t.Fatalf("%s exited %d on SIGTERM", w.replicas[i].name, code)
	}
}

// wipe removes the data of a controller that does not run.
func (w *wired) wipe(i int) {
	w.t.Helper()
	w.replicas[i].log.reset() // what the server before it said is not this one's
	if err := os.RemoveAll(w.replicas[i].data); err != nil {
		w.t.Fatal(err)
	}
}

// clientOf returns a client that knows one controller.
func (w *wired) clientOf(i int) *api.Client {
	w.t.Helper()
	client, err := api.New([]string{w.replicas[i].api}, api.WithRetryTimeout(10*time.Second))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(client.Close)
	return client
}

// status is what a controller says of itself.
func (w *wired) status(i int) *wire.StatusResponse {
	w.t.Helper()
	client := w.clientOf(i)
	var status *wire.StatusResponse
	eventually(w.t, hangTimeout, w.replicas[i].name+" tells its status", func() bool { // it may not listen yet
		var err error
		status, err = client.Status(w.t.Context())
		return err == nil
	})
	return status
}

// queue has the controllers at these indexes take in jobs and returns what they hold now.
func (w *wired) queue(through int, n int) holding {
	w.t.Helper()
	client := w.clientOf(through)
	held := holding{cluster: w.status(through).GetClusterId()}
	for i := range n {
		submitted, err := client.Submit(w.t.Context(), api.NewRequestKey(), []core.Submission{w.script(fmt.Sprintf("queued-%d", i), "")})
		if err != nil {
			w.t.Fatalf("submit through %s: %v", w.replicas[through].name, err)
		}
		held.jobs = append(held.jobs, submitted.Jobs...)
	}
	return held
}

// checkWaits waits until a controller that belongs to no cluster says why, and makes
// sure that it takes part in nothing and takes nothing in.
func (w *wired) checkWaits(i int, why string) {
	w.t.Helper()
	r := w.replicas[i]
	eventually(w.t, hangTimeout, fmt.Sprintf("%s says that it waits: %s", r.name, why), func() bool {
		return strings.Contains(strings.Join(w.status(i).GetWarnings(), "\n"), why)
	})
	w.awaitWord(i, "joining")
	// The probe can answer before the first look at the peers is logged.
	eventually(w.t, hangTimeout, "the log of "+r.name+" says why it waits: "+why, func() bool {
		return strings.Contains(r.log.String(), why)
	})
	if status := w.status(i); status.GetClusterId() != "" || status.GetRole() == "leader" {
		w.t.Errorf("%s is %s of cluster %q, want a member of none", r.name, status.GetRole(), status.GetClusterId())
	}
	for _, never := range []string{"formed cluster", "leading=true"} {
		if strings.Contains(r.log.String(), never) {
			w.t.Errorf("the log of %s has %q", r.name, never)
		}
	}
	client, err := api.New([]string{r.api}, api.WithRetryTimeout(time.Nanosecond))
	if err != nil {
		w.t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Submit(w.t.Context(), api.NewRequestKey(), []core.Submission{w.script("lost", "")}); core.KindOf(err) != core.Unavailable {
		w.t.Errorf("%s answered a submission with %v, want unavailable", r.name, err)
	}
}

// checkMembers makes sure that these controllers are one cluster that all of them serve:
// the one that held what is held, and no other was formed beside it.
func (w *wired) checkMembers(held *holding, members ...int) {
	w.t.Helper()
	w.awaitReady(members...)
	for _, i := range members {
		w.checkHolds(i, held)
		log := w.replicas[i].log.String()
		if strings.Count(log, "formed cluster") > strings.Count(log, "formed cluster: cluster_id="+held.cluster) {
			w.t.Errorf("%s formed another cluster", w.replicas[i].name)
		}
	}
}

// checkHolds makes sure that a controller still serves all that the cluster held, as the
// same cluster, and that the next job gets an ID that no other one had.
func (w *wired) checkHolds(i int, held *holding) {
	w.t.Helper()
	r, client := w.replicas[i], w.clientOf(i)
	if got := w.status(i).GetClusterId(); got != held.cluster {
		w.t.Errorf("%s is of cluster %s, was of %s", r.name, got, held.cluster)
	}
	submitted, err := client.Submit(w.t.Context(), api.NewRequestKey(), []core.Submission{w.script("another", "")})
	if err != nil {
		w.t.Fatalf("submit through %s: %v", r.name, err)
	}
	if next := submitted.Jobs[0]; slices.Contains(held.jobs, next) {
		w.t.Errorf("%s gave ID %d to a second job", r.name, next)
	}
	held.jobs = append(held.jobs, submitted.Jobs...)
	jobs, err := client.Jobs(w.t.Context(), api.JobFilter{All: true})
	if err != nil {
		w.t.Fatalf("jobs of %s: %v", r.name, err)
	}
	var got []core.JobID
	for _, job := range jobs {
		got = append(got, job.ID)
	}
	slices.Sort(got)
	if !slices.Equal(got, held.jobs) {
		w.t.Errorf("%s has the jobs %v, want %v", r.name, got, held.jobs)
	}
}

// awaitVoters waits until the controllers with a vote are these, as one of them says.
func (w *wired) awaitVoters(of int, voters ...int) {
	w.t.Helper()
	var want []string
	for _, i := range voters {
		want = append(want, w.replicas[i].name+" at "+w.replicas[i].raft)
	}
	slices.Sort(want)
	eventually(w.t, hangTimeout, fmt.Sprintf("%s says that the voters are %v", w.replicas[of].name, want), func() bool {
		return slices.Equal(w.voters(of), want)
	})
}

// voters returns who has a vote, and where, as a controller says.
func (w *wired) voters(of int) []string {
	var got []string
	for _, m := range w.status(of).GetMembers() {
		if m.GetVoter() {
			got = append(got, m.GetName()+" at "+m.GetRaftAddress())
		}
	}
	slices.Sort(got)
	return got
}

// never makes sure that something does not happen for a time in which it would.
func (w *wired) never(what string, happens func() bool) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 4*time.Second) // several elections
	defer cancel()
	for waitFor(ctx, 50*time.Millisecond) {
		if happens() {
			w.t.Errorf("%s", what)
			return
		}
	}
}
