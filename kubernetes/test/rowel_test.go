package test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// TestThreeControllersInPods runs a job and then a series of faults on one cluster: the overlay ha with agents and
// all components.
func TestThreeControllersInPods(t *testing.T) {
	c := newCluster(t)
	c.apply(site)
	c.untilReady(3) // requires DNS names for unready pods

	c.login("ann")
	runAsSiteUser(t, c)
	c.until("the history has the job", func() bool { return strings.Contains(c.rowel("history"), "COMPLETED") })

	overview := c.addWeb() // before the faults, because a client does not repeat "token create" after an election

	t.Run("the CronJob saves a backup that each controller can restore", func(t *testing.T) { saveBackup(t, c) })
	t.Run("a removed controller joins again on its old volume", func(t *testing.T) { returnAfterRemoval(t, c) })
	t.Run("a leader that is killed leaves others ready", func(t *testing.T) { killLeader(t, c) })
	t.Run("a controller whose disk is wiped under it ends, and joins again as a new one", func(t *testing.T) { wipeDisk(t, c) })
	t.Run("agents start a step while no controller is reachable", func(t *testing.T) { runStepWithoutControllers(t, c) })
	t.Run("without a quorum a port that answers serves nobody", func(t *testing.T) { loseQuorum(t, c, overview) })
}

// runAsSiteUser runs a step on two agent pods, as a user from rowel-accounts and in the shared file system.
func runAsSiteUser(t *testing.T, c *cluster) {
	home := filepath.Join(c.dir, "rowel-home", "ann")
	put(t, filepath.Join(home, "input"), []byte("shared"))
	c.addAgents()
	const script = `echo "$(hostname) $(id -Gn) $(cat /home/ann/input)"`
	out := c.rowel("run", "-N", "2", "--", "/bin/sh", "-c", script)
	for _, node := range []string{"n1", "n2"} {
		if want := node + " ann physics shared"; !strings.Contains(out, want) {
			t.Errorf("the job printed %q, want %q in it", out, want)
		}
	}
	if metrics, err := c.scrape(c.leader()); err != nil || !strings.Contains(metrics, "\nrowel_raft_leader 1\n") {
		t.Errorf("scrape the leader: %v\n%s", err, metrics)
	}
}

// runStepWithoutControllers proves the direct links between agent pods: the relay needs a leader.
func runStepWithoutControllers(t *testing.T, c *cluster) {
	home := filepath.Join(c.dir, "rowel-home", "ann")
	if err := os.Chown(home, 1000, 1000); err != nil {
		t.Fatal(err)
	}
	exists := func(name string) func() bool {
		return func() bool {
			_, err := os.Stat(filepath.Join(home, name))
			return err == nil
		}
	}
	c.rowel("submit", "-N", "2", "--chdir", "/home/ann", "--wrap", `/rowel run -N 2 -- touch started
		until [ -e isolated ]; do sleep 0.1; done
		/rowel run -N 2 -- sh -c 'touch $(hostname)'`)
	c.until("the job has run its first step", exists("started"))
	for host := 1; host <= 3; host++ {
		c.net.Isolate(host)
	}
	c.untilReady(0) // or the leader could still be ready after the repair, and step down only then
	put(t, filepath.Join(home, "isolated"), nil)
	c.until("the second step has run on n1", exists("n1"))
	c.until("the second step has run on n2", exists("n2"))
	c.net.Heal()
	c.untilReady(3)
}

// scrape fetches a controller's metrics from outside its pod.
func (c *cluster) scrape(p *pod) (string, error) {
	client := http.Client{Transport: &http.Transport{DialContext: c.net.Hosts[0].Dial, DisableKeepAlives: true}}
	response, err := client.Get("http://" + p.host.At(6822) + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

func killLeader(t *testing.T, c *cluster) {
	leader := c.leader()
	least := 3
	leader.kill()
	for late := time.Now().Add(30 * time.Second); time.Now().Before(late); time.Sleep(100 * time.Millisecond) {
		ready := c.ready()
		if least = min(least, ready); least < 3 && ready == 3 {
			break
		}
	}
	if least == 0 || c.ready() != 3 {
		t.Errorf("at least %d controllers were ready, %d are at the end", least, c.ready())
	}
}

func wipeDisk(t *testing.T, c *cluster) {
	wiped := c.pods[0]
	for len(wiped.codes) > 0 {
		<-wiped.codes
	}
	for _, entry := range []string{"raft", "history.db", "rowel.sock"} {
		if err := os.RemoveAll(filepath.Join(c.dir, "data-"+wiped.name, entry)); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case code := <-wiped.codes:
		if code != core.ExitCoreDied {
			t.Errorf("it exited with %d, want %d", code, core.ExitCoreDied)
		}
	case <-time.After(time.Minute):
		t.Fatal("it goes on without a store")
	}
	c.untilReady(3)
	if out := c.rowel("history"); !strings.Contains(out, "COMPLETED") {
		t.Errorf("history has lost the job:\n%s", out)
	}
}

func loseQuorum(t *testing.T, c *cluster, overview func() string) {
	left := c.pods[2]
	c.until("the console shows all controllers", func() bool { return strings.Count(overview(), ">ready<") == 3 })
	c.net.Isolate(1)
	c.net.Isolate(2)
	c.untilReady(0)
	conn, err := c.net.Hosts[0].Dial(t.Context(), "tcp", left.host.At(6817))
	if err != nil {
		t.Errorf("a TCP probe would have noticed: %v", err)
	} else {
		conn.Close()
	}
	if !left.probe(left.spec.Containers[0].LivenessProbe) {
		t.Error("it is restarted for what a restart cannot mend")
	}
	if names := c.lookup("rowel-2.rowel" + domain); len(names) != 1 {
		t.Error("the others cannot find it any more")
	}
	c.until("the console reports the lost quorum", func() bool { return strings.Contains(overview(), "There is no quorum") })
	c.net.Heal()
	c.untilReady(3)
}

// leader returns the pod that leads, by what members say.
func (c *cluster) leader() *pod {
	c.t.Helper()
	for line := range strings.Lines(c.rowel("member", "list")) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == "leader" {
			for _, p := range c.pods {
				if p.name == fields[0] {
					return p
				}
			}
		}
	}
	c.t.Fatal("nobody leads")
	return nil
}

// TestScalingAFrozenControllerUpKeepsItsJobs is the seed incident: one replica with 55 jobs,
// then three, of which two are empty.
func TestScalingAFrozenControllerUpKeepsItsJobs(t *testing.T) {
	c := newCluster(t)
	c.apply("single")
	c.untilReady(1)
	c.login("rowel-operator")
	c.rowel("submit", "--array", "0-54", "--wrap", "true")
	c.apply("ha")
	c.untilReady(3)
	if _, err := c.scrape(c.pods[0]); err == nil {
		t.Error("metrics are open to the network without the component metrics")
	}
	if out := c.rowel("queue"); !strings.Contains(out, "[0-54]") {
		t.Errorf("the 55 jobs are not all there:\n%s", out)
	}
	if out := c.rowel("member", "list"); strings.Count(out, "leader") != 1 || strings.Count(out, "rowel-") < 3 {
		t.Errorf("not one cluster of three:\n%s", out)
	}
}
