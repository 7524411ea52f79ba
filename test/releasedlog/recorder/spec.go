package main

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// firstJobID leaves room for the jobs of another system, in the releases that can.
const firstJobID = 100

// editsLevel is the first feature level with edits of single blocks.
const editsLevel = 5

// firstSpec has only keys that every level knows. A new cluster sets slurm.strict, and an upgraded one does not,
// so that the logs have both meanings of a stored specification.
func (r *recorder) firstSpec() object {
	spec := object{
		"partitions": []object{
			{"name": "main", "default": true, "tier": 2},
			{"name": "low", "tier": 1, "preempt": "requeue"},
			{"name": "high", "tier": 3},
			{"name": "spare"},
		},
		"qos":      []object{{"name": "normal"}, {"name": "short"}},
		"accounts": []object{{"name": "physics"}, {"name": "optics", "parent": "physics"}},
		"users":    []object{member("ann"), member("bob"), member("eve")},
		"licenses": "matlab:3",
		"nodes":    []object{{"nodes": "n[1-4]", "features": []string{"fast"}}},
		"priority": object{"half_life": "1h", "fair_share": 100},
	}
	if r.level == wire.FeatureLevel {
		spec["slurm"], spec["first_job_id"] = object{"strict": true}, firstJobID
	}
	return object{"replace_spec": object{"spec": specJSON(spec), "by": "root", "bills": true}}
}

func member(name string) object {
	return object{"name": name, "accounts": []object{{"account": "physics"}, {"account": "optics"}}}
}

// specJSON returns a specification as this release writes it.
func specJSON(draft object) []byte {
	var spec core.ClusterSpec
	must(json.Unmarshal(toJSON(draft), &spec))
	spec.Normalize()
	return toJSON(spec)
}

// changeSpec adds, replaces or removes one block, by an edit or with the whole specification.
func (r *recorder) changeSpec() object {
	current, seen := r.store.View().Spec()
	var spec object
	must(json.Unmarshal(toJSON(current), &spec))
	if r.oneIn(8) {
		spec["first_job_id"] = firstJobID
		spec["nodes"] = []object{{"nodes": "n[1-4]", "features": []string{"fast"}}}
		if r.level >= editsLevel {
			spec["nodes"] = append(spec["nodes"].([]object), object{"nodes": "cloud1", "cloud": object{"cpus": 2, "memory_mib": 100}})
		}
		spec["jobs"] = r.some(object{}, 3, object{"requeue": true, "requeue_finished_elements": true, "deny_on_limit": false})
		return object{"replace_spec": object{"spec": specJSON(spec), "seen": seen, "by": "root", "bills": true}}
	}

	kind, list, block := r.block()
	var added []any
	if !r.oneIn(6) || (kind != "reservation" && block["name"] != "guests") {
		added = []any{block}
	}
	if r.level >= editsLevel && !r.oneIn(3) {
		edit := object{"keys": []object{{"kind": kind, "name": block["name"]}}, "blocks": specJSON(object{list: added})}
		return object{"edit_spec": object{"edit": edit, "seen": seen, "by": "root"}}
	}
	blocks, _ := spec[list].([]any)
	blocks = slices.DeleteFunc(blocks, func(other any) bool { return other.(object)["name"] == block["name"] })
	spec[list] = append(blocks, added...)
	return object{"replace_spec": object{"spec": specJSON(spec), "seen": seen, "by": "root", "bills": true}}
}

// block returns a block with its kind, and the key of its list.
func (r *recorder) block() (kind, list string, block object) {
	bounds := r.some(object{}, 3, object{"jobs": 3 + r.IntN(9), "cpus": 10 + r.IntN(30), "submitted": 100 + r.IntN(200)})
	switch r.IntN(8) {
	case 0:
		account := object{"name": pick(r, "optics", "guests"), "parent": "physics", "shares": r.IntN(9)}
		return "account", "accounts", r.some(account, 2, object{"limits": object{pick(r, "group", "per_user"): bounds}})
	case 1:
		user := member(r.user())
		user["accounts"].([]object)[1]["limits"] = object{"group": bounds}
		if user["name"] == "eve" && r.oneIn(3) {
			user["accounts"] = user["accounts"].([]object)[:1]
		}
		return "user", "users", user
	case 2:
		return "qos", "qos", object{"name": "short", "priority": r.IntN(9), "limits": object{"per_user": bounds}}
	case 3:
		partition := object{"name": "low", "tier": 1, "preempt": pick(r, "requeue", "cancel", "suspend")}
		return "partition", "partitions", r.some(partition, 4, object{"state": pick(r, "down", "drain"), "max_time": "1h"})
	}
	return "reservation", "reservations", r.reservation()
}

var reservedNodes = map[string]string{"course": "n5", "demo": "n6", "repair": "n[4-5]"}

func (r *recorder) reservationName() string { return pick(r, "course", "course", "demo", "repair") }

func (r *recorder) reservation() object {
	name, begin := r.reservationName(), r.within(60).Add(-20*time.Minute)
	end := begin.Add(time.Duration(30+r.IntN(300)) * time.Minute)
	reservation := object{"name": name, "nodes": reservedNodes[name], "start": begin, "end": end}
	if name == "repair" {
		reservation["maintenance"] = true
		return reservation
	}
	if r.oneIn(2) {
		reservation["users"] = []string{"ann", "bob"}
	} else {
		reservation["accounts"] = []string{"physics"}
	}
	if r.oneIn(2) {
		reservation["repeat"] = "24h"
		r.some(reservation, 2, object{"time_zone": "CET-1CEST,M3.5.0,M10.5.0/3"})
		r.some(reservation, 5, object{"days": pick(r, "weekdays", "weekends")})
	}
	return r.some(reservation, 6, object{"shorten_jobs": true, "flex": true, "magnetic": true, "licenses": "matlab:1"})
}
