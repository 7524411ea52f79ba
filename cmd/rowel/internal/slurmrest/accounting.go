package slurmrest

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacctmgr"
)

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
		"account": "Account=", "cluster": "Cluster=", "default_qos": "DefaultQOS=", "parent_account": "ParentName=",
		"partition": "Partition=", "qos": "QOS=", "user": "User=", "with_deleted": "withdeleted",
		"only_defaults": "onlydefaults", "with_sub_accts": "withsubaccounts", "without_parent_limits": "woplimits",
	}
	deleted := words{"with_deleted": "withdeleted"}
	return []route{
		accountingRoute("accounts/", "accounts", "List accounts", accounts),
		accountingRoute("account/{account_name}", "accounts", "Get an account", related),
		accountingRoute("users/", "users", "List users", users),
		accountingRoute("user/{name}", "users", "Get a user", related),
		accountingRoute("associations/", "associations", "List associations", associations),
		accountingRoute("qos/", "qos", "List QOS", words{"name": "Name=", "description": "Descr=", "with_deleted": "withdeleted"}),
		accountingRoute("qos/{qos}", "qos", "Get a QOS", deleted),
		accountingRoute("clusters/", "clusters", "List this cluster", nil),
		accountingRoute("cluster/{cluster_name}", "clusters", "Get this cluster", deleted),
		accountingRoute("tres/", "TRES", "List trackable resources", nil),
	}
}

func accountingRoute(path, entity, summary string, words map[string]string) route {
	r := route{method: http.MethodGet, path: database + path, key: entity, summary: summary}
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
		return slices.Values(records), err
	}
	return r
}
