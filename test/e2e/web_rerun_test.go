package e2e

import (
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func TestConsoleRerunsLastNightsJobWithItsEnvironment(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "jobs { retention = \"1s\" }\n")
	c.addAgent("n1", 4)
	w := c.startWeb("", "")
	owner := "Authorization: Bearer " + w.ownToken()
	const script = "#!/bin/sh\necho \"$LR/$HF_TOKEN\" >>ran\n[ -e repaired ]\n"
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	job := c.script("train", "")
	job.Spec.User = self.Username
	job.Payload = core.Payload{Script: []byte(script), Environment: []string{"LR=3e-4", "HF_TOKEN=secret", "PATH=/bin"}}
	c.submit(job)
	w.awaitPage("/", `train.*job 1.*exit code 1`, owner)
	eventually(t, hangTimeout, "the job has left the queue", func() bool {
		jobs, err := c.client.Jobs(t.Context(), client.JobFilter{All: true})
		return err == nil && len(jobs) == 0
	})

	w.awaitPage("/jobs/new?from=1", `may be secrets and were not stored: HF_TOKEN\.`, owner)
	writeFile(t, c.dir, "repaired", "", 0o644)
	form := url.Values{"from": {"1"}, "script": {script}, "directory": {c.dir}}
	_, checked, _ := w.do("POST /jobs/new "+form.Encode(), owner)
	key := regexp.MustCompile(`name="key" value="([^"]+)"`).FindStringSubmatch(checked)
	if key == nil || strings.Contains(checked, "no effect") {
		t.Fatalf("the check gives:\n%s", checked)
	}
	form.Set("key", key[1])
	w.want(303, "", "POST /jobs/new "+form.Encode(), owner)
	w.awaitPage("/", `their reruns have succeeded`, owner)
	w.awaitPage("/jobs/1", `submitted again as <a[^>]*>job 2</a> \(completed\)`, owner)
	if ran, _ := os.ReadFile(filepath.Join(c.dir, "ran")); string(ran) != "3e-4/secret\n3e-4/\n" {
		t.Errorf("the two runs saw %q", ran)
	}

	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `partition "main" { default = true }`+"\n"+queueInfeasible, 0o644))
	c.admin("submit", "--gpus=2", "--wrap", "true")
	w.awaitPage("/jobs", `cannot start.*<td class="n wide">2</td>.*no node fits`, owner)
}
