package consensus

import "sync"

// maxAcquaintances bounds what strangers can make a member remember.
const maxAcquaintances = 1024

// directory keeps what servers say of themselves, and where those were found that do not
// answer at the address that the cluster's configuration has for them.
type directory struct {
	mu       sync.Mutex
	profiles map[string]profile // guarded by mu; by server ID
	moved    map[string]string  // guarded by mu; server ID -> address
}

// profile is a server's word for itself.
type profile struct {
	APIAddress, Version string
	Level               uint32
	Probes              bool
	FoundsAlone         bool
}

func newDirectory() *directory {
	return &directory{profiles: make(map[string]profile), moved: make(map[string]string)}
}

// introduced notes what a server says that called.
func (d *directory) introduced(h hello) {
	d.describe(h.SenderID, profile{APIAddress: h.APIAddress, Version: h.Version, Level: h.Level, Probes: h.Probes, FoundsAlone: h.FoundsAlone})
}

// answered notes what a server says that was called.
func (d *directory) answered(a answer) {
	d.describe(a.ServerID, profile{APIAddress: a.APIAddress, Version: a.Version, Level: a.Level, Probes: a.Probes, FoundsAlone: a.FoundsAlone})
}

func (d *directory) describe(id string, p profile) {
	if p == (profile{}) {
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
func (d *directory) profile(id string) profile {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.profiles[id]
}

// found notes that the server answers at another address than the configuration has.
func (d *directory) found(id, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.moved) >= maxAcquaintances {
		clear(d.moved)
	}
	d.moved[id] = address
}

// settle notes that the server answers where the configuration says.
func (d *directory) settle(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.moved, id)
}

// elsewhere returns where the server was found, "" for nowhere but where it should be.
func (d *directory) elsewhere(id string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.moved[id]
}
