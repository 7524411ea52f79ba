package controller

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestDashboardAndAlertsNameOnlyMetricsOfTheManual, which are those that are served.
func TestDashboardAndAlertsNameOnlyMetricsOfTheManual(t *testing.T) {
	manual := readFile(t, "../../docs/reference/metrics.md")
	for _, path := range []string{"../../deploy/grafana/rowel.json", "../../deploy/prometheus/alerts.yaml"} {
		names := regexp.MustCompile(`rowel_\w+`).FindAllString(readFile(t, path), -1)
		if len(names) == 0 {
			t.Errorf("%s names no metrics", path)
		}
		for _, name := range names {
			if !strings.Contains(manual, "| "+strings.TrimSuffix(name, "_bucket")+" |") {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}
}

func TestDashboardIsJSON(t *testing.T) {
	if !json.Valid([]byte(readFile(t, "../../deploy/grafana/rowel.json"))) {
		t.Error("it is not")
	}
}

func TestAlertsSpeakWhenTheyShould(t *testing.T) {
	promtool := testenv.Program(t, "promtool", "prometheus")
	for _, words := range [][]string{{"check", "rules", "alerts.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		check := exec.Command(promtool, words...)
		check.Dir = "../../deploy/prometheus"
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}
}

func TestSystemdTakesTheUnits(t *testing.T) {
	analyze := testenv.Program(t, "systemd-analyze", "systemd")
	for _, name := range []string{"rowel-controller.service", "rowel-agent.service", "rowel-jobs.service", "rowel-shutdown.service", "rowel-web.service"} {
		// It looks for the program, which may not be installed here.
		unit := strings.ReplaceAll(readFile(t, "../../deploy/systemd/"+name), "/usr/bin/rowel", "/bin/true")
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(analyze, "verify", "--man=no", file).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
