package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/api"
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
	w.client, err = api.NewClient(w.addresses(), 30*time.Second)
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

// waitFor waits for d or for ctx and reports whether ctx still lasts.
func waitFor(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
