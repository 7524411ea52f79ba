package sacctmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
)

// row is one line of output. The members that its entity does not have are nil.
type row struct {
	*database
	name        string // identifies the entity's record
	depth       int    // how many of the association's ancestors are listed directly above it
	account     *core.Account
	user        *user
	association *association
	qos         *core.QOS
	tres        *tres
}

// entity is a kind of record that "show" lists.
type entity struct {
	name, key string // key names the list in JSON
	format    string
	limits    string // follows format, unless "wolimits" is given
	withAssoc string // follows format with "withassoc"; empty: that option has no effect

	// rows returns the records. One with associations has a row for each.
	rows func(*database) []row
	json func(rows []row) object // of one record
}

func entities() []entity {
	none := func(*database) []row { return nil }
	return []entity{
		{
			name: "accounts", key: "accounts", format: "Account,Descr,Org", rows: accountRows, json: accountJSON,
			withAssoc: `Cluster,ParentName,User,Share,Priority,GrpJobs,GrpNodes,GrpCPUs,GrpMem,GrpSubmit,GrpWall,
				GrpCPUMins,MaxJobs,MaxNodes,MaxCPUs,MaxSubmit,MaxWall,MaxCPUMins,QOS,DefaultQOS`,
		},
		{
			name: "users", key: "users", format: "User,DefaultAccount,Admin", rows: userRows, json: userJSON,
			withAssoc: `Cluster,Account,Partition,Share,Priority,MaxJobs,MaxNodes,MaxCPUs,MaxSubmit,MaxWall,MaxCPUMins,
				QOS,DefaultQOS`,
		},
		{
			name: "associations", key: "associations", format: "Cluster,Account,User,Partition",
			rows: associationRows, json: associationJSON,
			limits: `Share,Priority,GrpJobs,GrpTRES,GrpSubmit,GrpWall,GrpTRESMins,MaxJobs,MaxTRES,MaxTRESPerNode,
				MaxSubmit,MaxWall,MaxTRESMins,QOS,DefaultQOS,GrpTRESRunMins`,
		},
		{
			name: "qos", key: "qos", rows: qosRows, json: qosJSON,
			format: `Name,Priority,GraceTime,Preempt,PreemptExemptTime,PreemptMode,Flags,UsageThres,UsageFactor,GrpTRES,
				GrpTRESMins,GrpTRESRunMins,GrpJobs,GrpSubmit,GrpWall,MaxTRES,MaxTRESPerNode,MaxTRESMins,MaxWall,
				MaxTRESPU,MaxJobsPU,MaxSubmitPU,MaxTRESPA,MaxJobsPA,MaxSubmitPA,MinTRES`,
		},
		{
			name: "clusters", key: "clusters", format: "Cluster,ControlHost,ControlPort,RPC", json: clusterJSON,
			limits: "Share,GrpJobs,GrpTRES,GrpSubmit,MaxJobs,MaxTRES,MaxSubmit,MaxWall,QOS,DefaultQOS",
			rows:   func(d *database) []row { return []row{{database: d, name: d.cluster, association: d.associations[0]}} },
		},
		{name: "tres", key: "TRES", format: "Type,Name%15,ID", rows: tresRows, json: tresJSON},
		{name: "wckeys", key: "wckeys", format: "WCKey,Cluster,User", rows: none},
		{name: "federations", key: "federations", format: "Federation,Cluster,ID%2,Features,FedState", rows: none},
	}
}

// otherEntities names the command that replaces each of the entities that Rowel does not list.
var otherEntities = [...]struct{ name, instead string }{
	{"reservations", "sinfo -T"},
	{"resources", "scontrol show licenses"},
	{"stats", "sdiag"},
	{"transactions", "rowel audit"},
}

func findEntity(word string) (entity, error) {
	if strings.EqualFold(word, "acct") {
		word = "accounts"
	}
	for _, e := range entities() {
		if slurmcli.Abbreviates(word, e.name) {
			return e, nil
		}
	}
	for _, other := range otherEntities {
		if slurmcli.Abbreviates(word, other.name) {
			return entity{}, fmt.Errorf("show %s is not supported: use %q", other.name, other.instead)
		}
	}
	return entity{}, fmt.Errorf("unsupported entity %.80q: use account, user, association, qos, cluster, tres, event or config",
		word)
}

func associationRows(d *database) []row {
	rows := make([]row, len(d.associations))
	for i, a := range d.associations {
		rows[i] = row{database: d, name: strconv.Itoa(i), account: a.account, user: a.user, association: a}
	}
	return rows
}

func accountRows(d *database) []row {
	rows := associationRows(d)
	for i := range rows {
		rows[i].name = rows[i].account.Name
	}
	return sortedByName(rows)
}

func userRows(d *database) []row {
	var rows []row
	listed := map[*user]bool{}
	for _, r := range associationRows(d) {
		if r.user != nil {
			r.name, listed[r.user] = r.user.name, true
			rows = append(rows, r)
		}
	}
	for _, u := range d.users {
		if !listed[u] {
			rows = append(rows, row{database: d, name: u.name, user: u})
		}
	}
	return sortedByName(rows)
}

func sortedByName(rows []row) []row {
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.name, b.name) })
	return rows
}

func qosRows(d *database) (rows []row) {
	for i := range d.spec.QOS {
		rows = append(rows, row{database: d, name: d.spec.QOS[i].Name, qos: &d.spec.QOS[i]})
	}
	return rows
}

func tresRows(d *database) []row {
	return view.List(d.tresTypes(), func(t tres) row { return row{database: d, name: t.key(), tres: &t} })
}
