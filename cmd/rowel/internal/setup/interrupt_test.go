package setup

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// journey prepares hosts, and returns the command to interrupt, with the host that it changes and the others.
type journey func(t *testing.T) (command func() error, changed *testHost, others []*testHost)

// failEachStep runs a journey undisturbed, and then once for each of its steps and each outage. A repetition of the
// command must then end in the same state.
func failEachStep(t *testing.T, prepare journey) {
	testenv.Slow(t)
	t.Parallel()
	command, host, others := prepare(t)
	must(t, command())
	steps, want := host.steps, host.state(others...)
	for i, step := range steps {
		for outage, name := range map[outage]string{stepFails: "fails", killed: "is the last"} {
			t.Run(fmt.Sprint(i+1, " ", step, " ", name), func(t *testing.T) {
				t.Parallel()
				command, host, others := prepare(t)
				host.failAt, host.outage = i+1, outage
				first := command()
				host.failAt = 0
				if err := command(); err != nil {
					t.Fatalf("after %q, the repetition fails: %v", first, err)
				}
				if diff := cmp.Diff(want, host.state(others...)); diff != "" {
					t.Errorf("after %q (-undisturbed +repeated):\n%s", first, diff)
				}
			})
		}
	}
}

// found runs "rowel init" with an import that has settings for the controllers and for the node n1.
func (h *testHost) found(t *testing.T, hosts map[string][]string) ([]Invitation, error) {
	from := t.TempDir()
	for name, text := range map[string]string{
		"spec.hcl":       `partition "main" { default = true }`,
		"controller.hcl": `jobs { retention = "2h" }`,
		"agent-n1.hcl":   "# For the nodes n1\nagent { cpus = 1 }",
	} {
		must(t, os.WriteFile(filepath.Join(from, name), []byte(text), 0o644))
	}
	m := h.machine()
	m.Advertise = hostOf(h.addresses[0])
	return m.Init(t.Context(), Plan{Cluster: "prod", Port: portOf(h.addresses[0]), From: from, Hosts: hosts, TokenLife: time.Hour})
}

func TestInitCanBeRepeatedAfterAnyStep(t *testing.T) {
	failEachStep(t, func(t *testing.T) (func() error, *testHost, []*testHost) {
		host := newTestHost(t, "n1")
		return func() error {
			_, err := host.found(t, map[string][]string{})
			return err
		}, host, nil
	})
}

func TestJoinOfANodeCanBeRepeatedAfterAnyStep(t *testing.T) {
	failEachStep(t, func(t *testing.T) (func() error, *testHost, []*testHost) {
		first, node := newTestHost(t, "ctl"), newTestHost(t, "n1")
		invitations, err := first.found(t, map[string][]string{Node: {"n2"}})
		must(t, err)
		at := slices.IndexFunc(invitations, func(v Invitation) bool { return v.As == Node })
		return func() error { return node.join(t, invitations[at], Node) }, node, []*testHost{first}
	})
}

// Its token is for one use, and must still admit the repetition.
func TestJoinOfAControllerCanBeRepeatedAfterAnyStep(t *testing.T) {
	failEachStep(t, func(t *testing.T) (func() error, *testHost, []*testHost) {
		first, second := newTestHost(t, "ctl"), newTestHost(t, "ctl-2")
		invitations, err := first.found(t, map[string][]string{Controller: {second.name}})
		must(t, err)
		return func() error { return second.join(t, invitations[0], Controller) }, second, []*testHost{first}
	})
}

func TestResetCanBeRepeatedAfterAnyStep(t *testing.T) {
	failEachStep(t, func(t *testing.T) (func() error, *testHost, []*testHost) {
		host := newTestHost(t, "n1")
		_, err := host.found(t, map[string][]string{})
		must(t, err)
		return func() error {
			host.install() // in place of the defaults, which name this machine's directories
			if _, err := host.machine().Reset(t.Context(), false); err != nil {
				return err
			}
			for _, pattern := range []string{"data/former/*/raft", "etc/rowel/former/*/tls/own.key"} {
				if kept, _ := filepath.Glob(filepath.Join(host.root, pattern)); len(kept) != 1 {
					t.Errorf("%s matches %q", pattern, kept)
				}
			}
			return nil
		}, host, nil
	})
}

