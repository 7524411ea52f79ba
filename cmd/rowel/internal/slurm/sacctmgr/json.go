package sacctmgr

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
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
	return view.List(names, func(name string) object { return object{"name": name, "direct": direct(name)} })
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

func associationJSON(rows []row) object {
	a, o := rows[0].association, referencesJSON(rows)[0]
	parent := ""
	if a.user == nil && a.parent != nil {
		parent = a.parent.account.Name
	}
	maps.Copy(o, object{
		"parent_account": parent, "is_default": rows[0].isDefault(), "comment": "", "flags": []string{},
		"priority": slurmfmt.Infinite(), "lineage": a.lineage(), "accounting": []object{},
		"min": object{"priority_threshold": slurmfmt.Infinite()},
		"max": object{"tres": object{"minutes": object{"total": []object{}}}},
	})
	return slurmattr.Association.AddLimits(slurmattr.Association.AddKeys(o, rows[0].record()), rows[0].limits())
}

func qosJSON(rows []row) object {
	r, unlimited := rows[0], slurmfmt.Infinite()
	return slurmattr.QOS.AddLimits(slurmattr.QOS.AddKeys(object{
		"name": r.qos.Name, "description": r.description(), "id": 0, "usage_threshold": unlimited,
		"limits": object{"factor": unlimited, "min": object{"priority_threshold": unlimited}},
	}, r.record()), r.qos.Limits)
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
	return object{"type": t.Type, "name": t.Name, "id": t.ID, "count": 0}
}
