package config

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/rowelhq/rowel/core"
)

// specBlock is one block, or key, at the top of a specification.
type specBlock struct {
	key  string // "partition.gpu"
	text string // whole lines
}

// specBlocks writes a specification, each block by itself.
func specBlocks(spec *core.ClusterSpec) []specBlock {
	var blocks []specBlock
	value := reflect.ValueOf(spec).Elem()
	for i := range value.NumField() {
		name, field := nameOf(value.Type().Field(i)), value.Field(i)
		if field.IsZero() {
			continue
		}
		items := []reflect.Value{field}
		if isLabelled(field.Type()) {
			items = items[:0]
			for j := range field.Len() {
				items = append(items, field.Index(j))
			}
		}
		for _, item := range items {
			file := hclwrite.NewEmptyFile()
			key := writeField(file.Body(), name, item)
			blocks = append(blocks, specBlock{key, string(file.Bytes())})
		}
	}
	return blocks
}

// writeField writes one block or key and returns its dotted name.
func writeField(to *hclwrite.Body, name string, value reflect.Value) string {
	if value.Kind() != reflect.Struct || isText(value.Type()) {
		to.SetAttributeValue(name, toCty(value))
		return name
	}
	var labels []string
	key := name
	for i := range value.NumField() {
		if strings.HasSuffix(value.Type().Field(i).Tag.Get("hcl"), ",label") {
			labels = []string{value.Field(i).String()}
			key += "." + labels[0]
		}
	}
	body := to.AppendNewBlock(name, labels).Body()
	for i := range value.NumField() {
		field, inner := value.Field(i), nameOf(value.Type().Field(i))
		switch {
		case inner == "" || field.IsZero():
		case isLabelled(field.Type()):
			for j := range field.Len() {
				writeField(body, inner, field.Index(j))
			}
		default:
			writeField(body, inner, field)
		}
	}
	return key
}

// toCty returns the value of a key.
func toCty(value reflect.Value) cty.Value {
	switch v := value.Interface().(type) {
	case json.RawMessage:
		kind, err := ctyjson.ImpliedType(v)
		if err == nil {
			var config cty.Value
			if config, err = ctyjson.Unmarshal(v, kind); err == nil {
				return config
			}
		}
		panic(fmt.Sprintf("config: a validated specification has a value that is not JSON: %v", err))
	case encoding.TextMarshaler:
		if text, err := v.MarshalText(); err == nil {
			return cty.StringVal(string(text))
		}
	case *[]string:
		return toCty(value.Elem())
	case []string:
		list := make([]cty.Value, len(v))
		for i := range v {
			list[i] = cty.StringVal(v[i])
		}
		return cty.TupleVal(list)
	case map[string]string:
		entries := make(map[string]cty.Value, len(v))
		for key, text := range v {
			entries[key] = cty.StringVal(text)
		}
		return cty.ObjectVal(entries)
	case []uint32:
		list := make([]cty.Value, len(v))
		for i := range v {
			list[i] = cty.NumberUIntVal(uint64(v[i]))
		}
		return cty.TupleVal(list)
	}
	value = reflect.Indirect(value)
	switch {
	case value.Kind() == reflect.String:
		return cty.StringVal(value.String())
	case value.Kind() == reflect.Bool:
		return cty.BoolVal(value.Bool())
	case value.CanUint():
		return cty.NumberUIntVal(value.Uint())
	}
	panic(fmt.Sprintf("config: no notation for a value of type %v", value.Type()))
}
