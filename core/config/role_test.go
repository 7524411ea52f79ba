package config_test

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/config"
)

func parse(t *testing.T, src string) *config.Config {
	t.Helper()
	c, err := config.Parse("role.hcl", []byte(src))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// wants fails unless err holds every one of the words; no words mean no error.
func wants(t *testing.T, err error, words ...string) {
	t.Helper()
	if len(words) == 0 && err != nil {
		t.Errorf("got %v, want no error", err)
	}
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("got %v, want %q in it", err, word)
		}
	}
}

func TestControllerOffLoopbackNeedsTLS(t *testing.T) {
	for place, src := range map[string]string{
		"role.hcl:1:17: raft.listen": `raft { listen = "10.1.2.3:6821" }`,
		"role.hcl:1:16: api.listen":  `api { listen = ":6817" }`,
		"role.hcl:1:16: raft.peers":  `raft { peers = ["127.0.0.1:1", "ctl-2:6821"] }`,
	} {
		c := parse(t, src)
		wants(t, c.CheckController(), place, "tls block", "insecure = true")
		c.Insecure = true
		wants(t, c.CheckController())
		c.Insecure, c.TLS = false, config.TLS{CA: "ca.pem", Cert: "cert.pem", Key: "key.pem"}
		wants(t, c.CheckController())
	}
}

func TestTLSTakesAllItsFilesAndNoInsecure(t *testing.T) {
	c := config.Default()
	c.TLS = config.TLS{CA: "ca.pem"}
	wants(t, c.Check(), "tls: requires ca, cert and key")
	c.TLS = config.TLS{CA: "ca.pem", Cert: "cert.pem", Key: "key.pem"}
	wants(t, c.Check())
	c.Insecure = true
	wants(t, c.Check(), "insecure: conflicts with the tls block")
}

// TestListenersOpenUpWithWhatProtectsThem: with no configuration at all, one controller
// starts and is open to its own machine alone.
func TestListenersOpenUpWithWhatProtectsThem(t *testing.T) {
	c := config.Default()
	wants(t, c.CheckController())
	if api, raft := c.ListenAPI(), c.ListenRaft(); api != "127.0.0.1:6817" || raft != "127.0.0.1:6821" {
		t.Errorf("without TLS it listens on %s and %s", api, raft)
	}
	c.TLS = config.TLS{CA: "ca.pem", Cert: "cert.pem", Key: "key.pem"}
	if api, raft := c.ListenAPI(), c.ListenRaft(); api != ":6817" || raft != ":6821" {
		t.Errorf("with TLS it listens on %s and %s", api, raft)
	}
}

func TestControllerOnLoopbackNeedsNothing(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "localhost", "[::1]", "127.9.9.9"} {
		c := config.Default()
		c.API.Listen, c.Raft.Listen = host+":6817", host+":6821"
		wants(t, c.CheckController())
	}
}

// Peers are where to look: a controller that joins need not be among them.
func TestPeersMayLeaveOutThisController(t *testing.T) {
	c := parse(t, `
api { listen = "127.0.0.1:6817" }
raft {
  listen           = "127.0.0.1:1"
  peers            = ["127.0.0.1:2", "127.0.0.1:3"]
  bootstrap_expect = 3
}`)
	wants(t, c.CheckController())
	c.Raft.JoinOnly = true
	wants(t, c.Check(), "raft.bootstrap_expect: the value 3 conflicts", "raft.join_only")
	c.Raft.BootstrapExpect = 0
	wants(t, c.Check())
}

func TestAgentNeedsAController(t *testing.T) {
	c := config.Default()
	wants(t, c.CheckAgent(), "agent.controllers: is empty")
	c.Agent.Controllers, c.Insecure = []string{"127.0.0.1:6817"}, true
	wants(t, c.CheckAgent())
}

func TestAgentDoesNotTrustALoopbackPort(t *testing.T) {
	c := config.Default()
	for _, address := range []string{"127.0.0.1:6817", "localhost:6817", "[::1]:6817"} {
		c.Agent.Controllers = []string{address}
		wants(t, c.CheckAgent(), address, "unix:", "insecure = true")
	}
}

