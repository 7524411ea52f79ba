package main

var nodeNames = []string{"n1", "n2", "n3", "n4", "n5", "n6"}

func (r *recorder) node() string { return pick(r, nodeNames...) }

func (r *recorder) registerNode(name string) object {
	return object{"register_node": object{
		"name": name, "agent": "agent-" + name, "boot_id": pick(r, "a", "a", "a", "b"), "labels": object{"rack": pick(r, "1", "2")},
		"capacity": object{"cpus": 24, "memory_mib": 4096, "gres": "gpu:2"},
	}}
}

// nodeCommand returns nodes to service more often than it takes them out, so that jobs keep starting.
func (r *recorder) nodeCommand() object {
	node := r.node()
	names := []string{node}
	switch r.IntN(8) {
	case 0, 1:
		return r.registerNode(node)
	case 2:
		return object{"drain_node": object{"name": node, "by": "root"}}
	case 3:
		var marks []object
		for _, name := range nodeNames {
			marks = append(marks, object{"name": name, "down": r.oneIn(12), "reason": "silent"})
		}
		return object{"mark_nodes": object{"marks": marks}}
	}
	judgement := object{"node": node, "check": "disk", "verdict": pick(r, "fit", "fit", "unfit"), "reason": "full", "release": true}
	return pick(r,
		object{"drain_node": object{"name": node, "drain": true, "down": r.oneIn(3), "reason": "fan", "by": "root"}},
		object{"judge_nodes": object{"judgements": []object{judgement}}},
		object{"claim_nodes": object{"check": "burn", "nodes": []string{"spare1"}}},
		object{"update_nodes": object{"names": names, "comments": []string{r.key()}}},
		object{"reboot_nodes": object{"names": names, "reboot": object{"by": "root", "reason": "kernel"}, "cancel": r.oneIn(2)}},
		object{"want_nodes": object{"names": []string{"cloud1"}}},
		object{"power_nodes": object{"names": []string{"cloud1"}, "request": pick(r, "up", "down"), "by": "root"}},
		r.registerNode("spare1"),
		object{"remove_nodes": object{"names": []string{"spare1"}, "force": true}},
	)
}

// accessCommands creates a join token before each command, so that some are still valid.
func (r *recorder) accessCommands() []object {
	id, node := r.key(), pick(r, "spare2", "spare3")
	certificate := object{
		"role": "agent", "name": node, "serial": checksum(r.key())[:8], "key": checksum(r.key())[:8],
		"issued_at": r.now, "expires_at": r.now.AddDate(0, 0, 1),
	}
	revocation := object{"role": "agent", "name": node, "all": true, "by": "root", "expires_at": r.now.AddDate(0, 0, 1)}
	token := object{"id": id, "hash": "ab", "role": "agent", "name": node, "expires_at": r.now.AddDate(0, 0, 1)}
	r.some(token, 2, object{"hosts": node})
	command := pick(r,
		object{"create_token": object{"token": object{"id": r.key(), "hash": "ab", "role": "user", "name": "root", "expires_at": r.within(600)}}},
		object{"revoke_token": object{"id": id, "by": "root"}},
		object{"redeem_token": object{"id": id, "hash": "ab"}},
		object{"enrol_agent": object{"token": id, "hash": "ab", "certificate": certificate}},
		object{"record_certificate": object{"certificate": certificate}},
		object{"revoke_certificates": object{"revocations": []object{revocation}}},
	)
	return []object{{"create_token": object{"token": token}}, command}
}
