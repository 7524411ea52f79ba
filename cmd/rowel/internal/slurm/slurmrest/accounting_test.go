package slurmrest

import (
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
)

func (s site) wantAssociations(format, want string) {
	s.Helper()
	if got := strings.Join(strings.Fields(s.run("sacctmgr", "-nP", "show", "assoc", "user=ann,bob", "format="+format)), " "); got != want {
		s.Errorf("the associations are %s, want %s", got, want)
	}
}

func changeAccounts(s site) {
	s.post(newestDB+"config", "%s", s.get(newestDB+"config").want(200).edited("")).want(200)
	if spec := s.run("export"); strings.Contains(spec, "user ") {
		s.Errorf("an unchanged config added a user:\n%s", spec)
	}
	s.post(newestDB+"accounts", `{"accounts": [{"name": "lab", "description": %q, "organization": "Uni"}, {"name": "a b"}]}`, awkward).fails(422, 9000)
	s.get(newestDB+"account/lab").want(200, "accounts=[]")
	s.post(newestDB+"accounts", `{"accounts": [{"name": "lab", "description": %q, "organization": "Uni", "flags": []}]}`, awkward).want(200)
	s.post(newestDB+"accounts_association", `{"association_condition": {"accounts": ["sub"], "association": {"parent": "lab", "maxjobs": 9}}}`).
		want(200, "added_accounts= Adding Account(s)\n  sub\n")
	s.post(newestDB+"users_association", `{"user": {}, "association_condition": {"users": ["ann"], "accounts": ["lab", "sub"],
		"association": {"grptres": [{"type": "cpu", "count": 4}, {"type": "gres", "name": "gpu", "count": 1}], "qoslevel": []}}}`).want(200)
	s.post(newestDB+"users_association", `{"association_condition": {"users": %q, "accounts": %q}}`,
		strings.Repeat("ann,", 200), strings.Repeat("lab,", 200)).fails(422, 9000)
	s.post(newestDB+"users", `{"users": [{"name": "bob", "default": {"account": "physics"}}]}`).want(200)
	s.post(newestDB+"associations", `{"associations": [{"user": "bob", "account": "sub", "is_default": true, "shares_raw": 3}]}`).want(200)
	s.get(newestDB+"user/bob").want(200, "users.0.default.account=sub")

	record := s.get(newestDB+"association?user=ann&account=sub").want(200, "associations.0.max.jobs.active.number=9")
	s.post(newestDB+"associations", `{"associations": [%s, {"account": "sub", "user": "", "max": {"jobs": {"active": 20}}}]}`,
		record.edited("associations.0", `max.tres.total=[{"type": "cpu", "count": 6}]`)).want(200, "warnings=[]")
	s.wantAssociations("user,account,share,maxjobs,grptres", "ann|lab|1||cpu=4,gres/gpu=1 ann|sub|1|20|cpu=6 bob|sub|3|20| bob|physics|1||")
	s.post(newestDB+"associations", `{"associations": [{"account": "sub", "priority": 5, "colour": "red"}]}`).
		want(200, "warnings.0.description=ignored unknown fields: colour")
	s.post(newestDB+"associations", `{"associations": [{"account": "sub", "cluster": "other"}]}`).fails(422, 9000)

	account := s.get(newestDB+"account/lab?with_assocs").want(200, "accounts.0.description="+awkward, "accounts.0.organization=Uni")
	s.post(newestDB+"accounts", "%s", account.edited("", `accounts.0.coordinators=[{"name": "ann"}]`)).want(200)
	s.get(newestDB+"account/sub").want(200, "accounts.0.coordinators.*.name=[ann]")

	s.get(newestDB+"association?user=ann").fails(500, 9211)
	s.send("DELETE", newestDB+"association?user=bob", "").fails(500, 9210)
	for _, path := range []string{"associations", "associations?account=lab&user=", "account/lab,sub", "account/root"} {
		s.send("DELETE", newestDB+path, "").fails(422, 9000)
	}
	s.send("DELETE", newestDB+"association?user=bob&account=physics", "").want(200)
	s.send("DELETE", newestDB+"account/biology", "").want(200, "removed_accounts=[biology]")
	s.send("DELETE", newestDB+"account/biology", "").want(200, "removed_accounts=[]")
	s.wantAssociations("user,account", "ann|lab ann|sub bob|sub")
}

