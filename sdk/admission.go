package sdk

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Admission looks at a submission before it is queued.
type Admission struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// OnFailure says what becomes of a submission about which the rule itself fails:
	// abi.OnFailureAllow or abi.OnFailureDeny. There is no default.
	OnFailure string

	// Judge answers with Accept, Reject or Amend.
	Judge func(r *abi.AdmissionRequest) abi.AdmissionAnswer
}

// Accept lets a submission in as it is.
func Accept() abi.AdmissionAnswer { return abi.AdmissionAnswer{Verdict: abi.VerdictAccept} }

// Reject refuses a submission and says why, in one sentence that says what to do.
func Reject(why string) abi.AdmissionAnswer {
	return abi.AdmissionAnswer{Verdict: abi.VerdictReject, Message: why}
}

// Amend lets a submission in with changes and tells who submits; a change of nothing is
// Accept.
func Amend(set abi.Amendment, note string) abi.AdmissionAnswer {
	if set == (abi.Amendment{}) {
		return Accept()
	}
	return abi.AdmissionAnswer{Verdict: abi.VerdictAmend, Message: note, Set: &set}
}

func (a Admission) describe() []byte {
	return a.manifest(abi.KindAdmission, a.Inputs, nil, a.OnFailure)
}
func (a Admission) configure() Configure { return a.Configure }

func (a Admission) work(request, out []byte) []byte {
	v, err := json.Parse(request)
	if err != nil {
		panic("read the request: " + err.Error())
	}
	return appendAdmission(out[:0], a.Judge(readAdmission(v)))
}

func appendAdmission(out []byte, a abi.AdmissionAnswer) []byte {
	out = json.AppendString(json.AppendField(append(out, '{'), "verdict"), a.Verdict)
	if a.Message != "" {
		out = json.AppendString(json.AppendField(out, "message"), cut(a.Message))
	}
	if a.Set != nil {
		out = append(json.AppendField(out, "set"), '{')
		out = appendAmendment(out, a.Set)
		out = append(out, '}')
	}
	return append(out, '}')
}

func appendAmendment(out []byte, set *abi.Amendment) []byte {
	text := func(name string, value *string) {
		if value != nil {
			out = json.AppendString(json.AppendField(out, name), *value)
		}
	}
	count := func(name string, value *uint32) {
		if value != nil {
			out = strconv.AppendUint(json.AppendField(out, name), uint64(*value), 10)
		}
	}
	amount := func(name string, value *uint64) {
		if value != nil {
			out = strconv.AppendUint(json.AppendField(out, name), *value, 10)
		}
	}
	text("job_name", set.JobName)
	text("partition", set.Partition)
	text("account", set.Account)
	text("qos", set.QOS)
	text("comment", set.Comment)
	count("nodes", set.Nodes)
	count("ntasks", set.Tasks)
	count("cpus_per_task", set.CPUsPerTask)
	amount("mem_mib", set.MemoryMiB)
	amount("mem_per_cpu_mib", set.MemPerCPU)
	amount("time_seconds", set.TimeSeconds)
	count("nice", set.Nice)
	return out
}

func readAdmission(v json.Value) *abi.AdmissionRequest {
	r := &abi.AdmissionRequest{
		Now: v.Get("now").Int(0), User: v.Get("user").Text(""),
		UID: uint32(v.Get("uid").Uint(0)), GID: uint32(v.Get("gid").Uint(0)), Job: readSubmission(v.Get("job")),
	}
	for _, p := range v.Get("partitions").Items() {
		r.Partitions = append(r.Partitions, abi.Partition{
			Name: p.Get("name").Text(""), Nodes: uint32(p.Get("nodes").Uint(0)), InService: uint32(p.Get("in_service").Uint(0)),
			CPUs: uint32(p.Get("max_cpus").Uint(0)), Memory: p.Get("max_memory_mib").Uint(0),
		})
	}
	return r
}

func readSubmission(v json.Value) abi.Submission {
	return abi.Submission{
		JobName: v.Get("job_name").Text(""), Partition: v.Get("partition").Text(""), Comment: v.Get("comment").Text(""),
		Account: v.Get("account").Text(""), QOS: v.Get("qos").Text(""),
		Nodes: uint32(v.Get("nodes").Uint(0)), Tasks: uint32(v.Get("ntasks").Uint(0)), CPUsPerTask: uint32(v.Get("cpus_per_task").Uint(0)),
		MemoryMiB: v.Get("mem_mib").Uint(0), MemPerCPU: v.Get("mem_per_cpu_mib").Uint(0),
		TimeSeconds: v.Get("time_seconds").Uint(0), Nice: uint32(v.Get("nice").Uint(0)),
		WorkDir: v.Get("chdir").Text(""), Output: v.Get("output").Text(""), Error: v.Get("error").Text(""),
		Array: v.Get("array").Text(""), ArrayElements: uint32(v.Get("array_elements").Uint(0)),
		Script: v.Get("script").Text(""), Argv: v.Get("argv").Texts(),
	}
}
