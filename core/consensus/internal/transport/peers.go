package transport

import "sync"

// maxCachedPeers bounds the memory that callers with arbitrary server IDs can use.
const maxCachedPeers = 1024

// PeerCache holds each server's profile, and its alternate address if the one in the Raft configuration is stale.
// It is safe for concurrent use.
type PeerCache struct {
	mu           sync.Mutex
	profiles     map[string]Profile // guarded by mu; by server ID
	altAddresses map[string]string  // guarded by mu; server ID -> address
}

// Profile is the information that a server announces in handshakes; see Hello.
type Profile struct {
	APIAddress, Version string
	Level               uint32
	Probes              bool
	BootstrapsAlone     bool
}

func newPeerCache() *PeerCache {
	return &PeerCache{profiles: make(map[string]Profile), altAddresses: make(map[string]string)}
}

// RecordHello stores the sender's profile.
func (c *PeerCache) RecordHello(h Hello) {
	c.setProfile(h.SenderID, Profile{
		APIAddress: h.APIAddress, Version: h.Version, Level: h.Level,
		Probes: h.Probes, BootstrapsAlone: h.BootstrapsAlone,
	})
}

// recordReply stores the responder's profile.
func (c *PeerCache) recordReply(reply Reply) {
	c.setProfile(reply.ServerID, Profile{
		APIAddress: reply.APIAddress, Version: reply.Version, Level: reply.Level,
		Probes: reply.Probes, BootstrapsAlone: reply.BootstrapsAlone,
	})
}

func (c *PeerCache) setProfile(id string, p Profile) {
	if p == (Profile{}) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.profiles) >= maxCachedPeers {
		clear(c.profiles)
	}
	c.profiles[id] = p
}

// Profile returns a server's profile, or the zero value if it is unknown.
func (c *PeerCache) Profile(id string) Profile {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.profiles[id]
}

// SetAltAddress makes Stream.Dial try address in addition to the server's configured one.
func (c *PeerCache) SetAltAddress(id, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.altAddresses) >= maxCachedPeers {
		clear(c.altAddresses)
	}
	c.altAddresses[id] = address
}

// ClearAltAddress removes a server's alternate address.
func (c *PeerCache) ClearAltAddress(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.altAddresses, id)
}

// AltAddress returns a server's alternate address, or "" if it has none.
func (c *PeerCache) AltAddress(id string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.altAddresses[id]
}
