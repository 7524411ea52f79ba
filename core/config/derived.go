package config

import (
	"net"
	"os"
	"path/filepath"
	"strings"
)

// ListenAPI returns where the API listens.
func (c *Config) ListenAPI() string { return c.listen(c.API.Listen, "6817") }

// ListenRaft returns where this controller listens to the others.
func (c *Config) ListenRaft() string { return c.listen(c.Raft.Listen, "6821") }

// listen returns set, or every interface if those who connect are known or need not be, else
// this machine's own: one controller needs no configuration, and is open to nobody.
func (c *Config) listen(set, port string) string {
	switch {
	case set != "":
		return set
	case c.TLS.Enabled() || c.Insecure:
		return ":" + port
	}
	return "127.0.0.1:" + port
}

// AdvertiseAPI returns the address at which clients and agents reach this controller.
func (c *Config) AdvertiseAPI() string { return c.advertise(c.API.Advertise, c.ListenAPI()) }

// AdvertiseRaft returns the address at which the other controllers reach this one.
func (c *Config) AdvertiseRaft() string { return c.advertise(c.Raft.Advertise, c.ListenRaft()) }

// Spool returns the directory where the agent keeps what its jobs need to be found
// again after a restart.
func (c *Config) Spool() string {
	if c.Agent.SpoolDir != "" {
		return c.Agent.SpoolDir
	}
	return filepath.Join(c.DataDir, "spool")
}

// ControllerTLSState returns the directory for a controller's renewed certificate.
func (c *Config) ControllerTLSState() string { return filepath.Join(c.DataDir, "controller-tls") }

// AgentTLSState returns the directory for an agent's renewed certificate.
func (c *Config) AgentTLSState() string { return filepath.Join(c.Spool(), "tls") }

// advertise returns set, or listen with this machine's name in place of "every interface".
func (c *Config) advertise(set, listen string) string {
	if set != "" {
		return set
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		host = c.host()
	}
	return net.JoinHostPort(host, port)
}

// host returns how others know this machine: by the name of the process as raft.peers has it, with its domain, so that
// one file can serve all controllers; else by the host name. With raft.advertise set, Raft may have a network of its own.
func (c *Config) host() string {
	if c.Raft.Advertise != "" {
		return hostName()
	}
	for _, peer := range c.Raft.Peers {
		if host, _, err := net.SplitHostPort(peer); err == nil && strings.HasPrefix(host, c.Name+".") {
			return host
		}
	}
	return hostName()
}

func hostName() string {
	name, err := os.Hostname()
	if err != nil || name == "" {
		return "localhost"
	}
	return name
}
