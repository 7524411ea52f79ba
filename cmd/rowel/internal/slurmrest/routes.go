package slurmrest

import (
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
)

// The prefixes of paths.
const (
	controller = "/slurm/" + slurmfmt.DataParser + "/"
	database   = "/slurmdb/" + slurmfmt.DataParser + "/"
)

// route is one operation.
type route struct {
	method     string
	path       string // may end in a {variable}
	key        string // the member of the response that holds the result of serve
	summary    string
	serve      func(*call) (any, error)
	parameters []parameter
}

func routes() []route {
	const get, post = http.MethodGet, http.MethodPost
	since := []parameter{{"update_time", point}}
	// Every answer has the details and the hidden partitions, and Rowel has no future nodes or federations.
	show := append(since, parameter{"flags", flags("ALL DETAIL MIXED LOCAL SIBLING FEDERATION FUTURE")})
	// Airflow and FirecREST send these filters, which slurmrestd does not have.
	queue := slices.Concat(show, parameters(list, "job_id account"))
	// Slurm-web recognizes an unknown node by this text, with status 200.
	nodes := inventory(scontrol.Nodes, slurmerr.NoError, "Failure to query node")
	partitions := inventory(scontrol.Partitions, slurmerr.InvalidQuery, "Unable to find partition")
	reservations := inventory(scontrol.Reservations, slurmerr.InvalidQuery, "Unable to find reservation")
	return append([]route{
		{get, controller + "ping/", "pings", "List the controllers", getPings, nil},
		{get, controller + "diag/", "statistics", "Get the leader's counters", getStatistics, nil},
		{get, controller + "licenses/", "licenses", "List licenses", getLicenses, nil},
		{get, controller + "shares", "shares", "List fair-share values", getShares, parameters(list, "accounts users")},
		{get, controller + "jobs/", "jobs", "List queued and recently finished jobs", getJobs, queue},
		{post, controller + "job/submit", "job_id", "Submit a batch job", submitJob, nil},
		{get, controller + "job/{job_id}", "jobs", "Get a job, array or heterogeneous job", getJob, show},
		{post, controller + "job/{job_id}", "results", "Update a job", updateJob, nil},
		{http.MethodDelete, controller + "job/{job_id}", "status", "Cancel or signal a job or step", cancelJob, cancelParameters()},
		{get, controller + "nodes/", "nodes", "List nodes", nodes, show},
		{get, controller + "node/{node_name}", "nodes", "Get a node", nodes, show},
		{get, controller + "partitions/", "partitions", "List partitions", partitions, show},
		{get, controller + "partition/{partition_name}", "partitions", "Get a partition", partitions, show},
		{get, controller + "reservations/", "reservations", "List reservations", reservations, since},
		{get, controller + "reservation/{reservation_name}", "reservations", "Get a reservation", reservations, since},
		{get, database + "ping/", "pings", "List the controllers", getDatabasePings, nil},
		{get, database + "jobs/", "jobs", "Search the job history", getHistory, historyParameters()},
		{get, database + "job/{job_id}", "jobs", "Get a job's history and steps", getHistory, nil},
	}, accountingRoutes()...)
}

// findRoute returns the first route for a request, if any, and the methods that the path has.
func findRoute(all []route, method, path string) (found route, methods []string) {
	for _, r := range all {
		if _, ok := r.match(path); ok && !slices.Contains(methods, r.method) {
			if methods = append(methods, r.method); r.method == method {
				found = r
			}
		}
	}
	return found, methods
}

// match takes a path without a trailing slash, and returns its variable part.
func (r route) match(path string) (name string, ok bool) {
	prefix, _, variable := strings.Cut(r.path, "{")
	if !variable {
		return "", path == strings.TrimSuffix(prefix, "/")
	}
	name, ok = strings.CutPrefix(path, prefix)
	return name, ok && name != "" && !strings.Contains(name, "/") && utf8.ValidString(name)
}

// operationID returns Slurm's name for the operation, such as slurm_v0042_get_job, which generated clients use.
func (r route) operationID() string {
	path, _, _ := strings.Cut(strings.Replace(r.path, "qos/{", "single_qos/{", 1), "{")
	path = strings.Replace(path, slurmfmt.DataParser, slurmfmt.DataParser+"/"+strings.ToLower(r.method), 1)
	return strings.NewReplacer("/", "_", ".", "").Replace(strings.Trim(path, "/"))
}

// emptyResult returns the result of a failed request, or nil if it has none.
func (r route) emptyResult() any {
	switch r.key {
	case "", "job_id":
		return nil
	case "statistics", "shares":
		return object{}
	}
	return []object{}
}

func (r route) hasLastUpdate() bool {
	return strings.HasPrefix(r.path, controller) &&
		slices.Contains([]string{"jobs", "nodes", "partitions", "reservations", "licenses"}, r.key)
}
