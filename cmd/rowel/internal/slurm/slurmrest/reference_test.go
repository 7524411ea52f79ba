package slurmrest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestReference(t *testing.T) {
	names := func(all []parameter) string {
		var quoted []string
		for _, p := range all {
			quoted = append(quoted, "`"+p.name+"`")
		}
		return strings.Join(quoted, ", ")
	}
	page := "# REST paths and fields\n\nGenerated from the routes of [the REST API](../rest-api.md). A trailing slash is optional.\n" +
		"`/openapi/v3` has the types, and the members of whole records.\n\n" +
		"| operation | versions | purpose | parameters | fields of the body |\n| --- | --- | --- | --- | --- |\n"
	for _, r := range routes() {
		page += fmt.Sprintf("| %s `%s` | %d to %d | %s | %s | %s |\n",
			r.method, r.path, cmp.Or(r.first, 41), cmp.Or(r.last, 45), r.summary, names(r.parameters), names(r.fields))
	}
	page += "\n## Fields of a submission\n"
	for _, v := range []version{41, 45} {
		var all []parameter
		for _, f := range submitFields(v) {
			all = append(all, f.parameter)
		}
		page += fmt.Sprintf("\nIn v0.0.%d: %s.\n", v, names(all))
	}
	testenv.Reference(t, "../../../../../docs/reference/rest.md", page)
}
