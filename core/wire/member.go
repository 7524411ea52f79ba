package wire

import "slices"

// MemberAddresses returns the known API and Raft addresses of controllers, each sorted.
func MemberAddresses(members []*MemberStatus) (api, raft []string) {
	for _, m := range members {
		raft = append(raft, m.GetRaftAddress())
		if m.GetApiAddress() != "" {
			api = append(api, m.GetApiAddress())
		}
	}
	slices.Sort(api)
	slices.Sort(raft)
	return api, raft
}
