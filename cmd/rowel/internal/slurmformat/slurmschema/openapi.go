package slurmschema

// SchemaName returns the name of a type in an OpenAPI document, from which generators derive the class's.
func (l *Layout) SchemaName(name string) string { return l.version.String() + "_" + name }

// Reference returns the schema that refers to a named one.
func (l *Layout) Reference(name string) object {
	return object{"$ref": "#/components/schemas/" + l.SchemaName(name)}
}

// Schema returns the OpenAPI schema of a type, and adds the named ones that it refers to to components.
func (l *Layout) Schema(t *Type, components object) object {
	switch t.name {
	case "string":
		return object{"type": "string"}
	case "bool":
		return object{"type": "boolean"}
	case "int32", "int64":
		return object{"type": "integer", "format": t.name}
	case "double":
		return object{"type": "number", "format": t.name}
	case "":
		return l.definition(t, components)
	}
	if name := l.SchemaName(t.name); components[name] == nil {
		components[name] = l.definition(t, components)
	}
	return l.Reference(t.name)
}

func (l *Layout) definition(t *Type, components object) object {
	if t.item != nil {
		return object{"type": "array", "items": l.Schema(t.item, components)}
	}
	properties, required := object{}, []string{}
	for _, m := range t.members {
		if properties[m.name] = l.Schema(m.of, components); m.required {
			required = append(required, m.name)
		}
	}
	schema := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		schema["required"] = required
	}
	if t.zero == "null" {
		schema["nullable"] = true
	}
	return schema
}

// Member returns the type of an object's member, or nil. t may be nil.
func (t *Type) Member(name string) *Type {
	if t == nil || t.member(name) == nil {
		return nil
	}
	return t.member(name).of
}
