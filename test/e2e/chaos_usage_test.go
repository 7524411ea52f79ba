package e2e

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// historyBound is how long a controller's history may lack finished jobs once the cluster is complete.
const historyBound = 20 * time.Second

var chaosAccounts = []string{"physics", "chemistry", "biology"}

// addAccounts adds accounts for all users, and a login node. Usage does not decay.
func (c *chaos) addAccounts() {
	spec, seen, err := c.client.Spec(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	var memberships []core.Membership
	for _, name := range chaosAccounts {
		spec.Accounts = append(spec.Accounts, core.Account{Name: name})
		memberships = append(memberships, core.Membership{Account: name})
	}
	for _, name := range []string{"root", "tester", directoryUser} {
		spec.Users = append(spec.Users, core.User{Name: name, Accounts: memberships})
	}
	spec.Rights.LoginNodes = loginNode
	spec.Priority.HalfLife = core.Duration(core.MaxTimeLimit)
	if _, err := c.client.ReplaceSpec(c.t.Context(), spec, seen, false); err != nil {
		c.t.Fatal(err)
	}
}

// runAsOperator runs a command through the controllers' sockets, which no network fault affects.
func (c *chaos) runAsOperator(ctx context.Context, args ...string) (stdout string, err error) {
	cmd, stderr := exec.CommandContext(ctx, rowel, args...), new(bytes.Buffer)
	cmd.Env, cmd.Stderr = []string{"ROWEL_ADDR=" + strings.Join(c.addresses(), ",")}, stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("rowel %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}

// secondsByAssociation sums the lines ACCOUNT|USER|SECONDS of a command. It leaves out zeros and the accounts' totals.
func (c *chaos) secondsByAssociation(args ...string) map[string]int {
	out, err := c.runAsOperator(c.t.Context(), args...)
	if err != nil {
		c.t.Fatal(err)
	}
	sums := map[string]int{}
	for line := range strings.Lines(out) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		seconds, err := strconv.Atoi(fields[len(fields)-1])
		if err != nil || len(fields) != 3 {
			c.t.Fatalf("%s printed %q", args[0], line)
		}
		if fields[1] != "" && seconds != 0 {
			sums[fields[1]+" in "+fields[0]] += seconds
		}
	}
	return sums
}

// billedSeconds is sacct's CPU time by association. sacct also shows that of waived attempts, such as a start that the name
// service has failed, which lasts a second if it spans the beginning of one.
func (c *chaos) billedSeconds() map[string]int {
	sums := c.secondsByAssociation("sacct", "-aDXnP", "-S", "2000-01-01", "-E", "2100-01-01", "-o", "Account,User,CPUTimeRAW")
	attempts, _, err := c.client.History(c.t.Context(), api.HistoryFilter{Limit: 100_000, Attempts: true})
	if err != nil {
		c.t.Fatal(err)
	}
	for _, job := range attempts {
		seconds := int(job.Named()["cpu"]) * int(job.Elapsed(job.EndedAt).Seconds())
		if job.Failed().Waived && seconds > 0 {
			c.logf("%d CPU-seconds of job %d are waived: %s", seconds, job.ID, job.Message)
			sums[job.Spec.User+" in "+job.Spec.Account] -= seconds
		}
	}
	maps.DeleteFunc(sums, func(_ string, seconds int) bool { return seconds == 0 })
	return sums
}

// checkUsage requires that each association's usage equals the CPU time of its billed attempts in the history.
func (c *chaos) checkUsage() {
	for deadline := time.Now().Add(historyBound); ; waitFor(c.t.Context(), 2*time.Second) {
		usage := c.secondsByAssociation("sshare", "-anP", "-o", "Account,User,RawUsage")
		history := c.billedSeconds()
		if maps.Equal(usage, history) && len(usage) > 0 {
			c.logf("usage equals the history's: %v", usage)
			return
		}
		if time.Now().After(deadline) {
			c.t.Errorf("usage differs from the history's: sshare has %v, sacct %v", usage, history)
			attempts, err := c.runAsOperator(c.t.Context(), "sacct", "-aDXP", "-S", "2000-01-01", "-E", "2100-01-01",
				"-o", "JobID,JobIDRaw,JobName,User,Account,State,Start,End,CPUTimeRAW")
			writeFile(c.t, c.t.ArtifactDir(), "sacct.txt", fmt.Sprintln(attempts, err), 0o644)
			return
		}
	}
}
