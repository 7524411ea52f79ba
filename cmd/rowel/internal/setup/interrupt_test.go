package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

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

func (h *testHost) join(t *testing.T, invitation Invitation, roles ...string) error {
	cluster := Cluster{Addresses: []string{invitation.Address}, RetryTimeout: 5 * time.Second}
	_, err := h.machine(roles...).Join(t.Context(), cluster, func() (string, error) { return invitation.Token, nil })
	return err
}
