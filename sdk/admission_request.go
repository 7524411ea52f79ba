package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// readAdmission decodes a request in one pass, since every submission waits for it.
func readAdmission(d *json.Decoder) *abi.AdmissionRequest {
	r := &abi.AdmissionRequest{}
	d.Object(func(key string) {
		switch key {
		case "now":
			r.Now = d.Int()
		case "utc_offset":
			r.UTCOffset = int32(d.Int())
		case "user":
			r.User = d.Text()
		case "uid":
			r.UID = uint32(d.Uint())
		case "gid":
			r.GID = uint32(d.Uint())
		case "groups":
			r.Groups = d.Texts()
		case "default_account":
			r.DefaultAccount = d.Text()
		case "default_qos":
			r.DefaultQOS = d.Text()
		case "options":
			r.Options = d.Texts()
		case "command":
			r.Command = d.Text()
		case "submit_host":
			r.SubmitHost = d.Text()
		case "allowed_qos":
			r.AllowedQOS = d.Texts()
		case "trial":
			r.Trial = d.Bool()
		case "job":
			readSubmission(d, &r.Job)
		case "partitions":
			r.Partitions = make([]abi.Partition, 0, usualPartitions)
			d.Array(func() { readPartition(d, appendZero(&r.Partitions)) })
			if len(r.Partitions) == 0 {
				r.Partitions = nil
			}
		case "reservations":
			d.Array(func() { readReservation(d, appendZero(&r.Reservations)) })
		case "update":
			r.Update = readUpdate(d)
		}
	})
	return r
}

const usualPartitions = 4

// appendZero adds an element to be filled in where it stands: guests copy slowly.
func appendZero[T any](list *[]T) *T {
	*list = append(*list, *new(T))
	return &(*list)[len(*list)-1]
}

func readPartition(d *json.Decoder, p *abi.Partition) {
	d.Object(func(key string) {
		switch key {
		case "name":
			p.Name = d.Text()
		case "nodes":
			p.Nodes = uint32(d.Uint())
		case "in_service":
			p.InService = uint32(d.Uint())
		case "max_cpus":
			p.CPUs = uint32(d.Uint())
		case "max_memory_mib":
			p.Memory = d.Uint()
		case "max_gres":
			p.Gres = d.Text()
		case "default":
			p.Default = d.Bool()
		case "state":
			p.State = d.Text()
		case "nodelist":
			p.NodeList = d.Text()
		case "max_time_seconds":
			p.MaxTimeSeconds = d.Uint()
		case "default_time_seconds":
			p.DefaultTimeSeconds = d.Uint()
		case "min_nodes":
			p.MinNodes = uint32(d.Uint())
		case "max_nodes":
			p.MaxNodes = uint32(d.Uint())
		case "total_cpus":
			p.TotalCPUs = d.Uint()
		case "default_mem_per_cpu_mib":
			p.DefaultMemPerCPU = d.Uint()
		case "default_mem_per_node_mib":
			p.DefaultMemPerNode = d.Uint()
		case "max_mem_per_cpu_mib":
			p.MaxMemPerCPU = d.Uint()
		case "max_mem_per_node_mib":
			p.MaxMemPerNode = d.Uint()
		case "max_cpus_per_node":
			p.MaxCPUsPerNode = uint32(d.Uint())
		case "jobs_per_cpu":
			p.JobsPerCPU = uint32(d.Uint())
		case "force_oversubscribe":
			p.ForceOversubscribe = d.Bool()
		case "tier":
			p.Tier = uint32(d.Uint())
		case "priority":
			p.Priority = uint32(d.Uint())
		case "qos":
			p.QOS = d.Text()
		case "allow":
			p.Allow = readAccess(d)
		case "deny":
			p.Deny = readAccess(d)
		}
	})
}

func readAccess(d *json.Decoder) *abi.Access {
	v := d.Value()
	if !v.Exists() {
		return nil
	}
	return &abi.Access{
		Accounts: v.Get("accounts").Texts(), Users: v.Get("users").Texts(), QOS: v.Get("qos").Texts(), Groups: v.Get("groups").Texts(),
	}
}

func readReservation(d *json.Decoder, r *abi.Reservation) {
	d.Object(func(key string) {
		switch key {
		case "name":
			r.Name = d.Text()
		case "start":
			r.Start = d.Int()
		case "end":
			r.End = d.Int()
		case "nodelist":
			r.NodeList = d.Text()
		case "maintenance":
			r.Maintenance = d.Bool()
		case "users":
			r.Users = d.Texts()
		case "accounts":
			r.Accounts = d.Texts()
		}
	})
}

func readUpdate(d *json.Decoder) *abi.Update {
	u := &abi.Update{}
	exists := d.Object(func(key string) {
		switch key {
		case "job_id":
			u.JobID = d.Uint()
		case "state":
			u.State = d.Text()
		case "held":
			u.Held = d.Bool()
		case "priority":
			u.Priority = uint32(d.Uint())
		case "starts":
			u.Starts = uint32(d.Uint())
		case "submitted":
			u.Submitted = d.Int()
		case "old":
			readSubmission(d, &u.Old)
		case "fields":
			u.Fields = d.Texts()
		case "user":
			u.User = d.Text()
		case "uid":
			u.UID = uint32(d.Uint())
		case "operator":
			u.Operator = d.Bool()
		}
	})
	if !exists {
		return nil
	}
	return u
}
