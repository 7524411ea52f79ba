package slurmrest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
)

// The prefixes of paths. A request has a version, such as v0.0.42, in place of anyVersion.
const (
	anyVersion = "VERSION"
	controller = "/slurm/" + anyVersion + "/"
	database   = "/slurmdb/" + anyVersion + "/"
	jobsPath   = controller + "jobs/"
)

type version = slurmschema.Version

// route is one operation.
type route struct {
	method     string
	path       string // may have one {variable}
	key        string // the member of the response that holds the result of serve, if any
	summary    string
	serve      func(*call) (any, error)
	parameters []parameter

	first, last version // the versions that have the operation; 0 is no bound

	// Schemas have Slurm's names without the version, such as update_node_msg.
	request  string      // the schema of the body; empty if the operation takes none
	fields   []parameter // the members of the body; nil if package slurmschema defines them
	response string      // a type of package slurmschema; empty for openapi_resp, which has no result
}

// read returns a GET operation.
func read(path, key, response, summary string, serve func(*call) (any, error), query ...parameter) route {
	return route{
		method: http.MethodGet, path: path, key: key, summary: summary, serve: serve, parameters: query, response: response,
	}
}

func (r route) since(first version) route {
	r.first = first
	return r
}

func (r route) isIn(v version) bool { return v >= r.first && (r.last == 0 || v <= r.last) }

// versioned returns a path as clients of a version write it.
func versioned(path string, v version) string {
	return strings.Replace(path, anyVersion, v.String(), 1)
}

// splitVersion is the inverse of versioned. It returns 0 if the path has no supported version.
func splitVersion(path string) (string, version) {
	parts := strings.SplitN(path, "/", 4)
	if len(parts) < 4 {
		return path, 0
	}
	v, _ := slurmschema.ParseVersion(parts[2])
	parts[2] = anyVersion
	return strings.Join(parts, "/"), v
}

func routes() []route {
	since := []parameter{{"update_time", point}}
	// Every answer has the details and the hidden partitions, and Rowel has no future nodes or federations.
	show := append(since, parameter{"flags", flags("ALL DETAIL MIXED LOCAL SIBLING FEDERATION FUTURE")})
	// Airflow and FirecREST send these filters, which slurmrestd does not have.
	queue := slices.Concat(show, parameters(list, "job_id account"))
	// Slurm-web recognizes an unknown node by this text, with status 200.
	nodes := inventory(scontrol.Nodes, slurmerr.NoError, "Failure to query node")
	return append([]route{
		read(controller+"ping/", "pings", "openapi_ping_array_resp", "List the controllers", getPings),
		read(controller+"diag/", "statistics", "openapi_diag_resp", "Get the leader's counters", getStatistics),
		read(controller+"licenses/", "licenses", "openapi_licenses_resp", "List licenses", getLicenses),
		read(controller+"shares", "shares", "openapi_shares_resp", "List fair-share values", getShares,
			parameters(list, "accounts users")...),
		read(jobsPath, "jobs", "openapi_job_info_resp", "List queued and recently finished jobs", getJobs, queue...),
		read(jobsPath+"state/", "jobs", "openapi_job_state_resp", "List only the states of jobs", getJobStates,
			parameter{"job_id", list}),
		{
			method: http.MethodPost, path: controller + "job/submit", key: "job_id", summary: "Submit a batch job",
			serve: submitJob, request: "job_submit_req", response: "openapi_job_submit_response",
		},
		read(controller+"job/{job_id}", "jobs", "openapi_job_info_resp", "Get a job, array or heterogeneous job", getJob, show...),
		{
			method: http.MethodPost, path: controller + "job/{job_id}", key: "results", summary: "Update a job",
			serve: updateJob, request: "job_desc_msg", fields: jobForm().fields(), response: "openapi_job_post_response",
		},
		{
			method: http.MethodDelete, path: controller + "job/{job_id}", key: "status", summary: "Cancel or signal a job or step",
			serve: refusalsAsErrors(cancelJob), parameters: cancelParameters(), response: "openapi_kill_job_resp",
		},
		read(controller+"nodes/", "nodes", "openapi_nodes_resp", "List nodes", nodes, show...),
		read(controller+"node/{node_name}", "nodes", "openapi_nodes_resp", "Get a node", nodes, show...),
		read(controller+"partitions/", "partitions", "openapi_partition_resp", "List partitions", getPartitions, show...),
		read(controller+"partition/{partition_name}", "partitions", "openapi_partition_resp", "Get a partition",
			getPartitions, show...),
		read(controller+"reservations/", "reservations", "openapi_reservation_resp", "List reservations", getReservations, since...),
		read(controller+"reservation/{reservation_name}", "reservations", "openapi_reservation_resp", "Get a reservation",
			getReservations, since...),
		read(database+"ping/", "pings", "openapi_slurmdbd_ping_resp", "List the controllers", getDatabasePings).since(42),
		read(database+"jobs/", "jobs", "openapi_slurmdbd_jobs_resp", "Search the job history", getHistory, historyParameters()...),
		read(database+"job/{job_id}", "jobs", "openapi_slurmdbd_jobs_resp", "Get a job's history and steps", getHistory),
	}, slices.Concat(changeRoutes(), accountingRoutes(), databaseRoutes())...)
}

// findRoute returns the first route for a request, if any, and the methods that the path has.
func findRoute(all []route, v version, method, path string) (found route, methods []string) {
	for _, r := range all {
		if _, ok := r.match(path); ok && v != 0 && r.isIn(v) && !slices.Contains(methods, r.method) {
			if methods = append(methods, r.method); r.method == method {
				found = r
			}
		}
	}
	return found, methods
}

// match takes a path without a trailing slash, and returns its variable part.
func (r route) match(path string) (name string, ok bool) {
	prefix, rest, variable := strings.Cut(r.path, "{")
	if !variable {
		return "", path == strings.TrimSuffix(prefix, "/")
	}
	name, ok = strings.CutPrefix(path, prefix)
	_, suffix, _ := strings.Cut(rest, "}")
	name, ends := strings.CutSuffix(name, suffix)
	return name, ok && ends && name != "" && !strings.Contains(name, "/") && utf8.ValidString(name)
}

// operationID returns Slurm's name for the operation, such as slurm_v0042_get_job, which generated clients use.
func (r route) operationID(v version) string {
	path, rest, _ := strings.Cut(strings.Replace(r.path, "qos/{", "single_qos/{", 1), "{")
	_, suffix, _ := strings.Cut(rest, "}/")
	path = strings.Replace(path+suffix, anyVersion, v.String()+"/"+strings.ToLower(r.method), 1)
	return strings.NewReplacer("/", "_", ".", "").Replace(strings.Trim(path, "/"))
}

// emptyResult returns the result of a failed request, or nil if it has none.
func (r route) emptyResult() any {
	switch r.key {
	case "", "job_id":
		return nil
	case "statistics", "shares", "slurm_conf", "slurmdbd_conf":
		return object{}
	case "added_accounts", "added_users":
		return ""
	}
	return []object{}
}

func (r route) responseType(v version) *slurmschema.Type {
	return v.Layout().Type(cmp.Or(r.response, "openapi_resp"))
}
