package transport

import "sync"

// maxAcquaintances bounds what strangers can make a member remember.
const maxAcquaintances = 1024

// directory keeps what servers say of themselves, and where those were found that do not
// answer at the address that the cluster's configuration has for them.
type PeerCache struct {
	mu       sync.Mutex
	profiles map[string]Profile // guarded by mu; by server ID
	moved    map[string]string  // guarded by mu; server ID -> address
}

// profile is a server's word for itself.
type Profile struct {
	APIAddress, Version string
	Level               uint32
	Probes              bool
	BootstrapsAlone     bool
}

func newDirectory() *PeerCache {
	return &PeerCache{profiles: make(map[string]Profile), moved: make(map[string]string)}
}

// introduced notes what a server says that called.
func (d *PeerCache) RecordHello(h Hello) {
	d.describe(h.SenderID, Profile{APIAddress: h.APIAddress, Version: h.Version, Level: h.Level, Probes: h.Probes, BootstrapsAlone: h.BootstrapsAlone})
}

// answered notes what a server says that was called.
func (d *PeerCache) answered(a Reply) {
	d.describe(a.ServerID, Profile{APIAddress: a.APIAddress, Version: a.Version, Level: a.Level, Probes: a.Probes, BootstrapsAlone: a.BootstrapsAlone})
}

func (d *PeerCache) describe(id string, p Profile) {
	if p == (Profile{}) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.profiles) >= maxAcquaintances {
		clear(d.profiles)
	}
	d.profiles[id] = p
}

// profile returns what the server says of itself, the zero value for nothing.
func (d *PeerCache) Profile(id string) Profile {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.profiles[id]
}

// found notes that the server answers at another address than the configuration has.
func (d *PeerCache) SetAltAddress(id, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.moved) >= maxAcquaintances {
		clear(d.moved)
	}
	d.moved[id] = address
}

// settle notes that the server answers where the configuration says.
func (d *PeerCache) ClearAltAddress(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.moved, id)
}

// elsewhere returns where the server was found, "" for nowhere but where it should be.
func (d *PeerCache) AltAddress(id string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.moved[id]
}
