package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

func readAutomation(d *json.Decoder) *abi.AutomationRequest {
	r := &abi.AutomationRequest{}
	d.Object(func(key string) {
		switch key {
		case "now":
			r.Now = d.Int()
		case "timer":
			r.Timer = d.Bool()
		case "behind":
			r.Behind = d.Bool()
		case "more":
			r.More = d.Bool()
		case "events":
			d.Array(func() { readEvent(d, appendZero(&r.Events)) })
		case "nodes":
			d.Array(func() { readNodeInfo(d, appendZero(&r.Nodes)) })
		case "running":
			d.Array(func() { readJobInfo(d, appendZero(&r.Running)) })
		case "pending":
			d.Array(func() { readJobInfo(d, appendZero(&r.Pending)) })
		case "more_pending":
			r.MorePending = d.Bool()
		case "budgets":
			d.Array(func() { readBudget(d, appendZero(&r.Budgets)) })
		case "allowances":
			d.Array(func() { readAllowance(d, appendZero(&r.Allowances)) })
		}
	})
	return r
}

func readEvent(d *json.Decoder, e *abi.Event) {
	d.Object(func(key string) {
		switch key {
		case "kind":
			e.Kind = d.Text()
		case "at":
			e.At = d.Int()
		case "check":
			e.Check = d.Text()
		case "reason":
			e.Reason = d.Text()
		case "tag":
			e.Tag = d.Text()
		case "nodes":
			e.Nodes = d.Texts()
		case "exit_code":
			e.ExitCode = int32(d.Int())
		case "output":
			e.Output = d.Text()
		case "reset":
			e.Reset = &abi.UsageReset{}
			e.Reset.Holders, e.Reset.Seconds = readAmounts(d, "seconds")
		case "job":
			e.Job = &abi.JobInfo{}
			readJobInfo(d, e.Job)
		case "node":
			e.Node = &abi.NodeInfo{}
			readNodeInfo(d, e.Node)
		}
	})
}

func readJobInfo(d *json.Decoder, j *abi.JobInfo) {
	j.JSON = d.Raw(func() { d.Object(func(key string) { readJobField(d, j, key) }) })
}

func readJobField(d *json.Decoder, j *abi.JobInfo, key string) {
	switch key {
	case "id":
		j.ID = d.Uint()
	case "attempt":
		j.Attempt = uint32(d.Uint())
	case "array_id":
		j.ArrayID = d.Uint()
	case "array_index":
		j.ArrayIndex = uint32(d.Uint())
	case "elements":
		j.Elements = uint32(d.Uint())
	case "name":
		j.Name = d.Text()
	case "user":
		j.User = d.Text()
	case "uid":
		j.UID = uint32(d.Uint())
	case "account":
		j.Account = d.Text()
	case "parent_accounts":
		j.Parents = d.Texts()
	case "qos":
		j.QOS = d.Text()
	case "partition":
		j.Partition = d.Text()
	case "comment":
		j.Comment = d.Text()
	case "work_dir":
		j.WorkDir = d.Text()
	case "hints":
		j.Hints = d.Texts()
	case "state":
		j.State = d.Text()
	case "message":
		j.Message = d.Text()
	case "exit_code":
		j.ExitCode = int32(d.Int())
	case "signal":
		j.Signal = int32(d.Int())
	case "nodes":
		j.Nodes = d.Texts()
	case "cpus":
		j.CPUs = d.Uint()
	case "memory_mib":
		j.MemoryMiB = d.Uint()
	case "gpus":
		j.GPUs = d.Uint()
	case "shared_milli_gpus":
		j.SharedMilliGPUs = d.Uint()
	case "shards":
		j.Shards = d.Uint()
	case "billing":
		j.Billing = d.Uint()
	case "time_seconds":
		j.TimeSeconds = d.Uint()
	case "submitted":
		j.Submitted = d.Int()
	case "start":
		j.Start = d.Int()
	case "end":
		j.End = d.Int()
	case "run_seconds":
		j.RunSeconds = d.Uint()
	case "measured":
		j.Measured = d.Int()
	case "cpu_milliseconds":
		j.CPUMilliseconds = d.Uint()
	case "memory_bytes":
		j.MemoryBytes = d.Uint()
	case "values":
		j.Values = readValues(d)
	case "reason":
		j.Reason = d.Text()
	case "held":
		j.Held = d.Bool()
	case "het_leader":
		j.HetLeader = d.Uint()
	case "interactive":
		j.Interactive = d.Bool()
	case "charge":
		j.Charge = &abi.Charge{}
		j.Charge.Holders, j.Charge.Resources = readAmounts(d, "resources")
	case "request":
		j.Request = &abi.Submission{}
		readSubmission(d, j.Request)
	}
}

func readNodeInfo(d *json.Decoder, n *abi.NodeInfo) {
	d.Object(func(key string) {
		switch key {
		case "name":
			n.Name = d.Text()
		case "partitions":
			n.Partitions = d.Texts()
		case "cpus":
			n.CPUs = uint32(d.Uint())
		case "gpus":
			n.GPUs = uint32(d.Uint())
		case "idle_since":
			n.IdleSince = d.Int()
		case "down":
			n.Down = d.Bool()
		case "drained_by":
			n.DrainedBy = d.Text()
		case "unhealthy":
			n.Unhealthy = d.Texts()
		case "reason":
			n.Reason = d.Text()
		case "power":
			n.Power = d.Text()
		case "power_since":
			n.PowerSince = d.Int()
		case "wanted":
			n.Wanted = d.Bool()
		case "reboot_pending":
			n.RebootDue = d.Bool()
		case "power_request":
			n.PowerRequest = d.Text()
		case "command_pending":
			n.CommandPending = d.Bool()
		case "cloud":
			n.Cloud = d.Bool()
		case "set_down":
			n.SetDown = d.Bool()
		case "agent":
			n.Agent = d.Text()
		case "failing":
			n.Failing = d.Texts()
		case "check_seconds":
			n.CheckSeconds = d.Int()
		case "values":
			n.Values = readValues(d)
		case "jobs":
			d.Array(func() { n.Jobs = append(n.Jobs, d.Uint()) })
		}
	})
}

func readAllowance(d *json.Decoder, a *abi.Allowance) {
	d.Object(func(key string) {
		switch key {
		case "account":
			a.Account = d.Text()
		case "resource":
			a.Resource = d.Text()
		case "left":
			a.Left = d.Int()
		case "reserved":
			a.Reserved = d.Int()
		}
	})
}

func readValues(d *json.Decoder) map[string]float64 {
	values := map[string]float64{}
	d.Object(func(key string) { values[key] = d.Value().Float(0) })
	return values
}
