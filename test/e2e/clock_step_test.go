package e2e

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/test/testenv"
)

const aDay = 24 * time.Hour

func clusterWithCAKey(t *testing.T) *cluster {
	t.Helper()
	testenv.Root(t, "run jobs with a client certificate for root")
	secure := newAuthority(t)
	secure.signs = true
	return (&cluster{t: t, dir: t.TempDir(), secure: secure}).form(1, "", "")
}

func (r *replica) readyWord() string {
	response, err := (&http.Client{Timeout: time.Second}).Get("http://" + r.probes + "/readyz")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	word, _ := io.ReadAll(response.Body)
	return strings.TrimSpace(string(word))
}

func TestClockStepLeavesNoTrace(t *testing.T) {
	t.Parallel()
	if !canShiftClock {
		testenv.Missing(t, "amd64 to shift the clock of a process")
	}
	c := clusterWithCAKey(t)
	c.addAgent("n1", 2)
	r, running := c.replicas[0], c.submit(c.script("running", untilFile("go")))[0]
	shift := func(by time.Duration, word string) {
		if err := shiftClock(r.daemon(), by); err != nil {
			t.Fatal(err)
		}
		eventually(t, hangTimeout, "/readyz says "+word, func() bool { return r.readyWord() == word })
	}
	before, _ := os.ReadFile(c.secure.file(r.name + ".pem"))
	shift(245*aDay, "ok")
	during := c.finish(c.submit(c.script("during", ""))[0], hangTimeout)
	if off := time.Since(during.SubmittedAt); off.Abs() > time.Hour {
		t.Errorf("cluster time is off by %v", -off)
	}
	time.Sleep(11 * time.Second) // the controller looks for a due renewal every 10 s
	if after, _ := os.ReadFile(c.secure.file(r.name + ".pem")); string(after) != string(before) {
		t.Fatal("the certificate was renewed by the wrong clock")
	}
	for _, by := range []time.Duration{400 * aDay, -30 * aDay} {
		shift(by, "invalid-certificate")
		shift(0, "ok")
	}
	writeFile(t, c.dir, "go", "", 0o644)
	if ended := c.finish(running, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the job ended %s: %s", ended.State, ended.Message)
	}
}

func TestControllerStartsWithAPostdatedCertificate(t *testing.T) {
	t.Parallel()
	c := clusterWithCAKey(t)
	r := c.replicas[0]
	r.kill()
	authority, err := pki.OpenAuthority(c.secure.file("ca.pem"), c.secure.file("ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(c.secure.file(r.name + ".pem"))
	certs, err := pki.ReadCertificates(text)
	if err == nil {
		text, err = authority.Renew(certs[0], pki.DefaultLifetime, time.Now().Add(245*aDay))
	}
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, c.secure.dir, r.name+".pem", string(text), 0o644)
	r.start()
	eventually(t, hangTimeout, "a TLS client accepts the controller", r.leads)
}

// After a leader's clock was ahead, cluster time stays ahead of it for hours.
func TestDelaysEndAndUsageCountsWhileClusterTimeIsAhead(t *testing.T) {
	t.Parallel()
	if !canShiftClock {
		testenv.Missing(t, "amd64 to shift the clock of a process")
	}
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	for _, by := range []time.Duration{time.Hour, 0} {
		if err := shiftClock(c.replicas[0].daemon(), by); err != nil {
			t.Fatal(err)
		}
		c.finish(c.submit(c.script("dated", ""))[0], hangTimeout)
	}
	job := c.script("requeued", `echo >>starts; test "$SLURM_RESTART_COUNT" = 2 && exec sleep 3; sleep 300`)
	job.Spec.Requeue = true
	id := c.submit(job)[0]
	for starts := 1; starts <= 2; starts++ { // the second requeue has a delay
		c.awaitFile("starts", "\n", starts)
		if _, err := c.client.Requeue(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}}}, false); err != nil {
			t.Fatal(err)
		}
	}
	ended := c.finish(id, hangTimeout)
	if ran := ended.Accounted(time.Now()); ended.State != core.JobCompleted || ran < time.Second {
		t.Errorf("the job is %s after %v, want COMPLETED after half of its 3 s", ended.State, ran)
	}
}
