package sacctmgr

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type object = slurmfmt.Object

// Show returns the records that "sacctmgr --json show WORDS" prints for a caller.
func Show(ctx context.Context, from *client.Client, caller string, words []string) ([]object, error) {
	r, err := parseRequest(words, false)
	if err != nil {
		return nil, command.AsInvalid(err)
	}
	r.caller = caller
	d, err := fetch(ctx, from, r)
	if err != nil {
		return nil, err
	}
	return rowsJSON(r.entity, r.rows(d)), nil
}

// ResponseType returns the type in package slurmschema of the document that lists records under key, or "".
func ResponseType(key string) string {
	return map[string]string{
		"accounts": "openapi_accounts_resp", "users": "openapi_users_resp", "associations": "openapi_assocs_resp",
		"qos": "openapi_slurmdbd_qos_resp", "clusters": "openapi_clusters_resp", "TRES": "openapi_tres_resp",
		"wckeys": "openapi_wckey_resp",
	}[key]
}

// rowsJSON returns one object for each record, which may have several rows.
func rowsJSON(e entity, rows []row) []object {
	list := []object{}
	for len(rows) > 0 {
		end := slices.IndexFunc(rows, func(r row) bool { return r.name != rows[0].name })
		if end < 0 {
			end = len(rows)
		}
		list, rows = append(list, e.json(rows[:end])), rows[end:]
	}
	return list
}

func accountJSON(rows []row) object {
	r := rows[0]
	return object{
		"name": r.name, "description": r.description(), "organization": acctedit.Organization(r.account), "flags": []string{},
		"associations": referencesJSON(rows), "coordinators": coordinatorsJSON(r.coordinators[r.account], func(name string) bool {
			return slices.Contains(r.account.Coordinators, name)
		}),
	}
}

func userJSON(rows []row) object {
	u := rows[0].user
	return object{
		"name": u.name, "old_name": "", "administrator_level": []string{u.adminLevel},
		"default": object{"account": u.defaultAccount, "wckey": ""}, "flags": []string{}, "wckeys": []string{},
		"associations": referencesJSON(rows), "coordinators": coordinatorsJSON(u.coordinates, func(name string) bool {
			return slices.Contains(rows[0].spec.Blocks(core.BlockKey{Kind: core.BlockAccount, Name: name}).Accounts[0].Coordinators, u.name)
		}),
	}
}

func coordinatorsJSON(names []string, direct func(string) bool) []object {
	list := []object{}
	for _, name := range names {
		list = append(list, object{"name": name, "direct": direct(name)})
	}
	return list
}

// referencesJSON identifies the associations of rows.
func referencesJSON(rows []row) []object {
	list := []object{}
	for _, r := range rows {
		if a := r.association; a != nil {
			list = append(list, object{
				"account": a.account.Name, "cluster": r.cluster, "partition": a.partition, "id": 0,
				"user": cmp.Or(a.user, &user{}).name,
			})
		}
	}
	return list
}

func boundJSON(n *uint32) slurmfmt.OptionalNumber {
	if n == nil {
		return slurmfmt.Infinite()
	}
	return slurmfmt.Number(*n)
}

func associationJSON(rows []row) object {
	a, o := rows[0].association, referencesJSON(rows)[0]
	limits, parent := rows[0].limits(), ""
	if a.user == nil && a.parent != nil {
		parent = a.parent.account.Name
	}
	maps.Copy(o, object{
		"parent_account": parent, "shares_raw": a.shares, "is_default": rows[0].isDefault(), "comment": "",
		"qos": slurmfmt.List(sortedList(a.qos)), "default": object{"qos": a.defaultQOS}, "flags": []string{},
		"priority": slurmfmt.Infinite(), "lineage": a.lineage(), "accounting": []object{},
		"min": object{"priority_threshold": slurmfmt.Infinite()},
		"max": object{
			"per": object{"account": object{"wall_clock": rows[0].groupWallJSON()}},
			"jobs": object{
				"active": boundJSON(limits.PerUser.Jobs), "total": boundJSON(limits.PerUser.Submitted),
				"accruing": boundJSON(limits.PerUser.Accruing),
				"per": object{
					"count": boundJSON(limits.Group.Jobs), "submitted": boundJSON(limits.Group.Submitted),
					"accruing": boundJSON(limits.Group.Accruing), "wall_clock": slurmfmt.Limit(time.Duration(limits.PerJob.Wall)),
				},
			},
			"tres": object{
				"total": limitTRES(limits.Group), "per": object{"job": limitTRES(limits.PerJob), "node": listTRES(limits.PerJob.PerNode)},
				"group":   object{"minutes": rows[0].budget(), "active": listTRES(limits.Group.Minutes)},
				"minutes": object{"total": []tres{}, "per": object{"job": listTRES(limits.PerJob.Minutes)}},
			},
		},
	})
	return o
}

