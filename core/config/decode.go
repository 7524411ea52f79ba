package config

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/rowelhq/rowel/core"
)

// decoder fills a struct from parsed HCL. It goes on after a problem, leaving the key's
// default in place, so that one run finds them all. gohcl would do most of this, but
// not keep the place of each value for the checks that come after.
type decoder struct {
	file     reflect.Type     // the struct's
	scope    *hcl.EvalContext // what expressions can refer to; nil: nothing
	source   source
	problems *Problems
	isShared bool // the body is of the shared settings, which daemons of the last release read too
}

// block decodes the body of one block, or of the file when prefix is empty.
func (d *decoder) block(body *hclsyntax.Body, target reflect.Value, prefix string) {
	for name, attribute := range body.Attributes {
		key := prefix + name
		index, found := fieldOf(target.Type(), name)
		switch {
		case !found && isRetired(key) && d.isShared:
			d.problems.add(attribute.NameRange, key, "is retired, and was never a shared setting: remove it")
		case !found && isRetired(key): // see RetiredKeys
		case !found:
			d.problems.add(attribute.NameRange, key, "unknown key: %s", suggestion(d.file, target.Type(), name))
		case isBlock(target.Field(index).Type()):
			d.problems.add(attribute.NameRange, key, "is a block, not a key: write %s { ... }", name)
		default:
			d.attribute(attribute, target.Field(index), key)
		}
	}
	for _, block := range body.Blocks {
		key := prefix + block.Type
		index, found := fieldOf(target.Type(), block.Type)
		switch {
		case key == retiredBlock && d.file == reflect.TypeFor[Config]():
			d.block(block.Body, reflect.ValueOf(struct{}{}), key+".")
		case !found:
			d.problems.add(block.TypeRange, key, "unknown block: %s", suggestion(d.file, target.Type(), block.Type))
		case !isBlock(target.Field(index).Type()):
			d.problems.add(block.TypeRange, key, "is a key, not a block: write %s = ...", block.Type)
		case isLabelled(target.Field(index).Type()):
			d.labelled(block, target.Field(index), key)
		case len(block.Labels) > 0:
			d.problems.add(block.LabelRanges[0], key, "takes no label: write %s { ... }", block.Type)
		default:
			d.nested(block, target.Field(index), key)
		}
	}
}

// labelled adds one of several blocks of a name. Its keys have its label in them.
func (d *decoder) labelled(block *hclsyntax.Block, list reflect.Value, key string) {
	if len(block.Labels) != 1 {
		d.problems.add(block.TypeRange, key, `takes one label: write %s "NAME" { ... }`, block.Type)
		return
	}
	element := reflect.New(list.Type().Elem()).Elem()
	element.Field(labelOf(element.Type())).SetString(block.Labels[0])
	label := block.Labels[0]
	if partition := block.Body.Attributes["partition"]; partition != nil && element.Type() == reflect.TypeFor[core.Membership]() {
		if value, _ := partition.Expr.Value(d.scope); is(value, cty.String) { // an account can repeat for each partition
			label = (&core.Membership{Account: label, Partition: value.AsString()}).Label()
		}
	}
	d.nested(block, element, key+"."+label)
	list.Set(reflect.Append(list, element))
}

func (d *decoder) nested(block *hclsyntax.Block, target reflect.Value, key string) {
	// The manual's steps each add keys to rights, and an imported specification has that block already.
	if first, twice := d.source.keys[key]; twice && key != "rights" {
		d.problems.add(block.TypeRange, key, "duplicate block: merge its keys into the block in line %d", first.Start.Line)
		return
	}
	d.source.keys[key] = block.TypeRange
	d.block(block.Body, target, key+".")
}

func (d *decoder) attribute(attribute *hclsyntax.Attribute, target reflect.Value, key string) {
	at := attribute.Expr.Range()
	if first, twice := d.source.keys[key]; twice && strings.HasPrefix(key, "rights.") {
		d.problems.add(attribute.NameRange, key, "duplicate key: it is also set in line %d", first.Start.Line)
		return
	}
	d.source.keys[key] = at
	value, diagnostics := attribute.Expr.Value(d.scope)
	if diagnostics.HasErrors() {
		d.problems.addDiagnostics(d.source.file, key, diagnostics)
		return
	}
	set := assign
	if key == "hooks.prolog" || key == "hooks.epilog" {
		set = assignLines
	}
	if err := set(target, value); err != nil {
		d.problems.add(hcl.Range{Filename: d.source.file, Start: at.Start}, key, "%v", err)
	}
}

// assignLines takes a string, or a list of strings as its lines.
func assignLines(target reflect.Value, value cty.Value) error {
	if !value.Type().IsTupleType() && !value.Type().IsListType() {
		return assign(target, value)
	}
	var lines []string
	err := assignList(&lines, value)
	target.SetString(strings.Join(lines, "\n"))
	return err
}

