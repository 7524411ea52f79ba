package slurmrest

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
)

var descriptionPaths = []string{"/openapi", "/openapi/v3", "/openapi.json"}

// describedVersion gives the release in the description, from which clients choose their version. All of that
// release's versions are served, and clients know it better than the newest.
const describedVersion version = 44

func typed(name string) object     { return object{"type": name} }
func arrayOf(items object) object  { return object{"type": "array", "items": items} }
func content(schema object) object { return object{"application/json": object{"schema": schema}} }

// reference returns the schema of a kind that is a type of package slurmschema.
func reference(name string) object { return object{"$ref": name} }

// record returns the schema of an object within a request. The description lists it under Slurm's name for it.
func record(name string, fields []parameter) object {
	properties := object{}
	for _, f := range fields {
		properties[f.name] = f.kind.schema
	}
	return object{"title": name, "type": "object", "properties": properties}
}

// describe returns the OpenAPI document, from the tables that parse the requests and encode the responses.
func describe(all []route) object {
	paths, schemas := object{}, object{}
	for _, v := range slurmschema.Versions() {
		d := describer{v.Layout(), v, schemas}
		served := slices.DeleteFunc(slices.Clone(all), func(r route) bool { return !r.isIn(v) })
		for _, r := range served { // first, because a request may use a part of a response's type
			d.Schema(r.responseType(v), schemas)
		}
		for _, r := range served {
			path := versioned(r.path, v)
			if paths[path] == nil {
				paths[path] = object{}
			}
			paths[path].(object)[strings.ToLower(r.method)] = d.operation(r)
		}
	}
	none := []string{}
	return object{
		"openapi": "3.0.3", "paths": paths, "servers": []object{{"url": "/"}},
		"info": object{
			"title":   "Rowel's Slurm REST API",
			"version": "Slurm-" + describedVersion.Release() + "&openapi/slurmdbd&openapi/slurmctld",
		},
		"tags": []object{
			{"name": "slurm", "description": "The queue, nodes and partitions"},
			{"name": "slurmdb", "description": "Job history and accounting"},
		},
		"security": []object{{"user": none, "token": none}, {"token": none}, {"bearerAuth": none}},
		"components": object{"schemas": schemas, "securitySchemes": object{
			"user":       object{"type": "apiKey", "in": "header", "name": "X-SLURM-USER-NAME"},
			"token":      object{"type": "apiKey", "in": "header", "name": "X-SLURM-USER-TOKEN"},
			"bearerAuth": object{"type": "http", "scheme": "bearer", "bearerFormat": "JWT"},
		}},
	}
}

// describer adds the schemas of one version.
type describer struct {
	*slurmschema.Layout
	version version
	schemas object
}

func (d describer) operation(r route) object {
	var inputs []object
	if _, rest, ok := strings.Cut(r.path, "{"); ok {
		variable, _, _ := strings.Cut(rest, "}")
		inputs = append(inputs, object{"name": variable, "in": "path", "required": true, "schema": typed("string")})
	}
	for _, p := range r.parameters { // strings, as in Slurm's description
		inputs = append(inputs, object{"name": d.parameterName(r, p), "in": "query", "explode": false, "schema": typed("string")})
	}
	response := content(d.Schema(r.responseType(d.version), d.schemas))
	operation := object{
		"operationId": r.operationID(d.version), "summary": r.summary, "parameters": inputs,
		"tags": []string{strings.Split(r.path, "/")[1]},
		"responses": object{
			"200":     object{"description": "The result", "content": response},
			"401":     object{"description": "Authentication failure", "content": object{"text/plain": object{}}},
			"default": object{"description": "A failure, described in errors", "content": response},
		},
	}
	if r.request != "" {
		operation["requestBody"] = object{"content": content(d.request(r))}
	}
	return operation
}

// parameterName is the inverse of parameterNames, which applies to the lists of QOS and associations.
func (d describer) parameterName(r route, p parameter) string {
	subject := map[string]string{"qos/": "QOS", "associations/": "associations", "association/": "associations"}[strings.TrimPrefix(r.path, database)]
	for description, name := range parameterNames {
		if name == p.name && d.version > 41 && subject != "" && (name != "with_deleted" || strings.HasSuffix(description, subject)) {
			return description
		}
	}
	return p.name
}

func (d describer) request(r route) object {
	switch {
	case r.request == "job_submit_req":
		job := record("job_desc_msg", nil)
		for _, f := range submitFields(d.version) {
			schema := maps.Clone(f.kind.schema)
			job["properties"].(object)[f.name], schema["description"] = schema, f.help
		}
		return d.resolve(object{"title": r.request, "type": "object", "properties": object{
			"script": typed("string"), "job": job, "jobs": arrayOf(job),
		}})
	case r.fields == nil:
		return d.resolve(reference(r.request))
	}
	return d.resolve(record(r.request, r.fields))
}

// resolve returns a kind's schema with the names of this version.
func (d describer) resolve(schema object) object {
	if name, ok := schema["$ref"].(string); ok {
		return d.Schema(d.Type(name), d.schemas)
	}
	if items, ok := schema["items"].(object); ok {
		schema = maps.Clone(schema)
		schema["items"] = d.resolve(items)
		return schema
	}
	fields, isObject := schema["properties"].(object)
	if !isObject {
		return schema
	}
	name, _ := schema["title"].(string)
	// Several requests can share a name, and each accepts some of the members.
	described, _ := d.schemas[d.SchemaName(name)].(object)
	if described == nil {
		described = object{"type": "object", "properties": object{}}
	}
	properties := described["properties"].(object)
	for field, schema := range fields {
		if slurms := d.Type(name).Member(field); slurms != nil {
			properties[field] = d.Schema(slurms, d.schemas)
		} else if properties[field] == nil {
			properties[field] = d.resolve(schema.(object))
		}
	}
	if name == "" {
		return described
	}
	d.schemas[d.SchemaName(name)] = described
	return d.Reference(name)
}
