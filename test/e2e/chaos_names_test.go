package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// The user whom only the cluster's name service knows. That is a file for each host, which its daemon sees as /etc/passwd.
const (
	directoryUser = "ann"
	directoryUID  = 47110
)

const loginNode = "login"

const localAccounts = "root:x:0:0::/root:/bin/sh\n"

// nameRecoveryBound is how long a controller may remember a failed lookup.
const nameRecoveryBound = 10 * time.Second

func (c *chaos) passwdFile(host int) string {
	return filepath.Join(c.dir, c.hosts[host].name+".passwd")
}

// serveNames writes the accounts of hosts in place, because a mount does not follow a rename. Without the directory, a
// lookup answers "no such user", as in most outages of LDAP.
func (c *chaos) serveNames(directory bool, hosts ...int) {
	text := localAccounts
	if directory {
		text += fmt.Sprintf("%s:x:%d:%[2]d::/:/bin/sh\n", directoryUser, directoryUID)
	}
	for _, host := range hosts {
		file, err := os.OpenFile(c.passwdFile(host), os.O_WRONLY|os.O_CREATE, 0o644)
		if err == nil {
			_, err = file.WriteString(text)
			err = errors.Join(err, file.Truncate(int64(len(text))), file.Close())
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

// directoryJob returns a job of the directory's user. An empty node means any.
func (c *chaos) directoryJob(name, node string) core.Submission {
	job := c.script(name, "true")
	job.Spec.User, job.Spec.UID, job.Spec.GID, job.Spec.WorkDir = directoryUser, directoryUID, directoryUID, "/"
	job.Spec.MemoryMiB, job.Spec.Requeue, job.Spec.Terms = 64, true, &core.Terms{NodeList: node}
	return job
}

// failNameService hides a user from all controllers and one node. Meanwhile the user cancels one job, and another starts
// on that node.
func (c *chaos) failNameService(f chaosFault) func() {
	began, held := time.Now(), c.directoryJob("owned", "")
	held.Spec.Hold = true
	owned := core.JobRef{ID: c.submit(held)[0]}
	owner, hosts := c.directoryClient(), append(c.all(), f.host)
	c.serveNames(false, hosts...)
	launched := core.JobRef{ID: c.submit(c.directoryJob("launched", c.hosts[f.host].name))[0]}
	if err := c.cancelAsOwner(owner, owned); err != nil {
		c.t.Errorf("during an outage of the name service, %s cannot see and cancel job %s: %v", directoryUser, owned, err)
	}
	submitted := period{began, time.Now()}
	return func() {
		c.serveNames(true, hosts...)
		ended := time.Now()
		c.finalChecks = append(c.finalChecks, func(records jobRecords) {
			if job := records.last(launched); !c.rollbacks.touch(submitted) && job.State != core.JobCompleted {
				c.t.Errorf("job %s met an outage of the name service, and is %s: %s", launched, job.State, job.Message)
			}
			c.checkUserIsKnownAgain(owner, ended)
		})
	}
}

// directoryClient acts as the directory's user on a login node.
func (c *chaos) directoryClient() *api.Client {
	owner, err := api.New(c.addresses(), api.WithRetryTimeout(serviceBound), api.WithDelegatedUser(loginNode, directoryUser, directoryUID))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(owner.Close)
	return owner
}

func (c *chaos) cancelAsOwner(owner *api.Client, ref core.JobRef) error {
	ctx, cancel := timeout(c.t, serviceBound)
	defer cancel()
	if _, _, err := owner.Job(ctx, ref, false); err != nil {
		return err
	}
	result, err := owner.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{ref}})
	return errors.Join(append(result.Errors, err)...)
}

// checkUserIsKnownAgain has the user submit a held job, which is then cancelled.
func (c *chaos) checkUserIsKnownAgain(owner *api.Client, outageEnded time.Time) {
	job := c.directoryJob("known-again", "")
	job.Spec.Hold = true
	ctx, cancel := timeout(c.t, chaosRecovery)
	defer cancel()
	id, err := submitUntilAnswered(ctx, owner, []core.Submission{job})
	if err != nil && waitFor(ctx, time.Until(outageEnded.Add(nameRecoveryBound))) {
		id, err = submitUntilAnswered(ctx, owner, []core.Submission{job})
	}
	if err != nil {
		c.t.Errorf("%s after an outage of the name service, %s is refused: %v", time.Since(outageEnded).Round(time.Second), directoryUser, err)
		return
	}
	c.cancel(id)
}
