package main

import (
	"cmp"
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/sdk/abi"
)

func commaList(items []string) lua.LValue { return stringOrNil(strings.Join(items, ",")) }

// lazyRecord returns a read-only record that builds its fields on first use.
func (c *call) lazyRecord(name string, build func() map[string]lua.LValue) *lua.LTable {
	var values map[string]lua.LValue
	return c.record(name, func(field string) lua.LValue {
		if values == nil {
			values = build()
		}
		return values[field]
	}, nil)
}

// partList returns the partitions that the job's owner may use, by name.
func (c *call) partList() *lua.LTable {
	list, user := c.NewTable(), c.request.User
	for _, p := range c.request.Partitions {
		p.Allow, p.Deny = cmp.Or(p.Allow, &abi.Access{}), cmp.Or(p.Deny, &abi.Access{})
		allowed := (len(p.Allow.Users) == 0 || slices.Contains(p.Allow.Users, user)) && !slices.Contains(p.Deny.Users, user)
		if allowed || c.request.UID == 0 {
			list.RawSetString(p.Name, c.lazyRecord("part_list."+p.Name, func() map[string]lua.LValue { return partitionFields(&p) }))
		}
	}
	if c.request.Trial { // "rowel apply" tries the script before it creates the partitions
		bridge.Computed(c.LState, list, func(_ *lua.LState, name string) lua.LValue {
			p := abi.Partition{Name: name, Allow: &abi.Access{}, Deny: &abi.Access{}}
			return c.lazyRecord("part_list."+name, func() map[string]lua.LValue { return partitionFields(&p) })
		}, nil)
	}
	return list
}

func partitionFields(p *abi.Partition) map[string]lua.LValue {
	maxNodes := cmp.Or(lua.LNumber(p.MaxNodes), infinite)
	maxShare := max(p.JobsPerCPU, 1)
	if p.ForceOversubscribe {
		maxShare |= 1 << 15
	}
	values := map[string]lua.LValue{
		"name": lua.LString(p.Name), "nodes": lua.LString(cmp.Or(p.NodeList, "ALL")), "qos": stringOrNil(p.QOS),
		"flag_default": oneIf(p.Default), "flags": oneIf(p.Default),
		"state_up": lua.LNumber(slices.Index([]string{"inactive", "down", "drain", "up"}, cmp.Or(p.State, "up"))),
		"max_time": minutesOr(p.MaxTimeSeconds, infinite), "default_time": minutesOr(p.DefaultTimeSeconds, noVal),
		"min_nodes": lua.LNumber(p.MinNodes), "min_nodes_orig": lua.LNumber(p.MinNodes),
		"max_nodes": maxNodes, "max_nodes_orig": maxNodes,
		"total_nodes": lua.LNumber(p.Nodes), "total_cpus": lua.LNumber(p.TotalCPUs),
		"priority_tier": lua.LNumber(p.Tier), "priority": lua.LNumber(p.Tier), "priority_job_factor": lua.LNumber(p.Priority),
		"allow_accounts": commaList(p.Allow.Accounts), "allow_qos": commaList(p.Allow.QOS), "allow_groups": commaList(p.Allow.Groups),
		"deny_accounts": commaList(p.Deny.Accounts), "deny_qos": commaList(p.Deny.QOS),
		"def_mem_per_cpu": lua.LNil, "def_mem_per_node": lua.LNumber(p.DefaultMemPerNode),
		"max_share": lua.LNumber(maxShare), "max_oversubscribe": lua.LNumber(maxShare),
		"max_mem_per_cpu": lua.LNil, "max_mem_per_node": lua.LNumber(p.MaxMemPerNode),
		"max_cpus_per_node": lua.LNumber(cmp.Or(p.MaxCPUsPerNode, math.MaxUint32)), "max_cpus_per_socket": infinite,
	}
	if p.MaxMemPerCPU > 0 {
		values["max_mem_per_cpu"], values["max_mem_per_node"] = lua.LNumber(p.MaxMemPerCPU), lua.LNil
	}
	if p.DefaultMemPerCPU > 0 {
		values["def_mem_per_cpu"], values["def_mem_per_node"] = lua.LNumber(p.DefaultMemPerCPU), lua.LNil
	}
	return values
}