func TestAgentOffLoopbackNeedsTLS(t *testing.T) {
	c := config.Default()
	c.Agent.Controllers = []string{"ctl-1:6817"}
	wants(t, c.CheckAgent(), `"ctl-1:6817"`, "insecure = true")
	c.Insecure = true
	wants(t, c.CheckAgent())
}

func TestCheckSeesWhatAFlagChanged(t *testing.T) {
	c := config.Default()
	c.API.Listen = "nonsense"
	wants(t, c.Check(), `api.listen: "nonsense" is not an address`)
}

func TestAdvertiseFollowsListen(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for listen, want := range map[string]string{
		":7":           net.JoinHostPort(host, "7"),
		"0.0.0.0:7":    net.JoinHostPort(host, "7"),
		"[::]:7":       net.JoinHostPort(host, "7"),
		"127.0.0.1:7":  "127.0.0.1:7",
		"[fd00::1]:7":  "[fd00::1]:7",
		"ctl-1.site:7": "ctl-1.site:7",
	} {
		c := config.Default()
		c.API.Listen, c.Raft.Listen = listen, listen
		if c.AdvertiseAPI() != want || c.AdvertiseRaft() != want {
			t.Errorf("%s: advertises %s and %s, want %s", listen, c.AdvertiseAPI(), c.AdvertiseRaft(), want)
		}
	}
	c := config.Default()
	c.API.Advertise, c.Raft.Advertise = "a:1", "b:2"
	if c.AdvertiseAPI() != "a:1" || c.AdvertiseRaft() != "b:2" {
		t.Errorf("advertises %s and %s, want what is set", c.AdvertiseAPI(), c.AdvertiseRaft())
	}
}

// TestOneFileServesAllControllers has a site whose machines call themselves by short names.
func TestOneFileServesAllControllers(t *testing.T) {
	c := config.Default()
	c.Insecure = true
	c.Raft.Peers = []string{"ctl-1.example.org:6821", "ctl-10.example.org:6821", "ctl-2.example.org:6821"}
	for _, name := range []string{"ctl-1", "ctl-2"} {
		c.Name = name
		if api, raft := c.AdvertiseAPI(), c.AdvertiseRaft(); api != name+".example.org:6817" || raft != name+".example.org:6821" {
			t.Errorf("%s advertises %s and %s, want the name that its peers know", name, api, raft)
		}
	}
	c.Raft.Advertise = "ctl-2.example.org:6821"
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	if c.AdvertiseAPI() != host+":6817" {
		t.Errorf("where Raft may have a network of its own, clients are sent to %s", c.AdvertiseAPI())
	}
}

func TestDeadControllersAreCleanedUpAfterTenSecondsAtTheSoonest(t *testing.T) {
	c := config.Default()
	for given, fine := range map[time.Duration]bool{0: true, time.Second: false, 10 * time.Second: true, -time.Hour: false} {
		c.Raft.CleanupDeadAfter = given
		if err := c.Check(); (err == nil) != fine {
			t.Errorf("%v gives %v", given, err)
		}
	}
}

func TestSpoolFollowsTheDataDirectory(t *testing.T) {
	c := config.Default()
	c.DataDir = "/srv/rowel"
	if got := c.Spool(); got != "/srv/rowel/spool" {
		t.Errorf("spool is %s", got)
	}
	c.Agent.SpoolDir = "/fast/spool"
	if got := c.Spool(); got != "/fast/spool" {
		t.Errorf("spool is %s", got)
	}
}

func TestAgentMayUseTheSocketOfItsOwnMachine(t *testing.T) {
	c := parse(t, `agent { controllers = ["unix:/var/lib/rowel/rowel.sock"] }`)
	if err := c.CheckAgent(); err != nil {
		t.Errorf("a socket needs no TLS, but: %v", err)
	}
}
