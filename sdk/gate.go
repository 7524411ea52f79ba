package sdk

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Gate is a plugin that defers jobs or keeps them off nodes. The leader calls it before the policy.
type Gate struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see abi.GateInputs.
	Inputs []string

	// OnFailure is the fallback if the gate itself fails: abi.OnFailureAllow or abi.OnFailureDeny. It is required.
	OnFailure string

	// Judge adds its deferrals and exclusions to the answer. The other jobs pass.
	Judge func(r *abi.GateRequest, answer *abi.GateAnswer)
}

func (g Gate) describe() []byte     { return g.manifest(abi.KindGate, g.Inputs, nil, g.OnFailure) }
func (g Gate) configure() Configure { return g.Configure }

func (g Gate) work(request, out []byte) []byte {
	d := json.NewDecoder(request)
	r := readGate(d)
	if err := d.End(); err != nil {
		panic("read the request: " + err.Error())
	}
	var answer abi.GateAnswer
	g.Judge(r, &answer)
	out = append(out[:0], `{"deferred":[`...)
	for i, deferral := range answer.Deferred {
		out = append(appendNumber(beginVerdict(out, i, deferral.Jobs, deferral.Reason), "allow", int64(deferral.Allow)), '}')
	}
	out = append(out, `],"excluded":[`...)
	for i, exclusion := range answer.Excluded {
		out = append(appendList(beginVerdict(out, i, exclusion.Jobs, exclusion.Reason), "nodes", exclusion.Nodes), '}')
	}
	out = append(out, ']')
	if len(answer.Preferred) > 0 {
		out = append(out, `,"preferred":[`...)
		for i, preference := range answer.Preferred {
			out = append(appendScores(beginJobs(out, i, preference.Jobs), preference.Scores), '}')
		}
		out = append(out, ']')
	}
	if len(answer.Scores) > 0 {
		out = appendScores(out, answer.Scores)
	}
	return append(out, '}')
}

func appendScores(out []byte, scores []float64) []byte {
	out = append(out, `,"scores":[`...)
	for i, score := range scores {
		if i > 0 {
			out = append(out, ',')
		}
		out = strconv.AppendFloat(out, score, 'g', -1, 64)
	}
	return append(out, ']')
}

// beginVerdict appends the fields that a deferral and an exclusion share, as element i of a list.
func beginVerdict(out []byte, i int, jobs []uint64, reason string) []byte {
	return json.AppendString(append(beginJobs(out, i, jobs), `,"reason":`...), cut(reason))
}

func beginJobs(out []byte, i int, jobs []uint64) []byte {
	if i > 0 {
		out = append(out, ',')
	}
	out = append(out, `{"jobs":[`...)
	for n, job := range jobs {
		if n > 0 {
			out = append(out, ',')
		}
		out = strconv.AppendUint(out, job, 10)
	}
	return append(out, ']')
}

func readGate(d *json.Decoder) *abi.GateRequest {
	r := &abi.GateRequest{}
	d.Object(func(key string) {
		switch key {
		case "now":
			r.Now = d.Int()
		case "scoring":
			r.Scoring = d.Bool()
		case "jobs":
			d.Array(func() { readGateJob(d, appendZero(&r.Jobs)) })
		case "running":
			d.Array(func() { readGateJob(d, appendZero(&r.Running)) })
		case "nodes":
			d.Array(func() { readGateNode(d, appendZero(&r.Nodes)) })
		}
	})
	return r
}

func readGateJob(d *json.Decoder, j *abi.GateJob) {
	d.Object(func(key string) {
		switch key {
		case "id":
			j.ID = d.Uint()
		case "elements":
			j.Elements = uint32(d.Uint())
		case "name":
			j.Name = d.Text()
		case "user":
			j.User = d.Text()
		case "account":
			j.Account = d.Text()
		case "qos":
			j.QOS = d.Text()
		case "partition":
			j.Partition = d.Text()
		case "comment":
			j.Comment = d.Text()
		case "hints":
			j.Hints = d.Texts()
		case "node_count":
			j.NodeCount = uint32(d.Uint())
		case "cpus":
			j.CPUs = d.Uint()
		case "memory_mib":
			j.MemoryMiB = d.Uint()
		case "gpus":
			j.GPUs = d.Uint()
		case "time_seconds":
			j.TimeSeconds = d.Uint()
		case "submitted":
			j.Submitted = d.Int()
		case "waited_seconds":
			j.WaitedSeconds = d.Uint()
		case "priority":
			j.Priority = d.Value().Float(0)
		case "factors":
			readFactors(d, &j.Factors)
		case "request":
			j.Request = &abi.Submission{}
			readSubmission(d, j.Request)
		case "start":
			j.Start = d.Int()
		case "nodes":
			j.Nodes = d.Texts()
		}
	})
}

func readFactors(d *json.Decoder, f *abi.PriorityFactors) {
	d.Object(func(key string) {
		switch value := uint32(d.Uint()); key {
		case "age":
			f.Age = value
		case "fair_share":
			f.FairShare = value
		case "job_size":
			f.JobSize = value
		case "partition":
			f.Partition = value
		case "qos":
			f.QOS = value
		case "nice":
			f.Nice = value
		}
	})
}

func readGateNode(d *json.Decoder, n *abi.GateNode) {
	d.Object(func(key string) {
		switch key {
		case "name":
			n.Name = d.Text()
		case "cpus":
			n.CPUs = uint32(d.Uint())
		case "gpus":
			n.GPUs = uint32(d.Uint())
		case "labels":
			n.Labels = map[string]string{}
			d.Object(func(label string) { n.Labels[label] = d.Text() })
		case "values":
			n.Values = readValues(d)
		}
	})
}
