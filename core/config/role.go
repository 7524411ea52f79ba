package config

import (
	"net"
	"slices"
)

// withoutTLS ends the refusals of what would put a process on a network in the clear.
const withoutTLS = "without TLS: configure certificates in the tls block (see rowel tls and docs/security.md), or set insecure = true on a trusted network"

// CheckController reports what is wrong for a process that runs a controller, beyond
// what Parse has checked. The error is Problems.
func (c *Config) CheckController() error {
	k := checker{Config: c}
	if c.TLS.JoinTokenFile != "" && c.TLS.Cert == "" {
		k.addf("tls.join_token_file", `is for agents only: get a controller's certificate with "rowel join"`)
	}
	k.closed("api.listen", "would be served on the network", c.ListenAPI())
	k.closed("raft.listen", "would be served on the network", c.ListenRaft())
	k.closed("raft.peers", "would be contacted", c.Raft.Peers...)
	return k.problems.err()
}

// ControllerWarnings returns the RetiredKeys of the file. All of them are a controller's.
func (c *Config) ControllerWarnings() []string { return c.source.retired }

// CheckAgent reports what is wrong for a process that runs an agent apart from its
// controllers, beyond what Parse has checked. The error is Problems.
func (c *Config) CheckAgent() error {
	k := checker{Config: c}
	if len(c.Agent.Controllers) == 0 {
		k.addf("agent.controllers", `is empty: name the controllers, such as ["ctl-1.example.org:6817"]`)
	}
	if c.Agent.Discover && !c.TLS.Enabled() {
		k.addf("agent.discover", "requires TLS: configure the tls block, or list all controllers instead")
	}
	ports := withoutSockets(c.Agent.Controllers)
	k.closed("agent.controllers", "would be contacted", ports...)
	// Only a controller with insecure = true admits an agent there, so the file must say that too.
	if at := slices.IndexFunc(ports, isLoopback); at >= 0 && !c.TLS.Enabled() && !c.Insecure {
		k.addf("agent.controllers", `%q is not authenticated, and any local user could listen there: use the controller's socket, `+
			`such as "unix:/var/lib/rowel/rowel.sock", configure the tls block, or set insecure = true`, ports[at])
	}
	return k.problems.err()
}

// closed refuses addresses off this machine unless TLS protects them or the file says that
// nothing need.
func (k *checker) closed(key, what string, addresses ...string) {
	for _, address := range addresses {
		if !k.TLS.Enabled() && !k.Insecure && !isLoopback(address) {
			k.addf(key, "%q %s %s", address, what, withoutTLS)
			return
		}
	}
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
