package transport

import lru "github.com/hashicorp/golang-lru"

// maxCachedPeers bounds the memory that callers with arbitrary server IDs can use.
const maxCachedPeers = 1024

// PeerCache holds each server's profile, and its alternate address if the one in the Raft configuration is stale.
// It is safe for concurrent use.
type PeerCache struct {
	profiles, altAddresses *lru.Cache // by server ID
}

// Profile is the information that a server announces in handshakes; see Hello.
type Profile struct {
	APIAddress, Version string
	Level               uint32
	Probes              bool
	BootstrapsAlone     bool
}

func newPeerCache() *PeerCache {
	profiles, _ := lru.New(maxCachedPeers) // the size is valid
	addresses, _ := lru.New(maxCachedPeers)
	return &PeerCache{profiles, addresses}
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
	if p != (Profile{}) {
		c.profiles.Add(id, p)
	}
}

// Profile returns a server's profile, or the zero value if it is unknown.
func (c *PeerCache) Profile(id string) Profile { return cached[Profile](c.profiles, id) }

// SetAltAddress makes Stream.Dial try address in addition to the server's configured one.
func (c *PeerCache) SetAltAddress(id, address string) { c.altAddresses.Add(id, address) }

// ClearAltAddress removes a server's alternate address.
func (c *PeerCache) ClearAltAddress(id string) { c.altAddresses.Remove(id) }

// AltAddress returns a server's alternate address, or "" if it has none.
func (c *PeerCache) AltAddress(id string) string { return cached[string](c.altAddresses, id) }

func cached[T any](cache *lru.Cache, id string) T {
	found, _ := cache.Get(id)
	value, _ := found.(T)
	return value
}