// assign converts a value strictly to the type of the field: 6817 is no string and "3"
// no number, because what looks like a typing error mostly is one.
func assign(target reflect.Value, value cty.Value) error {
	switch field := target.Addr().Interface().(type) {
	case *string:
		return assignString(field, value)
	case *core.ZoneRule:
		return assignString((*string)(field), value)
	case *bool:
		if !is(value, cty.Bool) {
			return mismatch(value, "true or false, without quotes")
		}
		*field = value.True()
		return nil
	case *int:
		return assignInt(field, value)
	case *time.Duration:
		return assignDuration(field, value)
	case *Size:
		return assignSize(field, value)
	case *JSON:
		return assignJSON(field, value)
	case *[]string:
		return assignList(field, value)
	case **[]string:
		*field = &[]string{}
		err := assignList(*field, value)
		if len(**field) == 0 {
			*field = nil
		}
		return err
	case *[]uint32:
		return assignCounts(field, value)
	case *map[string]string:
		return assignMap(field, value)
	case *json.RawMessage:
		text, err := toJSON(value)
		*field = text
		return err
	case encoding.TextUnmarshaler:
		return assignText(field, value)
	}
	if target.Kind() == reflect.Pointer {
		target.Set(reflect.New(target.Type().Elem()))
		return assign(target.Elem(), value)
	}
	return assignCount(target, value)
}

// assignCount takes a whole number for an unsigned field.
func assignCount(target reflect.Value, value cty.Value) error {
	if !target.CanUint() {
		panic(fmt.Sprintf("config: no decoding for a field of type %v", target.Type()))
	}
	if !is(value, cty.Number) {
		return mismatch(value, wholeNumber)
	}
	number := value.AsBigFloat()
	n, accuracy := number.Uint64()
	if !number.IsInt() || accuracy != 0 || target.OverflowUint(n) {
		return fmt.Errorf("must be %s, not %s", wholeNumber, number.Text('g', 12))
	}
	target.SetUint(n)
	return nil
}

// assignText takes what the field reads itself.
func assignText(field encoding.TextUnmarshaler, value cty.Value) error {
	if !is(value, cty.String) {
		return mismatch(value, "a string in quotes")
	}
	return field.UnmarshalText([]byte(value.AsString()))
}

const wholeNumber = "a whole number, without quotes"

func assignString(field *string, value cty.Value) error {
	if !is(value, cty.String) {
		return mismatch(value, `a string in quotes`)
	}
	*field = value.AsString()
	return nil
}

func assignInt(field *int, value cty.Value) error {
	if !is(value, cty.Number) {
		return mismatch(value, wholeNumber)
	}
	number := value.AsBigFloat()
	n, accuracy := number.Int64()
	if accuracy != 0 || int64(int32(n)) != n {
		return fmt.Errorf("must be %s, not %s", wholeNumber, number.Text('g', 12))
	}
	*field = int(n)
	return nil
}

func assignDuration(field *time.Duration, value cty.Value) error {
	const want = `a duration in quotes, such as "500ms", "5s" or "1h30m"`
	if !is(value, cty.String) {
		return mismatch(value, want)
	}
	duration, err := time.ParseDuration(value.AsString())
	if err != nil {
		return fmt.Errorf("must be %s, not %.80q", want, value.AsString())
	}
	*field = duration
	return nil
}

// assignSize takes an empty string as zero, which some keys read as "not set".
func assignSize(field *Size, value cty.Value) error {
	if !is(value, cty.String) {
		return mismatch(value, `a size in quotes, such as "256MiB" or "1GiB"`)
	}
	if value.AsString() == "" {
		*field = 0
		return nil
	}
	size, err := ParseSize(value.AsString())
	if err != nil {
		return err
	}
	*field = size
	return nil
}

func assignList(field *[]string, value cty.Value) error {
	const want = `a list of strings, such as ["a", "b"]`
	if value.IsNull() || !value.Type().IsTupleType() && !value.Type().IsListType() {
		return mismatch(value, want)
	}
	var list []string
	for _, element := range value.AsValueSlice() {
		if !is(element, cty.String) {
			return mismatch(element, want)
		}
		list = append(list, element.AsString())
	}
	*field = list
	return nil
}

func assignCounts(field *[]uint32, value cty.Value) error {
	if value.IsNull() || !value.Type().IsTupleType() && !value.Type().IsListType() {
		return mismatch(value, "a list of whole numbers, such as [16, 32]")
	}
	*field = nil
	for _, element := range value.AsValueSlice() {
		var count uint32
		if err := assignCount(reflect.ValueOf(&count).Elem(), element); err != nil {
			return err
		}
		*field = append(*field, count)
	}
	return nil
}

func assignMap(field *map[string]string, value cty.Value) error {
	const want = `a map of strings, such as { rack = "r1" }`
	if value.IsNull() || !value.Type().IsObjectType() && !value.Type().IsMapType() {
		return mismatch(value, want)
	}
	var entries map[string]string
	for name, element := range value.AsValueMap() {
		if !is(element, cty.String) {
			return mismatch(element, want)
		}
		lazymap.Set(&entries, name, element.AsString())
	}
	*field = entries
	return nil
}

func assignJSON(field *JSON, value cty.Value) error {
	text, err := toJSON(value)
	*field = JSON(text)
	return err
}

func toJSON(value cty.Value) ([]byte, error) {
	text, err := ctyjson.Marshal(value, value.Type())
	if err != nil {
		return nil, fmt.Errorf("must be representable as JSON: %w", err)
	}
	return text, nil
}

func is(value cty.Value, want cty.Type) bool {
	return value.Type().Equals(want) && !value.IsNull() && value.IsKnown()
}

func mismatch(value cty.Value, want string) error {
	got := value.Type().FriendlyName()
	switch {
	case value.IsNull():
		got = "null"
	case value.Type().IsTupleType():
		got = "list"
	case value.Type().IsObjectType():
		got = "map"
	}
	return fmt.Errorf("must be %s, not %s", want, article(got))
}

func article(noun string) string {
	if noun == "null" || strings.HasPrefix(noun, "a") {
		return noun
	}
	return "a " + noun
}
