package slurmrest

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
)

// Why Rowel lacks some of slurmdbd's operations.
const (
	oneCluster  = "each Rowel cluster has its own accounting"
	noWCKeys    = "Rowel keeps no list of wckeys, and a job may have any"
	noInstances = "Rowel records no cloud instances"
	derivedTRES = "trackable resources follow from the nodes and licenses"
)

// associationConditions has the condition of sacctmgr for each parameter that selects associations.
var associationConditions = map[string]string{
	"account": "Account=", "cluster": "Cluster=", "default_qos": "DefaultQOS=", "parent_account": "ParentName=",
	"partition": "Partition=", "qos": "QOS=", "user": "User=",
}

// accountingRoutes map each query parameter to a word of "sacctmgr show": a condition, which ends in "=", or a keyword.
func accountingRoutes() []route {
	type words = map[string]string
	related := words{"with_assocs": "withassoc", "with_coords": "withcoord", "with_deleted": "withdeleted"}
	users := words{"admin_level": "Admin=", "default_account": "DefaultAccount="}
	maps.Copy(users, related)
	accounts := words{
		"description": "Descr=", "DELETED": "withdeleted", "WithAssociations": "withassoc", "WithCoordinators": "withcoord",
	}
	maps.Copy(accounts, related)
	associations := words{
		"with_deleted": "withdeleted", "only_defaults": "onlydefaults", "with_sub_accts": "withsubaccounts",
		"without_parent_limits": "woplimits",
	}
	maps.Copy(associations, associationConditions)
	wckeys := words{"cluster": "Cluster=", "name": "Name=", "user": "User=", "only_defaults": "onlydefaults", "with_deleted": "withdeleted"}
	deleted := words{"with_deleted": "withdeleted"}
	return []route{
		accountingRoute("accounts/", "accounts", "List accounts", accounts),
		accountingRoute("account/{account_name}", "accounts", "Get an account", related),
		accountingRoute("users/", "users", "List users", users),
		accountingRoute("user/{name}", "users", "Get a user", related),
		accountingRoute("associations/", "associations", "List associations", associations),
		onlyOne(accountingRoute("association/", "associations", "Get one association", associations)),
		accountingRoute("qos/", "qos", "List QOS", words{"name": "Name=", "description": "Descr=", "with_deleted": "withdeleted"}),
		accountingRoute("qos/{qos}", "qos", "Get a QOS", deleted),
		accountingRoute("clusters/", "clusters", "List this cluster", nil),
		accountingRoute("cluster/{cluster_name}", "clusters", "Get this cluster", deleted),
		accountingRoute("tres/", "TRES", "List trackable resources", nil),
		accountingRoute("wckeys/", "wckeys", "List wckeys, of which Rowel keeps none", wckeys),
		accountingRoute("wckey/{id}", "wckeys", "Get a wckey, of which Rowel keeps none", nil),
	}
}

