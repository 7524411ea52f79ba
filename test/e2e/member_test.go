package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// roles returns the role of each member, as `rowel member list` prints it.
func (c *cluster) roles() map[string]string {
	c.t.Helper()
	var list struct {
		Members []struct{ Name, Role string }
	}
	if err := json.Unmarshal([]byte(c.member(0, "list", "--json")), &list); err != nil {
		c.t.Fatal(err)
	}
	roles := make(map[string]string)
	for _, m := range list.Members {
		roles[m.Name] = m.Role
	}
	return roles
}

// mustRefuse fails the test if the controller serves anything but its own status.
func (c *cluster) mustRefuse(r *replica) {
	c.t.Helper()
	client, err := api.New([]string{r.api}, api.WithRetryTimeout(100*time.Millisecond))
	if err != nil {
		c.t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Jobs(c.t.Context(), api.JobFilter{Stale: true}); core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "was removed") {
		c.t.Errorf("%s lists jobs, %v", r.name, err)
	}
	if status, err := client.Status(c.t.Context()); err != nil || status.GetReady() != "removed" {
		c.t.Errorf("%s says that it is %q, %v", r.name, status.GetReady(), err)
	}
}

// word returns what /readyz says, "" if nobody answers.
func (r *replica) word() string {
	client := http.Client{Timeout: time.Second}
	response, err := client.Get("http://" + r.probes + "/readyz")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	word, _ := io.ReadAll(response.Body)
	return strings.TrimSpace(string(word))
}

// TestOperatorChangesTheMembership goes through what `rowel member` does to a cluster of
// three, always asking a controller that does not lead first.
func TestOperatorChangesTheMembership(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	first := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.replicas), func(r *replica) bool { return r == first })
	c.replicas = append(followers, first) // the order in which the command line asks
	jobs := c.submit(c.script("kept", "true"))

	if said := c.member(0, "transfer", followers[0].name); said != followers[0].name+" is now the leader\n" {
		t.Errorf("transfer says %q", said)
	}
	c.member(0, "demote", followers[0].name) // the leader itself
	if roles := c.roles(); roles[followers[0].name] != "standby" || len(roles) != 3 {
		t.Errorf("demoted the leader, roles are %v", roles)
	}
	if said := c.member(1, "transfer", followers[0].name); !strings.Contains(said, "promote it first") {
		t.Errorf("leadership to a standby is refused with %q", said)
	}
	c.member(0, "promote", followers[0].raft)

	gone := c.leader()
	c.member(0, "remove", gone.name)
	if roles := c.roles(); len(roles) != 2 || roles[gone.name] != "" {
		t.Errorf("removed the leader %s, roles are %v", gone.name, roles)
	}
	if code := gone.wait(hangTimeout); code != 0 || !strings.Contains(gone.log.String(), "no longer a member of its cluster") {
		t.Errorf("the removed controller exits with %d", code)
	}
	if said := c.member(1, "remove", gone.name); !strings.Contains(said, "not found: the members are") {
		t.Errorf("removing who is gone is refused with %q", said)
	}

	edit(t, gone.config, "raft {", "raft {\n  on_removed = \"wait\"")
	gone.start()
	eventually(t, hangTimeout, "the removed controller says that it is", func() bool { return gone.word() == "removed" })
	c.mustRefuse(gone)
	c.member(0, "add", gone.raft)
	eventually(t, hangTimeout, "the controller has its vote back", func() bool { return c.roles()[gone.name] == "voter" && gone.ready() })
	if found, _, err := c.client.Job(t.Context(), core.JobRef{ID: jobs[0]}, false); err != nil || len(found) != 1 {
		t.Errorf("the job is gone: %v", err)
	}

	other := followers[0]
	if gone == other {
		other = followers[1]
	}
	gone.kill()
	for _, r := range slices.DeleteFunc(slices.Clone(c.replicas), func(r *replica) bool { return r == gone }) { // leader and follower
		eventually(t, hangTimeout, r.name+" warns of who is silent", func() bool {
			stdout, _, _ := cli(t, c, "", "status", "--address", r.api)
			namesIt := strings.Contains(stdout, "controller "+gone.name+" at "+gone.raft+" has been unreachable for")
			return namesIt && strings.Contains(stdout, "one more failure stops the cluster")
		})
	}
	if said := c.member(1, "remove", other.name); !strings.Contains(said, gone.name+" is unreachable") {
		t.Errorf("removing a controller that quorum needs is refused with %q", said)
	}
	c.member(0, "remove", gone.name)
}

// transferLimit is what a planned change of leader may take, the command of the operator
// included.
const transferLimit = 200 * time.Millisecond

// TestPlannedTransferIsFastAndNoClientNoticesIt hands leadership round while a client
// submits jobs one after the other, and kubelets look.
func TestPlannedTransferIsFastAndNoClientNoticesIt(t *testing.T) {
	c := newCluster(t, 3, "")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	submitted := make(chan time.Duration, 1) // how long each submission took
	go func() {
		defer close(submitted)
		for {
			started := time.Now()
			_, err := c.client.Submit(ctx, api.NewRequestKey(), []core.Submission{c.script("x", "true")})
			if err != nil && ctx.Err() == nil {
				t.Errorf("submitting: %v", err)
			}
			select {
			case submitted <- time.Since(started):
			case <-ctx.Done():
				return
			}
		}
	}()
	var took []time.Duration
	longest, jobs := time.Duration(0), 0
	for range 5 {
		for range 10 {
			longest = max(longest, <-submitted)
			jobs++
		}
		started := time.Now()
		if _, err := c.client.TransferLeadership(t.Context(), ""); err != nil {
			t.Errorf("transfer: %v", err)
		}
		took = append(took, time.Since(started))
		if !slices.ContainsFunc(c.replicas, (*replica).ready) {
			t.Error("nobody is ready after a transfer")
		}
	}
	cancel()
	for range submitted { // until the client has ended
	}
	slices.Sort(took)
	t.Logf("%d transfers took %v; the slowest of %d submissions took %v", len(took), took, jobs, longest)
	if median := took[len(took)/2]; median > transferLimit {
		t.Errorf("the median transfer took %v, want at most %v", median, transferLimit)
	}
}