func qosJSON(rows []row) object {
	q, unlimited := rows[0].qos, slurmfmt.Infinite()
	group, perUser, perJob := q.Limits.Group, q.Limits.PerUser, q.Limits.PerJob
	exempt := unlimited
	if q.MinRunTime > 0 {
		exempt = slurmfmt.Number(uint32(time.Duration(q.MinRunTime) / time.Second))
	}
	least := object{"priority_threshold": unlimited, "tres": object{"per": object{"job": limitTRES(q.Limits.MinPerJob)}}}
	minutes := object{"total": rows[0].budget(), "per": object{
		"qos": listTRES(group.Minutes), "job": listTRES(perJob.Minutes),
		"account": listTRES(q.Limits.PerAccount.Minutes), "user": listTRES(perUser.Minutes),
	}}
	return object{
		"name": q.Name, "description": rows[0].description(), "id": 0, "usage_threshold": unlimited,
		"flags":    flagsJSON(q),
		"priority": slurmfmt.Number(q.Priority), "usage_factor": slurmfmt.Number(usageFactor(q)),
		"preempt": object{
			"list": slurmfmt.List(sortedList(q.Preempts)), "mode": []string{strings.ToUpper(cmp.Or(q.Preempt, "disabled"))},
			"exempt_time": exempt,
		},
		"limits": object{"grace_time": slurmfmt.Seconds(q.GraceTime), "factor": unlimited, "min": least, "max": object{
			"accruing":    object{"per": object{"account": boundJSON(q.Limits.PerAccount.Accruing), "user": boundJSON(perUser.Accruing)}},
			"active_jobs": object{"count": boundJSON(group.Jobs), "accruing": boundJSON(group.Accruing)},
			"jobs": object{
				"count":       boundJSON(group.Submitted),
				"active_jobs": object{"per": object{"account": boundJSON(q.Limits.PerAccount.Jobs), "user": boundJSON(perUser.Jobs)}},
				"per":         object{"account": boundJSON(q.Limits.PerAccount.Submitted), "user": boundJSON(perUser.Submitted)},
			},
			"tres": object{"total": limitTRES(group), "minutes": minutes, "per": object{
				"account": limitTRES(q.Limits.PerAccount), "job": limitTRES(perJob), "node": listTRES(perJob.PerNode), "user": limitTRES(perUser),
			}},
			"wall_clock": object{"per": object{"qos": rows[0].groupWallJSON(), "job": slurmfmt.Limit(time.Duration(perJob.Wall))}},
		}},
	}
}

func flagsJSON(q *core.QOS) []string {
	names, flags := map[string]string{
		"DenyOnLimit": "DENY_LIMIT", "OverPartQOS": "OVERRIDE_PARTITION_QOS", "RequiresReservation": "REQUIRED_RESERVATION",
		"PartitionTimeLimit": "PARTITION_TIME_LIMIT", "PartitionMinNodes": "PARTITION_MINIMUM_NODE", "PartitionMaxNodes": "PARTITION_MAXIMUM_NODE",
		"NoDecay": "NO_DECAY",
	}, []string{}
	for _, flag := range acctedit.Flags(q) {
		flags = append(flags, names[flag])
	}
	return flags
}

func clusterJSON(rows []row) object {
	r := rows[0]
	port, _ := strconv.Atoi(r.port) // 0 if unknown
	return object{
		"name": r.cluster, "controller": object{"host": r.host, "port": port}, "flags": []string{}, "rpc_version": 0,
		"nodes": slurmfmt.NodeList(r.nodes), "tres": r.capacity().JSON(),
		"associations": object{"root": referencesJSON(rows)[0]},
	}
}

func tresJSON(rows []row) object {
	t := rows[0].tres
	return object{"type": t.Type, "name": t.Name, "id": t.ID, "count": t.Count}
}
