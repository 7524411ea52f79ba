package slurmrest

import (
	"net/http"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmschema"
)

var descriptionPaths = []string{"/openapi", "/openapi/v3", "/openapi.json"}

func typed(name string) object          { return object{"type": name} }
func arrayOf(items object) object       { return object{"type": "array", "items": items} }
func objectOf(properties object) object { return object{"type": "object", "properties": properties} }
func reference(name string) object      { return object{"$ref": "#/components/schemas/" + name} }
func content(schema object) object      { return object{"application/json": object{"schema": schema}} }

// describe returns the OpenAPI document, from the tables that serve the requests.
func describe(all []route) object {
	paths := map[string]object{}
	for _, v := range slurmschema.Versions() {
		for _, r := range all {
			if !r.isIn(v) {
				continue
			}
			path := versioned(r.path, v)
			if paths[path] == nil {
				paths[path] = object{}
			}
			paths[path][strings.ToLower(r.method)] = r.operation(v)
		}
	}
	return object{
		"openapi": "3.0.3", "paths": paths, "servers": []object{{"url": "/"}},
		"info": object{
			"title": "Rowel's Slurm REST API", "version": "Slurm-" + slurmfmt.Version + "&openapi/slurmdbd&openapi/slurmctld",
			"description": "Records have the layout of Slurm's data parser " + slurmfmt.DataParser + ".",
		},
		"security": []object{{"token": []string{}}, {"bearerAuth": []string{}}},
		"components": object{"schemas": schemas(), "securitySchemes": object{
			"token":      object{"type": "apiKey", "in": "header", "name": "X-SLURM-USER-TOKEN"},
			"bearerAuth": object{"type": "http", "scheme": "bearer"},
		}},
	}
}

// record returns the schema of an object within a request. The description lists it under Slurm's name for it.
func record(name string, fields []parameter) object {
	properties := object{}
	for _, f := range fields {
		properties[f.name] = f.kind.schema
	}
	return object{"title": name, "type": "object", "properties": properties}
}

func schemas() object {
	job := object{}
	for _, f := range submitFields() {
		job[f.name] = object{"allOf": []object{f.kind.schema}, "description": f.help}
	}
	str, integer := typed("string"), object{"type": "integer", "format": "int64"}
	return object{
		"job": object{
			"type": "object", "properties": job, "additionalProperties": false,
			"required": []string{"current_working_directory", "environment"},
		},
		"job_submit": objectOf(object{"script": str, "job": reference("job"), "jobs": arrayOf(reference("job"))}),
		"job_update": record("job_desc_msg", updateParameters()),
		"number": object{"oneOf": []object{
			integer, objectOf(object{"set": typed("boolean"), "infinite": typed("boolean"), "number": integer}),
		}},
		"error":   objectOf(object{"description": str, "error_number": integer, "error": str, "source": str}),
		"warning": objectOf(object{"description": str, "source": str}),
	}
}

func (r route) operation(v version) object {
	inputs := slurmfmt.Objects(r.parameters, func(p parameter) object {
		return object{"name": p.name, "in": "query", "explode": false, "schema": p.kind.schema}
	})
	body := "job_submit"
	if _, variable, ok := strings.Cut(strings.TrimSuffix(r.path, "}"), "{"); ok {
		inputs = append(inputs, object{"name": variable, "in": "path", "required": true, "schema": typed("string")})
		body = "job_update"
	}
	operation := object{"operationId": r.operationID(v), "summary": r.summary, "parameters": inputs, "responses": object{
		"200":     object{"description": "The result", "content": content(r.responseSchema())},
		"401":     object{"description": "Authentication failure", "content": object{"text/plain": object{}}},
		"default": object{"description": "A failure, described in errors", "content": content(r.responseSchema())},
	}}
	if r.method == http.MethodPost {
		operation["requestBody"] = object{"required": true, "content": content(reference(body))}
	}
	return operation
}

func (r route) responseSchema() object {
	members := object{"meta": typed("object"), "errors": arrayOf(reference("error")), "warnings": arrayOf(reference("warning"))}
	switch r.emptyResult().(type) {
	case nil:
		members[r.key], members["step_id"], members["job_submit_user_msg"] = typed("integer"), typed("string"), typed("string")
	case object:
		members[r.key] = typed("object")
	default:
		members[r.key] = arrayOf(typed("object"))
	}
	if r.hasLastUpdate() {
		members["last_update"] = reference("number")
	}
	return objectOf(members)
}
