package sdk

import (
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Admission is an admission rule: a plugin that accepts, rejects or amends a job before it is queued.
type Admission struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// OnFailure is the fallback if the rule itself fails: abi.OnFailureAllow or abi.OnFailureDeny. It is
	// required.
	OnFailure string

	// Judge answers with Accept, Warn, Reject or Amend.
	Judge func(r *abi.AdmissionRequest) abi.AdmissionAnswer
}

// Accept accepts a submission unchanged.
func Accept() abi.AdmissionAnswer { return abi.AdmissionAnswer{Verdict: abi.VerdictAccept} }

// Warn accepts a submission unchanged and shows a message to the submitter.
func Warn(message string) abi.AdmissionAnswer {
	return abi.AdmissionAnswer{Verdict: abi.VerdictAccept, Message: message}
}

// Reject refuses a submission. The message gives the reason and the remedy, and may have several lines.
func Reject(why string) abi.AdmissionAnswer {
	return abi.AdmissionAnswer{Verdict: abi.VerdictReject, Message: why}
}

// Amend accepts a submission with changes, and shows the note to the submitter. An empty amendment is the
// same as Accept.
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
		message := strings.ToValidUTF8(a.Message[:min(len(a.Message), abi.MaxMessage)], "")
		out = json.AppendString(json.AppendField(out, "message"), message)
	}
	if a.Set != nil {
		out = append(json.AppendField(out, "set"), '{')
		out = appendAmendment(out, a.Set)
		out = append(out, '}')
	}
	return append(out, '}')
}

func readAdmission(v json.Value) *abi.AdmissionRequest {
	r := &abi.AdmissionRequest{
		Now: v.Get("now").Int(0), UTCOffset: int32(v.Get("utc_offset").Int(0)), User: v.Get("user").Text(""),
		UID: uint32(v.Get("uid").Uint(0)), GID: uint32(v.Get("gid").Uint(0)), Groups: v.Get("groups").Texts(),
		DefaultAccount: v.Get("default_account").Text(""), DefaultQOS: v.Get("default_qos").Text(""),
		Job: readSubmission(v.Get("job")),
	}
	for _, p := range v.Get("partitions").Items() {
		r.Partitions = append(r.Partitions, readPartition(p))
	}
	for _, item := range v.Get("reservations").Items() {
		r.Reservations = append(r.Reservations, abi.Reservation{
			Name: item.Get("name").Text(""), Start: item.Get("start").Int(0), End: item.Get("end").Int(0),
			NodeList: item.Get("nodelist").Text(""), Maintenance: item.Get("maintenance").Bool(false),
			Users: item.Get("users").Texts(), Accounts: item.Get("accounts").Texts(),
		})
	}
	if u := v.Get("update"); u.Exists() {
		r.Update = &abi.Update{
			JobID: u.Get("job_id").Uint(0), State: u.Get("state").Text(""), Held: u.Get("held").Bool(false),
			Priority: uint32(u.Get("priority").Uint(0)), Starts: uint32(u.Get("starts").Uint(0)),
			Submitted: u.Get("submitted").Int(0), Old: readSubmission(u.Get("old")), Fields: u.Get("fields").Texts(),
			User: u.Get("user").Text(""), UID: uint32(u.Get("uid").Uint(0)), Operator: u.Get("operator").Bool(false),
		}
	}
	return r
}

func readPartition(p json.Value) abi.Partition {
	count := func(name string) uint32 { return uint32(p.Get(name).Uint(0)) }
	return abi.Partition{
		Name: p.Get("name").Text(""), Nodes: count("nodes"), InService: count("in_service"),
		CPUs: count("max_cpus"), Memory: p.Get("max_memory_mib").Uint(0), Gres: p.Get("max_gres").Text(""),
		Default: p.Get("default").Bool(false), State: p.Get("state").Text(""), NodeList: p.Get("nodelist").Text(""),
		MaxTimeSeconds: p.Get("max_time_seconds").Uint(0), DefaultTimeSeconds: p.Get("default_time_seconds").Uint(0),
		MinNodes: count("min_nodes"), MaxNodes: count("max_nodes"), TotalCPUs: p.Get("total_cpus").Uint(0),
		DefaultMemPerCPU: p.Get("default_mem_per_cpu_mib").Uint(0), Tier: count("tier"), Priority: count("priority"),
		QOS: p.Get("qos").Text(""), Allow: readAccess(p.Get("allow")), Deny: readAccess(p.Get("deny")),
	}
}

func readAccess(v json.Value) *abi.Access {
	if !v.Exists() {
		return nil
	}
	return &abi.Access{Accounts: v.Get("accounts").Texts(), Users: v.Get("users").Texts(), QOS: v.Get("qos").Texts()}
}