func TestRebuildCanBeRepeatedAfterAnyStep(t *testing.T) {
	failEachStep(t, func(t *testing.T) (func() error, *testHost, []*testHost) {
		host, backup := newTestHost(t, "n1"), filepath.Join(t.TempDir(), "backup")
		lost := host.machine()
		lost.Advertise = hostOf(host.addresses[0])
		plan := Plan{Cluster: "prod", Port: portOf(host.addresses[0]), Hosts: map[string][]string{}, TokenLife: time.Hour}
		_, err := lost.Init(t.Context(), plan)
		must(t, err)
		host.ok("scontrol", "create", "PartitionName=saved")
		host.ok("backup", "save", backup)
		dropIn := filepath.Join(recovery.UnitsDir(host.path("")), "rowel-backup.timer.d", "hourly.conf")
		must(t, os.MkdirAll(filepath.Dir(dropIn), 0o755))
		must(t, os.WriteFile(dropIn, []byte("[Timer]\n"), 0o644))
		sealed := host.sealConfig(t)
		must(t, os.RemoveAll(filepath.Dir(dropIn)))
		_, err = host.machine().Reset(t.Context(), false)
		must(t, err)
		host.install()

		keyFile := filepath.Join(t.TempDir(), "recovery.key")
		must(t, os.WriteFile(keyFile, []byte(lost.RecoveryKey), 0o600))
		plan.Rebuild = &Rebuild{
			Backup: sealed,
			Key:    func() (string, error) { return lost.RecoveryKey, nil },
			Restore: func(string) error {
				return host.step("restore", func() error {
					if r := host.rowel("backup", "restore", "--foreign", "--key-file", keyFile, backup); r.code != 0 {
						return errors.New(r.String())
					}
					return nil
				})
			},
		}
		return func() error {
			m := host.machine()
			m.Name, m.Advertise = host.name, lost.Advertise
			if _, err := m.Init(t.Context(), plan); err != nil {
				return err
			}
			host.ok("scontrol", "show", "partition", "saved")
			if text, err := os.ReadFile(dropIn); string(text) != "[Timer]\n" || exists(host.path(recovery.UnitsName)) {
				t.Errorf("the drop-in has %q: %v", text, err)
			}
			return nil
		}, host, nil
	})
}

func TestRebuildRestoresNothingIntoAClusterInUse(t *testing.T) {
	testenv.Slow(t)
	host := newTestHost(t, "n1")
	plan := Plan{Cluster: "prod", Port: portOf(host.addresses[0]), Hosts: map[string][]string{}, TokenLife: time.Hour}
	initialize := func() error {
		m := host.machine()
		m.Advertise = hostOf(host.addresses[0])
		_, err := m.Init(t.Context(), plan)
		return err
	}
	must(t, initialize())
	restores := 0
	plan.Rebuild = &Rebuild{Restore: func(string) error {
		restores++
		return nil
	}}
	must(t, initialize())
	host.ok("scontrol", "create", "NodeName=later", "CPUs=1", "State=CLOUD")
	if err := initialize(); core.KindOf(err) != core.Conflict || restores != 1 {
		t.Errorf("after %d restores: %v", restores, err)
	}
}

// sealConfig returns an archive with a backup's encrypted part. "rowel backup save" would take that of this machine.
func (h *testHost) sealConfig(t *testing.T) string {
	files, err := recovery.Collect(h.path(""), h.ok("config", "export"))
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := recovery.Seal(files, filepath.Join(h.path(joinName), recovery.PublicKeyName))
	must(t, err)
	file, err := os.Create(filepath.Join(t.TempDir(), "sealed"))
	must(t, err)
	archive := zip.NewWriter(file)
	entry, err := archive.Create(recovery.EntryName)
	must(t, err)
	_, err = entry.Write(sealed)
	must(t, errors.Join(err, archive.Close(), file.Close()))
	return file.Name()
}

func (h *testHost) join(t *testing.T, invitation Invitation, roles ...string) error {
	cluster := Cluster{Addresses: []string{invitation.Address}, RetryTimeout: 5 * time.Second}
	_, err := h.machine(roles...).Join(t.Context(), cluster, func() (string, error) { return invitation.Token, nil })
	return err
}

func TestRepeatedInitNamesTheCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	host := newTestHost(t, "n1")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	plan := Plan{Cluster: "prod", Port: portOf(host.addresses[0]), Hosts: map[string][]string{}, TokenLife: time.Hour}
	initialize := func(ctx context.Context) error {
		m := host.machine()
		m.Advertise = hostOf(host.addresses[0])
		_, err := m.Init(ctx, plan)
		return err
	}
	plan.SetUpChecks = func(*client.Client) error { // the controller runs by then
		interrupt()
		return nil
	}
	if err := initialize(ctx); err == nil {
		t.Fatal("the first run was not interrupted")
	}
	must(t, initialize(t.Context()))
	if shown := host.ok("scontrol", "show", "config"); !regexp.MustCompile(`ClusterName += prod\n`).MatchString(shown) {
		t.Errorf("the cluster lacks its name:\n%s", shown)
	}
}
