//go:build kubelet

package kubelet

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/client-go/kubernetes"
)

var controllers = []string{"rowel-0", "rowel-1", "rowel-2"}

// TestWithARealKubelet runs its steps in order on one cluster, because starting it takes minutes.
func TestWithARealKubelet(t *testing.T) {
	c := newCluster(t)
	c.deploy()
	for _, step := range []struct {
		name string
		run  func(*cluster)
	}{
		{"three replicas cold-start", coldStart},
		{"a controller without quorum leaves only rowel-client", loseQuorum},
		{"deleting the leader leaves a controller ready", deleteLeader},
		{"a dead core exits with 70 and is restarted", killCore},
		{"a controller with a lost volume is replaced", loseVolume},
		{"an agent enrols and runs a job", runOnAgent},
		{"RowelJobs run as pods", runAsPods},
		{"a controller that is scaled away leaves the cluster", scaleDown},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(c.in(t)) }) {
			return
		}
	}
}

func coldStart(c *cluster) {
	c.untilReady(controllers...)
	c.exec(`rights { admins = ["rowel-operator"] }`, "apply", "-", "--yes")
	c.login("rowel-operator")
	c.untilHealthy(controllers...)
	for _, pod := range controllers {
		var log string
		c.until(pod+" has loaded the policy", func() bool {
			log = c.kubectl("logs", pod)
			return strings.Contains(log, "policy loaded") || strings.Contains(log, "compiling")
		})
		if strings.Contains(log, "compiling") {
			c.t.Errorf("%s did not use the compiled policy on its volume:\n%s", pod, log)
		}
	}
	c.expectRestarts("0 0 0")
	c.shell("grep -q 'BEGIN CERTIFICATE' /proc/$(pidof rowel | cut -d' ' -f1)/root/etc/ssl/certs/ca-certificates.crt")
}

func (c *cluster) expectRestarts(want string) {
	c.t.Helper()
	if got := c.get("pods "+strings.Join(controllers, " "), "{.items[*].status.containerStatuses[0].restartCount}"); got != want {
		c.t.Errorf("the controllers' restart counts are %s, want %s", got, want)
	}
}

func loseQuorum(c *cluster) {
	isolated := c.leader()
	address := c.address(isolated)
	filter := "for side in -s -d; do iptables -w %s FORWARD $side " + address + " -p tcp -m multiport --ports 6821 -j DROP; done"
	c.shell(fmt.Sprintf(filter, "-I"))
	c.untilReady(slices.DeleteFunc(slices.Clone(controllers), func(pod string) bool { return pod == isolated })...)
	if got := c.endpoints("rowel"); !slices.Equal(got, controllers) {
		c.t.Errorf("the headless Service has %v, want all controllers", got)
	}
	dns := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(hostAddress, "53"))
	}}
	if got, err := dns.LookupHost(c.t.Context(), isolated+".rowel.rowel.svc.cluster.local."); !slices.Equal(got, []string{address}) {
		c.t.Errorf("%s resolves to %v (%v), want %s", isolated, got, err, address)
	}
	c.shell(fmt.Sprintf(filter, "-D"))
	c.untilHealthy(controllers...)
	c.expectRestarts("0 0 0")
}

// deleteLeader watches every change of rowel-client's endpoints.
func deleteLeader(c *cluster) {
	leader := c.leader()
	options := slicesOf("rowel-client")
	options.ResourceVersion = "0" // with etcd 3.4, a watch from the most recent version times out
	changes, err := kubernetes.NewForConfigOrDie(c.plane.Config).DiscoveryV1().EndpointSlices("rowel").Watch(c.t.Context(), options)
	c.check(err)
	result := make(chan []int)
	go func() {
		var counts []int
		for change := range changes.ResultChan() {
			if slice, ok := change.Object.(*discoveryv1.EndpointSlice); ok {
				counts = append(counts, len(readyPods(slice)))
			}
		}
		result <- counts
	}()
	c.kubectl("delete", "pod", leader, "--timeout", timeout.String())
	c.untilHealthy(controllers...)
	changes.Stop()
	counts := <-result
	c.t.Logf("ready controllers: %v", counts)
	if slices.Contains(counts, 0) || !slices.Contains(counts, 2) || counts[len(counts)-1] != 3 {
		c.t.Error("want the count to fall, never to 0, and to return to 3")
	}
}

func killCore(c *cluster) {
	c.shell("rm -r /volumes/data-2/raft")
	c.until("rowel-2 has been restarted", func() bool { return c.get("pod rowel-2", "{.status.containerStatuses[0].restartCount}") != "0" })
	if code := c.get("pod rowel-2", "{.status.containerStatuses[0].lastState.terminated.exitCode}"); code != "70" {
		c.t.Errorf("exit code %s, want 70", code)
	}
	c.untilHealthy(controllers...)
	c.expectRestarts("0 0 1")
}