// databaseRoutes returns the other operations of sacctmgr.
func databaseRoutes() []route {
	selection := parameters(list, strings.Join(slices.Sorted(maps.Keys(associationConditions)), " "))
	config := postRecords("accounts", "users", "associations", "qos", "clusters", "tres", "wckeys", "instances")
	return []route{
		post(database+"accounts/", "openapi_accounts_resp", "Add or update accounts", postRecords("accounts")),
		post(database+"users/", "openapi_users_resp", "Add or update users", postRecords("users")),
		post(database+"associations/", "openapi_assocs_resp", "Add or update associations", postRecords("associations")),
		post(database+"qos/", "openapi_slurmdbd_qos_resp", "Add or update QOS", postRecords("qos")),
		post(database+"accounts_association/", "openapi_accounts_add_cond_resp", "Add accounts with their associations", addAccounts,
			accountAddition().fields()...).returning("added_accounts", "openapi_accounts_add_cond_resp_str"),
		post(database+"users_association/", "openapi_users_add_cond_resp", "Add users to accounts", addUsers,
			userAddition().fields()...).returning("added_users", "openapi_users_add_cond_resp_str"),
		deletion(database+"account/{account_name}", "Delete an account", deleteRecord("accounts")).
			returning("removed_accounts", "openapi_accounts_removed_resp"),
		deletion(database+"user/{name}", "Delete a user", deleteRecord("users")),
		deletion(database+"qos/{qos}", "Delete a QOS", deleteRecord("qos")).returning("removed_qos", "openapi_slurmdbd_qos_removed_resp"),
		deletion(database+"association/", "Delete one association", deleteAssociations(true), selection...).
			returning("removed_associations", "openapi_assocs_removed_resp"),
		deletion(database+"associations/", "Delete associations", deleteAssociations(false), selection...).
			returning("removed_associations", "openapi_assocs_removed_resp"),
		read(database+"config", "", "openapi_slurmdbd_config_resp", "List all accounting records", getConfig),
		post(database+"config", "openapi_slurmdbd_config_resp", "Add or update accounting records of all kinds", config),
		post(database+"job/{job_id}", "job_modify", "Set a job's admin comment", commentJobs, commentFields()...).
			returning("results", "openapi_job_modify_resp").since(44),
		post(database+"jobs/", "openapi_job_modify_req", "Set the admin comment of jobs", commentJobs, commentJobsFields()...).
			returning("results", "openapi_job_modify_resp").since(44),
		read(database+"diag/", "statistics", "openapi_slurmdbd_stats_resp", "Get the controller's start time", getDatabaseStatistics),
		read(database+"conf", "slurmdbd_conf", "openapi_slurmdbd_conf_resp", "Get the settings of sacctmgr show config",
			getDatabaseConf).since(45),
		unsupported(http.MethodPost, database+"clusters/", oneCluster+"; set its limits on the association of the account root"),
		unsupported(http.MethodDelete, database+"cluster/{cluster_name}", oneCluster),
		unsupported(http.MethodPost, database+"tres/", derivedTRES),
		unsupported(http.MethodPost, database+"wckeys/", noWCKeys),
		unsupported(http.MethodDelete, database+"wckey/{id}", noWCKeys),
		unsupported(http.MethodGet, database+"instances/", noInstances),
		unsupported(http.MethodGet, database+"instance/", noInstances),
	}
}

// onlyOne returns a route that fails if it finds several records.
func onlyOne(r route) route {
	serve := r.serve
	r.serve = func(c *call) (any, error) {
		result, err := serve(c)
		if records, _ := result.([]object); len(records) > 1 {
			return nil, failf(slurmerr.AmbiguousQuery, "%d records match: add parameters, or use %s", len(records), r.key)
		}
		return result, err
	}
	return r
}

func getConfig(c *call) (_ any, err error) {
	for entity := range strings.FieldsSeq("clusters tres accounts users qos wckeys associations") {
		if c.body[entity], err = sacctmgr.Show(c.Context(), c.client, c.caller.User, []string{entity, "withassoc"}); err != nil {
			clear(c.body)
			return nil, err
		}
	}
	return nil, nil
}

func accountingRoute(path, entity, summary string, words map[string]string) route {
	r := route{method: http.MethodGet, path: database + path, key: entity, summary: summary, response: sacctmgr.ResponseType(entity)}
	for _, name := range slices.Sorted(maps.Keys(words)) {
		p := parameter{name, boolean}
		if strings.HasSuffix(words[name], "=") {
			p.kind = list
		}
		r.parameters = append(r.parameters, p)
	}
	r.serve = func(c *call) (any, error) {
		request := []string{entity}
		if c.name != "" {
			request = append(request, "Name="+c.name)
		}
		for name := range c.query {
			if word := words[name]; strings.HasSuffix(word, "=") {
				request = append(request, word+c.query.text(name))
			} else if c.query.isTrue(name) {
				request = append(request, word)
			}
		}
		records, err := sacctmgr.Show(c.Context(), c.client, c.caller.User, request)
		if err == nil && len(records) == 0 {
			c.warn("the query found nothing")
		}
		return records, err
	}
	return r
}
