package dispatch

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

// AgentSettings returns the settings that most connected agents have, or nil. The caller must not change them.
func (d *Dispatch) AgentSettings() (common *wire.AgentSettings) {
	t := d.current()
	if t == nil {
		return nil
	}
	t.mu.Lock()
	sessions := maps.Clone(t.sessions)
	t.mu.Unlock()
	counts, most := map[[3]any]int{}, 0
	for _, node := range slices.Sorted(maps.Keys(sessions)) { // so that a tie has one answer
		if s := sessions[node].settings; s != nil {
			key := [3]any{s.GetKillWaitSeconds(), s.GetUid(), s.GetCgroups()}
			if counts[key]++; counts[key] > most {
				common, most = s, counts[key]
			}
		}
	}
	return common
}