func changeQOS(s site) {
	const path = newestDB + "qos/high"
	s.post(newestDB+"qos", `{"qos": [{"name": "high", "priority": 10, "flags": ["DENY_LIMIT"], "usage_factor": {"set": true, "number": 1.5},
		"preempt": {"list": ["low"], "exempt_time": 90}, "limits": {"max": {"tres": {"per": {"user": [{"type": "mem", "count": 2048}]}}}}},
		{"name": "low", "preempt": {"mode": ["REQUEUE"]}}]}`).want(200)
	s.post(newestDB+"qos", `{"qos": [{"name": "high", "flags": [], "limits": {"max": {"tres": {"per": {"user": []}}}}}]}`).want(200)
	record := s.get(path).want(200, "qos.0.flags=[DENY_LIMIT]", "qos.0.usage_factor.number=1.5", "qos.0.preempt.list=[low]",
		"qos.0.preempt.exempt_time.number=90", "qos.0.limits.max.tres.per.user.*.count=[2048]")
	s.post(newestDB+"qos", "%s", record.edited("", `qos.0.flags=["NO_DECAY"]`, "qos.0.limits.max.tres.per.user=[]")).want(200)
	s.get(path).want(200, "qos.0.flags=[NO_DECAY]", "qos.0.priority.number=10", "qos.0.limits.max.tres.per.user=[]")
	s.post(newestDB+"qos", "%s", record.edited("", `qos.0.name="copy"`)).want(200)
	s.post(newestDB+"qos", `{"qos": [{"name": "high", "flags": ["RELATIVE"]}]}`).fails(422, 9000)
	s.send("DELETE", newestDB+"qos/copy", "").want(200, "removed_qos=[copy]")
}

func changeConfig(s site) {
	s.post(newestDB+"config", `{"users": [{"name": "cy", "administrator_level": ["Operator"], "default": {"account": "new"}}],
		"associations": [{"user": "cy", "account": "new", "qos": ["extra"]}], "accounts": [{"name": "new"}], "qos": [{"name": "extra"}]}`).want(200)
	s.get(newestDB+"association?user=cy").want(200, "associations.0.qos=[extra]")
	s.post(newestDB+"tres", `{"TRES": []}`).fails(500, 2036)
}

// changeByRole expects bob to be a user, ann a coordinator of lab, and cy an operator.
func changeByRole(s site) {
	var roles []site
	for _, name := range []string{"bob", "ann", "cy"} {
		roles = append(roles, s.withToken("username="+name))
	}
	roles = append(roles, s)
	for _, test := range []struct {
		least, number      int // the index of the lowest role that is allowed, and the error of those below
		method, path, body string
	}{
		{1, 2002, "POST", newestDB + "users_association", `{"association_condition": {"users": ["dee"], "accounts": ["sub"]}}`},
		{1, 2002, "DELETE", newestDB + "user/dee", ""},
		{2, 2002, "POST", newestDB + "associations", `{"associations": [{"account": "lab", "shares_raw": 50}]}`},
		{2, 2010, "POST", newest + "node/n1", `{"state": ["DRAIN"], "reason": "x"}`},
		{2, 2010, "POST", newest + "reservation", `{"name": "r", "start_time": 4000000000, "duration": 5, "node_list": ["n1"], "users": ["root"]}`},
		{2, 2010, "DELETE", newest + "reservation/r", ""},
		{3, 2010, "POST", newest + "node/n1", `{"weight": 3}`},
		{3, 2010, "POST", newest + "partitions", `{"partitions": [{"name": "q"}]}`},
		{3, 2002, "POST", newestDB + "qos", `{"qos": [{"name": "low", "priority": 1}]}`},
		{3, 2002, "POST", newestDB + "users", `{"users": [{"name": "bob", "administrator_level": ["Administrator"]}]}`},
	} {
		for _, denied := range roles[:test.least] {
			denied.send(test.method, test.path, test.body).fails(500, test.number)
		}
		roles[test.least].send(test.method, test.path, test.body).want(200, "errors=[]")
	}
	roles[2].post(newestDB+"associations", `{"associations": [{"account": "lab", "max": {"per": {"account": {"wall_clock": 60}}}}]}`).fails(500, 2002)
}

// postUnchanged sends records back as each version shows them.
func postUnchanged(s site) {
	s.run("sacctmgr", "-i", "add", "user", s.get(newest+"ping").at("meta.client.user"), "account=physics")
	before, job := s.run("export"), "job/"+s.submit("", `"hold": true, "array": "1-3"`).want(200).at("job_id")
	for _, v := range slurmschema.Versions() {
		for path, record := range map[string]string{database + "config": "", controller + "node/n1": "nodes.0", controller + job: "jobs.0"} {
			path = versioned(path, v)
			s.post(path, "%s", s.get(path).want(200).edited(record)).want(200, "errors=[]")
		}
	}
	if after := s.run("export"); after != before {
		s.Errorf("unchanged records changed\n%s\nto\n%s", before, after)
	}
}

func readSettings(s site) {
	s.get(newest+"conf").want(200, "slurm_conf.KillWait=1", "slurm_conf.GresTypes=[gpu]", "slurm_conf.PrivateData=[jobs]",
		"slurm_conf.SuspendTime.infinite=true", "slurm_conf.PreemptMode=[REQUEUE]")
	s.get(newestDB+"conf").want(200, "slurmdbd_conf.TrackWCKey=false")
	if started := s.get(newestDB + "diag").want(200).at("statistics.time_start"); len(started) < 10 {
		s.Errorf("the start time is %s", started)
	}
}