func loseVolume(c *cluster) {
	c.kubectl("delete", "pvc/data-rowel-1", "pod/rowel-1", "--timeout", timeout.String())
	c.until("rowel-1 has the spare volume", func() bool { return c.get("pvc data-rowel-1", "{.spec.volumeName}") == "data-3" })
	c.untilHealthy(controllers...)
}

func runOnAgent(c *cluster) {
	c.kubectl("create", "secret", "generic", "rowel-join-token", "--from-literal", "token="+c.exec("", "join-token", "agent", "n1"))
	c.kubectl("label", "node", "guest", "rowel.dev/agent=true")
	c.until("n1 has registered", func() bool { return strings.Contains(c.ask("nodes"), "n1") })

	// The next pod must find its key on the node.
	c.kubectl("delete", "secret", "rowel-join-token")
	c.kubectl("delete", "pod", "-l", "app.kubernetes.io/name=rowel-agent", "--timeout", timeout.String())
	c.until("the new agent pod is running", func() bool {
		return c.get("pods -l app.kubernetes.io/name=rowel-agent", "{.items[*].status.phase}") == "Running"
	})

	c.login("ann")
	c.rowel("run", "--job-name", "groups", "--chdir", "/home/ann", "--retry-timeout", timeout.String(), "--", "/bin/sh", "-c", "id -Gn >groups")
	if got := c.shell("cat /volumes/home/ann/groups"); got != "ann physics\n" {
		c.t.Errorf("the job had the groups %q, want ann's", got)
	}
	var record string
	c.until("sacct has the job's end", func() bool {
		record = c.rowel("sacct", "--allocations", "--noheader", "--parsable2", "--format", "JobName,User,NodeList,ExitCode,State")
		return !strings.HasSuffix(record, "|RUNNING\n") && !strings.HasSuffix(record, "|COMPLETING\n")
	})
	if want := "groups|ann|n1|0:0|COMPLETED\n"; record != want {
		c.t.Errorf("sacct prints %q, want %q", record, want)
	}
}

func runAsPods(c *cluster) {
	c.login("rowel-operator")
	c.kubectl("label", "node", "guest", "rowel.dev/runs-jobs=true")
	c.kubectl("scale", "deployment", "rowel-operator", "--replicas", "1")
	c.kubectl("create", "namespace", "jobs")
	c.kubectl("label", "namespace", "jobs", "pod-security.kubernetes.io/enforce=restricted")

	c.submit("hello", "command: [echo, hello from a pod]")
	c.expectEnd("hello", "COMPLETED")
	if out := c.ask("logs", c.get("-n jobs roweljob hello", "{.status.jobID}")); !strings.Contains(out, "hello from a pod") {
		c.t.Errorf("the job's output is %q", out)
	}

	c.submit("late", "command: [sleep, '3600'], timeLimit: 30s")
	c.expectEnd("late", "TIMEOUT")

	c.submit("deleted", "command: [sleep, '3600'], requeue: false")
	var selector string
	c.until("the job's pod is running", func() bool {
		selector = "rowel.dev/job=" + c.get("-n jobs roweljob deleted", "{.status.jobID}")
		return c.get("-n jobs pods -l "+selector, "{.items[*].status.phase}") == "Running"
	})
	c.kubectl("-n", "jobs", "delete", "pods", "-l", selector, "--timeout", timeout.String())
	c.expectEnd("deleted", "NODE_FAIL")
}

func (c *cluster) submit(name, fields string) {
	c.t.Helper()
	c.kubectl("-n", "jobs", "apply", "-f", c.write(name+".yaml", fmt.Sprintf(`apiVersion: rowel.dev/v1alpha1
kind: RowelJob
metadata: {name: %s}
spec: {image: "localhost/shell:test", %s}
`, name, fields)))
}

func (c *cluster) expectEnd(job, state string) {
	c.t.Helper()
	c.until("RowelJob "+job+" has finished", func() bool {
		conditions := c.get("-n jobs roweljob "+job, `{.status.conditions[?(@.status=="True")].type}`)
		return strings.Contains(conditions, "Complete") || strings.Contains(conditions, "Failed")
	})
	got := c.get("-n jobs roweljob "+job, "{.status.state}: {.status.message}")
	if c.t.Log(got); !strings.HasPrefix(got, state+":") {
		c.t.Errorf("RowelJob %s: want the state %s", job, state)
	}
}

func scaleDown(c *cluster) {
	c.kubectl("scale", "statefulset", "rowel", "--replicas", "1")
	c.untilHealthy("rowel-0")
	if got := c.get("pvc data-rowel-1 data-rowel-2", "{.items[*].status.phase}"); got != "Bound Bound" {
		c.t.Errorf("the claims of the removed controllers are %q", got)
	}
}