func (c *call) reservations() *lua.LTable {
	list := c.NewTable()
	for _, r := range c.request.Reservations {
		list.RawSetString(r.Name, c.lazyRecord("slurm.reservations."+r.Name, func() map[string]lua.LValue {
			return map[string]lua.LValue{
				"name": lua.LString(r.Name), "node_list": lua.LString(r.NodeList), "full_nodes": lua.LTrue,
				"start_time": lua.LNumber(r.Start / 1000), "end_time": lua.LNumber(r.End / 1000),
				"duration": lua.LNumber((r.End - r.Start) / 60_000), "flags": oneIf(r.Maintenance),
				"users": commaList(r.Users), "accounts": commaList(r.Accounts),
			}
		}))
	}
	return list
}

// jobRec returns the job as it is before an update.
func (c *call) jobRec() *lua.LTable {
	u := c.request.Update
	old := &descriptor{Submission: u.Old, request: c.request, stored: true}
	old.Partition, old.MaxNodes = cmp.Or(old.PartitionList, old.Partition), max(old.MaxNodes, old.Nodes)
	old.Script, old.Argv = c.request.Job.Script, c.request.Job.Argv
	old.flags = flagsOf(old)
	own := map[string]lua.LValue{
		"job_state": oneIf(u.State != "PENDING") + oneIf(u.State == "SUSPENDED"),
		"priority":  oneIf(!u.Held) * lua.LNumber(u.Priority), "direct_set_prio": oneIf(u.Held || old.Priority > 0),
		"restart_cnt": lua.LNumber(u.Starts) - oneIf(u.State != "PENDING"), "submit_time": lua.LNumber(u.Submitted / 1000),
		"resv_name": stringOrNil(old.Reservation), "array_task_cnt": lua.LNumber(old.ArrayElements),
	}
	return c.record("job_rec", func(field string) lua.LValue { return cmp.Or(own[field], c.jobField(old, field)) }, nil)
}

func (c *call) jobDesc(d *descriptor) *lua.LTable {
	return c.record("job_desc", func(field string) lua.LValue { return c.jobField(d, field) }, d.write)
}

// jobField returns a field of job_desc, or Go's nil if it is unsupported.
func (c *call) jobField(d *descriptor, name string) lua.LValue {
	switch r := c.request; name {
	case "user_name":
		return lua.LString(r.User)
	case "user_id":
		return lua.LNumber(r.UID)
	case "group_id":
		return lua.LNumber(r.GID)
	case "default_account":
		return stringOrNil(r.DefaultAccount)
	case "default_qos":
		return stringOrNil(r.DefaultQOS)
	case "alloc_node":
		host, _ := r.Job.LookupEnv("SLURM_SUBMIT_HOST")
		return lua.LString(cmp.Or(r.SubmitHost, host))
	case "assoc_qos":
		return commaList(r.AllowedQOS)
	case "job_id":
		if r.Update == nil {
			return noVal
		}
		return lua.LNumber(r.Update.JobID)
	case "het_job_offset", "pack_job_offset":
		if r.Job.HetSize == 0 {
			return noVal
		}
		return lua.LNumber(r.Job.HetOffset)
	case "argc":
		return lua.LNumber(len(d.arguments()))
	case "argv":
		return c.argv(d.arguments())
	case "environment":
		return c.environment(d)
	case "hints":
		return c.record("job_desc.hints", func(key string) lua.LValue {
			if value := d.Hint(key); value != "" {
				return lua.LString(value)
			}
			return lua.LNil
		}, nil)
	}
	return d.read(name)
}

func (c *call) argv(arguments []string) lua.LValue {
	if len(arguments) == 0 {
		return lua.LNil
	}
	table := c.NewTable()
	for i, argument := range arguments {
		table.RawSet(lua.LNumber(i), lua.LString(argument))
	}
	return table
}

func (c *call) environment(d *descriptor) *lua.LTable {
	return c.record("job_desc.environment", func(name string) lua.LValue {
		if value, found := d.LookupEnv(name); found {
			return lua.LString(value)
		}
		return lua.LNil
	}, func(l *lua.LState, name string) bool {
		change := name
		d.Environment = slices.DeleteFunc(slices.Clone(d.Environment), func(v string) bool { return strings.HasPrefix(v, name+"=") })
		if l.Get(3) != lua.LNil {
			change += "=" + l.CheckString(3)
			d.Environment = append(d.Environment, change)
		}
		d.environment = append(d.environment, change)
		return true
	})
}
