package slurmrest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// post returns a POST operation. Without fields, package slurmschema defines the request.
func post(path, request, summary string, serve func(*call) (any, error), fields ...parameter) route {
	return route{method: http.MethodPost, path: path, request: request, summary: summary, serve: serve, fields: fields}
}

func deletion(path, summary string, serve func(*call) (any, error), query ...parameter) route {
	return route{method: http.MethodDelete, path: path, summary: summary, serve: serve, parameters: query}
}

func (r route) returning(key, response string) route {
	r.key, r.response = key, response
	return r
}

// unsupported returns an operation of slurmrestd that Rowel does not have. It answers with the reason.
func unsupported(method, path, reason string) route {
	return route{method: method, path: path, summary: "Not supported: " + reason, serve: func(*call) (any, error) {
		return nil, failf(slurmerr.NotSupported, "operation not supported: %s", reason)
	}}
}

// changeRoutes returns the operations that scontrol and scancel have.
func changeRoutes() []route {
	cancel := deletion(controller+"jobs/", "Cancel or signal the jobs that pass filters", cancelJobs)
	cancel.request, cancel.fields = "kill_jobs_msg", cancelFields()
	return []route{
		post(controller+"node/{node_name}", "update_node_msg", "Update a node", updateNodes, nodeForm().fields()...),
		post(controller+"nodes/", "update_node_msg", "Update nodes", updateNodes, nodeForm().fields()...),
		deletion(controller+"node/{node_name}", "Delete a node", deleteBy((*scontrol.Editor).RemoveNodes)),
		cancel.returning("status", "openapi_kill_jobs_resp"),
		read(controller+"job/{job_id}/requeue", "status", "openapi_job_requeue_resp", "Requeue a job", requeueJob,
			parameters(boolean, requeueFlags)...).since(45),
		post(controller+"jobs/requeue", "openapi_jobs_requeue_query", "Requeue jobs", requeueJobs, requeueFields()...).
			returning("status", "openapi_jobs_requeue_resp").since(45),
		post(controller+"reservation", "reservation_desc_msg", "Create or update a reservation", postReservation,
			reservationForm().fields()...).returning("reservations", "openapi_reservation_mod_resp").since(43),
		post(controller+"reservations/", "reservation_mod_req", "Create or update reservations", postReservations,
			parameter{"reservations", kind{schema: arrayOf(record("reservation_desc_msg", reservationForm().fields()))}}).
			returning("reservations", "openapi_reservation_mod_resp").since(43),
		deletion(controller+"reservation/{reservation_name}", "Delete a reservation",
			deleteBy((*scontrol.Editor).DeleteReservation)).since(43),
		post(controller+"partitions/", "openapi_partitions_mod_req", "Create or update partitions", postPartitions,
			parameter{"partitions", kind{schema: arrayOf(reference("partition_info"))}}).since(45),
		deletion(controller+"partition/{partition_name}", "Delete a partition", deleteBy((*scontrol.Editor).DeletePartition)).since(45),
		read(controller+"reconfigure/", "", "", "Reload the leader's configuration, and apply slurm.conf if it is the source", reconfigure),
		read(controller+"conf", "slurm_conf", "openapi_conf_resp", "Get the settings of scontrol show config", getConf,
			parameter{"update_time", point}).since(45),
		unsupported(http.MethodPost, controller+"job/allocate", "an allocation needs a client that stays connected; use job/submit or salloc"),
		post(controller+"new/node/", "openapi_create_node_req", "Create cloud nodes", createNodes, parameters(text, "node_conf")...).since(44),
		unsupported(http.MethodGet, controller+"resources/{job_id}", "use job_resources in the job's record").since(44),
	}
}

// control calls use with scontrol's editor, and gives its error the number that slurmrestd reports.
func (c *call) control(use func(*scontrol.Editor) error) error {
	e := &scontrol.Editor{Client: c.client, Now: c.now}
	err := use(e)
	c.warnings = append(c.warnings, e.Notes...)
	refusal, isRefusal := errors.AsType[slurmerr.Refusal](err)
	exit, isExit := errors.AsType[*command.ExitError](err)
	switch {
	case isRefusal:
		return failure{err, refusal.Code}
	case isExit && exit.Code == core.ExitUsage:
		return invalidf("%s", strings.TrimPrefix(err.Error(), "scontrol: "))
	case err != nil:
		return failure{err, cmp.Or(slurmerr.OfUpdate(err), codeOfChange(err))}
	}
	return nil
}

// codeOfChange is codeOf for an error that is not about a job.
func codeOfChange(err error) slurmerr.Code {
	if code := codeOf(err); code != slurmerr.InvalidJob {
		return code
	}
	return slurmerr.InvalidQuery
}

// deleteBy serves the deletion of the node, partition or reservation that the path names.
func deleteBy(remove func(*scontrol.Editor, context.Context, string) error) func(*call) (any, error) {
	return func(c *call) (any, error) {
		return nil, c.control(func(e *scontrol.Editor) error { return remove(e, c.Context(), c.name) })
	}
}

func createNodes(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	given, err := parseValues(body, parameters(text, "node_conf"), "field")
	if err != nil {
		return nil, invalidf("%w", err)
	}
	return nil, c.control(func(e *scontrol.Editor) error { return e.CreateNodes(c.Context(), given.text("node_conf")) })
}

func reconfigure(c *call) (any, error) {
	return nil, c.control(func(e *scontrol.Editor) (err error) {
		e.Notes, err = e.Client.Reload(c.Context())
		return err
	})
}

// changesOf translates records of partitions or reservations, each of which creates one if its name is new.
func (c *call) changesOf(
	key string, records []object, current map[string]object, f form,
	translate func(*posted) ([]scontrol.Assignment, error), unnamed slurmerr.Code,
) (changes []scontrol.Change, _ error) {
	if err := checkCount(len(records), maxBlocks, key); err != nil {
		return nil, err
	}
	for i, record := range records {
		change := scontrol.Change{Name: ownName(record), Creates: current[ownName(record)] == nil}
		if change.Name == "" {
			return nil, inRecord(key, i, failf(unnamed, "missing field name"))
		}
		if slices.ContainsFunc(changes, func(other scontrol.Change) bool { return other.Name == change.Name }) {
			return nil, inRecord(key, i, invalidf("duplicate name %.80q: give each record once", change.Name))
		}
		p, err := c.parseRecord(f, record, current[change.Name])
		if err == nil {
			change.Assignments, err = translate(p)
		}
		if err != nil {
			return nil, inRecord(key, i, err)
		}
		changes = append(changes, change)
	}
	return slices.DeleteFunc(changes, func(c scontrol.Change) bool { return !c.Creates && len(c.Assignments) == 0 }), nil
}

// assignments returns scontrol's KEY=VALUE for each changed attribute that has a key.
func (p *posted) assignments() (list []scontrol.Assignment) {
	p.eachChange(func(a attribute, value string) { list = append(list, scontrol.Assign(a.key, "", value)) })
	return list
}
