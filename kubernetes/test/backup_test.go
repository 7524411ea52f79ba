package test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/rowelhq/rowel/core/pki"
)

func TestOverlaysKeepTheirVolumesAndSaveBackups(t *testing.T) {
	for _, overlay := range []string{"single", "ha"} {
		objects := build(t, overlay)
		set := of[*appsv1.StatefulSet](objects)[0]
		const deleted = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
		if policy := set.Spec.PersistentVolumeClaimRetentionPolicy; policy != nil && (policy.WhenScaled == deleted || policy.WhenDeleted == deleted) {
			t.Errorf("%s deletes claims: %+v", overlay, policy)
		}
		schedules := of[*batchv1.CronJob](objects)
		if len(schedules) != 1 {
			t.Fatalf("%s has %d CronJobs", overlay, len(schedules))
		}
		if labels.SelectorFromSet(set.Spec.Selector.MatchLabels).Matches(labels.Set(schedules[0].Spec.JobTemplate.Spec.Template.Labels)) {
			t.Errorf("%s takes the backup's pod for a controller", overlay)
		}
	}
}

// saveBackup runs the containers of the site's CronJob, and restores its file without the recovery key.
func saveBackup(t *testing.T, c *cluster) {
	keyFile := filepath.Join(c.dir, "recovery.key")
	put(t, keyFile, c.local("backup", "keygen", filepath.Join(c.dir, "rowel-tls", "recovery.pub")))
	job := of[*batchv1.CronJob](build(t, site))[0].Spec.JobTemplate.Spec.Template.Spec
	sources := c.sources(&job, "")
	sources["tls"] = withExpiredCertificate(t, sources["tls"])
	if err := os.Mkdir(sources["backups"], 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(sources["backups"], int(*job.SecurityContext.RunAsUser), -1); err != nil {
		t.Fatal(err)
	}
	for _, spec := range append(job.InitContainers, job.Containers...) {
		job.Containers = []corev1.Container{spec}
		step := newContainer(t, c.dir, c.net.Hosts[5], job.Hostname, &job, sources, resolver)
		if err := step.start(); err != nil {
			t.Fatal(err)
		}
		<-step.finished
		if code := step.process.ProcessState.ExitCode(); code != 0 {
			t.Fatalf("container %s: exit code %d\n%s", spec.Name, code, step.log)
		}
	}
	saved, _ := filepath.Glob(filepath.Join(sources["backups"], "daily-*.backup"))
	if len(saved) != 1 {
		t.Fatalf("the claim has the backups %q", saved)
	}
	if out := string(c.local("backup", "inspect", "--key-file", keyFile, saved[0])); !strings.Contains(out, "Encrypted") {
		t.Errorf("the backup is not encrypted:\n%s", out)
	}
	for _, p := range c.pods { // each has lost its key in turn, and asks the others
		key := filepath.Join(c.dir, "data-"+p.name, "backup.key")
		if err := os.Rename(key, key+".lost"); err != nil {
			t.Fatal(err)
		}
		c.local("backup", "restore", "--dry-run", "--address", c.socketOf(p), saved[0])
		if err := os.Rename(key+".lost", key); err != nil {
			t.Fatal(err)
		}
	}
}

// withExpiredCertificate returns a copy of the Secret rowel-tls as it is after a year, when rowel-0 uses a renewal.
func withExpiredCertificate(t *testing.T, secret string) string {
	t.Helper()
	old := secret + "-expired"
	if err := os.CopyFS(old, os.DirFS(secret)); err != nil {
		t.Fatal(err)
	}
	authority, err := pki.OpenAuthority(filepath.Join(old, "ca.pem"), filepath.Join(old, "ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(old, "rowel-0.pem"), filepath.Join(old, "rowel-0.key"))
	if err != nil {
		t.Fatal(err)
	}
	expired, err := authority.Renew(pair.Leaf, pki.MinLifetime, time.Now().Add(-time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	put(t, filepath.Join(old, "rowel-0.pem"), expired)
	readable(t, old)
	return old
}

func (c *cluster) socketOf(p *pod) string {
	return "unix:" + filepath.Join(c.dir, "data-"+p.name, "rowel.sock")
}

// returnAfterRemoval removes a controller as the preStop hook does. Its container then starts again on the same volume.
func returnAfterRemoval(t *testing.T, c *cluster) {
	removed := c.pods[2]
	c.local("member", "remove", removed.name, "--address", c.socketOf(c.pods[0]))
	c.until("the old data is set aside", func() bool {
		kept, _ := filepath.Glob(filepath.Join(c.dir, "data-"+removed.name, "removed-*", "raft", "raft.db"))
		return len(kept) == 1
	})
	c.until("three controllers vote", func() bool { return strings.Count(c.rowel("member", "list"), " voter ") == 2 })
	c.untilReady(3)
	c.until("the old data is deleted", func() bool {
		kept, _ := filepath.Glob(filepath.Join(c.dir, "data-"+removed.name, "removed-*"))
		return len(kept) == 0
	})
}
