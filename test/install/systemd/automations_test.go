//go:build install

package systemd

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

const automations = "plugins/automations.md"

func activateExport(t *testing.T, m *machine) {
	m.sh(t, block(t, automations, "rowel plugin activate export"))
	m.deactivateLater(t, "export")
}

func exportToFile(t *testing.T, m *machine) {
	m.configure(t, block(t, automations, "jobs.jsonl"))
	activateExport(t, m)
	m.runJob(t, "-J exported")
	m.until(t, "jq -r .name /var/log/rowel/jobs.jsonl", "exported")
	m.sh(t, asUser("test ! -r /var/log/rowel/jobs.jsonl"))
}

// exportToWebhook also skips and replays a record that the receiver rejects.
func exportToWebhook(t *testing.T, m *machine) {
	m.sh(t, `openssl req -x509 -newkey ed25519 -noenc -subj /CN=portal.example.org -keyout portal.key -out portal.pem
		cat portal.pem >>/etc/ssl/certs/ca-certificates.crt`)
	pem, err := m.run("cat portal.pem portal.key", "")
	must(t, err)
	certificate, err := tls.X509KeyPair([]byte(pem), []byte(pem))
	must(t, err)
	var repaired, received atomic.Bool
	portal := &httptest.Server{Listener: m.listen(t, "127.0.0.1:443"), TLS: &tls.Config{Certificates: []tls.Certificate{certificate}}}
	portal.Config = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part is not valid JSON
		if !repaired.Load() || json.Unmarshal(body, new([]any)) != nil || r.Header.Get("Idempotency-Key") == "" {
			w.WriteHeader(http.StatusBadRequest)
		} else if bytes.Contains(body, []byte("posted")) {
			received.Store(true)
		}
	})}
	portal.StartTLS()
	defer portal.Close()

	m.configure(t, block(t, automations, "portal.example.org"))
	activateExport(t, m)
	m.runJob(t, "-J posted")
	m.until(t, "rowel plugin runs export --state retrying", "error: 400")
	commands := strings.Split(strings.TrimSpace(block(t, automations, "--replay")), "\n")
	m.sh(t, strings.Join(commands[:len(commands)-1], "\n"), "posted")
	repaired.Store(true)
	m.sh(t, commands[len(commands)-1])
	eventually(t, func() error {
		if !received.Load() {
			return errors.New("the portal has not received the job")
		}
		return nil
	})
}

func budget(t *testing.T, m *machine) {
	m.configure(t)
	m.sh(t, "rowel export >before.hcl; sacctmgr -i add account physics; sacctmgr -i add user ada account=physics")
	t.Cleanup(func() { m.sh(t, "scancel -u ada; rowel apply before.hcl --yes") })
	m.activate(t, "budget", block(t, automations, "cpu_hours"), grantsOf(t, "budget")...)
	m.runJob(t, "-A physics -t 1")
	m.until(t, "rowel plugin state show budget", "physics")
	m.sh(t, asUser("sbatch -A physics -c 2 -t 3000-0 --wrap true"))
	m.until(t, "squeue -h -o %r", "AssocGrpCPUMinutesLimit")
}

func idleAndMail(t *testing.T, m *machine) {
	m.sh(t, "postconf myhostname=n1.example.org myorigin=localhost mydestination=localhost inet_interfaces=loopback-only; systemctl start postfix")
	m.configure(t, span(t, "slurm.md", "mail { program"))
	m.runJob(t, "-J mailed --mail-type END")
	m.until(t, "cat /var/mail/ada", "Name=mailed Ended")

	m.activate(t, "idle", `{"warn_seconds": 2, "grace_seconds": 2, "interval_seconds": 1}`, grantsOf(t, "idle")...)
	m.sh(t, asUser("sbatch -J sleeper --wrap 'sleep 600'"))
	m.until(t, "sacct -a -X --name sleeper -o state", "CANCELLED")
	m.until(t, "cat /var/mail/ada", "Name=sleeper", "idle")
}
