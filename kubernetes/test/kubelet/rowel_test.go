//go:build kubelet

package kubelet

import (
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

const repository = "../../.."

// healthyVoter matches a row of `rowel member list`.
var healthyVoter = regexp.MustCompile(` (leader|voter) +ok `)

// deploy installs Rowel as docs/kubernetes.md describes it.
func (c *cluster) deploy() {
	c.rowel("tls", "init", "rowel")
	c.rowel("tls", "issue", "controller", "rowel-[0-4]")
	c.rowel("tls", "issue", "user", "rowel-operator")
	c.rowel("tls", "issue", "user", "ann")
	c.kubectl("create", "namespace", "rowel")
	c.createSecret("rowel-tls", "ca.pem", "rowel-[0-9]*")
	c.createSecret("rowel-ca-key", "ca.key")
	c.createSecret("rowel-operator-tls", "ca.pem", "rowel-operator.*")
	c.kubectl("apply", "-k", c.overlay())
}

func (c *cluster) createSecret(name string, patterns ...string) {
	args := []string{"create", "secret", "generic", name}
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(c.dir, "tls", pattern))
		c.check(err)
		args = append(args, "--from-file", strings.Join(files, ","))
	}
	c.kubectl(args...)
}

// overlay copies testdata/overlay and its bases, and raises the controllers' timeouts in the copy.
func (c *cluster) overlay() string {
	const overlay = "kubernetes/test/kubelet/testdata/overlay"
	for _, dir := range []string{"deploy/kubernetes", "kubernetes/test/testdata/site", overlay} {
		c.check(os.CopyFS(filepath.Join(c.dir, dir), os.DirFS(filepath.Join(repository, dir))))
	}
	const config = "deploy/kubernetes/ha/config.hcl"
	shipped, err := os.ReadFile(filepath.Join(c.dir, config))
	c.check(err)
	c.write(config, strings.Replace(string(shipped), "raft {\n", `plugins { deadline = "2m" }

raft {
  heartbeat_timeout = "10s"
  election_timeout  = "10s"
  stall_timeout     = "1m"
`, 1))
	return filepath.Join(c.dir, overlay)
}

// rowel runs the image's program outside the guest.
func (c *cluster) rowel(args ...string) string {
	c.t.Helper()
	program, err := filepath.Abs(repository + "/bin/static/rowel")
	c.check(err)
	return c.run(program, args...)
}

// login connects later commands to rowel-client, as a user.
func (c *cluster) login(user string) {
	c.t.Helper()
	address := net.JoinHostPort(c.get("service rowel-client", "{.spec.clusterIP}"), "6817")
	c.ask("login", address, "--ca", "tls/ca.pem", "--cert", "tls/"+user+".pem", "--key", "tls/"+user+".key")
}

// ask runs a command that calls the cluster, and lets it retry while no controller is ready.
func (c *cluster) ask(args ...string) string {
	c.t.Helper()
	return c.rowel(append(args, "--retry-timeout", timeout.String())...)
}

// exec runs a rowel command in the pod rowel-0, as an admin. Under emulation this takes much longer than ask.
func (c *cluster) exec(input string, args ...string) string {
	c.t.Helper()
	command := []string{"-n", "rowel", "exec", "-i", "rowel-0", "--", "/rowel"}
	out, err := c.plane.Kubectl(input, slices.Concat(command, args, []string{"--retry-timeout", timeout.String()})...)
	c.check(err)
	return out
}

// endpoints returns the sorted names of the pods to which a Service sends traffic.
func (c *cluster) endpoints(service string) []string {
	c.t.Helper()
	list, err := kubernetes.NewForConfigOrDie(c.plane.Config).DiscoveryV1().EndpointSlices("rowel").List(c.t.Context(), slicesOf(service))
	c.check(err)
	var pods []string
	for i := range list.Items {
		pods = append(pods, readyPods(&list.Items[i])...)
	}
	slices.Sort(pods)
	return pods
}

func slicesOf(service string) metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + service}
}

func readyPods(slice *discoveryv1.EndpointSlice) (pods []string) {
	for _, endpoint := range slice.Endpoints {
		if *endpoint.Conditions.Ready {
			pods = append(pods, endpoint.TargetRef.Name)
		}
	}
	return pods
}

func (c *cluster) untilReady(pods ...string) {
	c.t.Helper()
	c.until("rowel-client has "+strings.Join(pods, ", "), func() bool { return slices.Equal(c.endpoints("rowel-client"), pods) })
}

// untilHealthy waits until exactly these controllers are ready and vote.
func (c *cluster) untilHealthy(pods ...string) {
	c.t.Helper()
	c.untilReady(pods...)
	c.until("they are the voters", func() bool {
		members := c.ask("member", "list")
		return strings.Count(members, "\nrowel-") == len(pods) && len(healthyVoter.FindAllString(members, -1)) == len(pods)
	})
}

func (c *cluster) address(pod string) string { return c.get("pod "+pod, "{.status.podIP}") }

// leader finds the leader by scraping the controllers' metrics from outside their pods.
func (c *cluster) leader() (leader string) {
	c.t.Helper()
	c.until("a controller's metrics say that it leads", func() bool {
		return slices.ContainsFunc(c.endpoints("rowel-client"), func(pod string) bool {
			response, err := (&http.Client{Transport: &http.Transport{}, Timeout: timeout}).Get("http://" + net.JoinHostPort(c.address(pod), "6822") + "/metrics")
			c.check(err)
			defer response.Body.Close()
			text, err := io.ReadAll(response.Body)
			c.check(err)
			leader = pod
			return strings.Contains(string(text), "\nrowel_raft_leader 1\n")
		})
	})
	return leader
}
