package slurmrest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
)

// parameter is a query parameter or a field of a request body.
type parameter struct {
	name string
	kind kind
}

func parameters(k kind, names string) (all []parameter) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, parameter{name, k})
	}
	return all
}

// values are the given parameters, as their kinds have normalized them.
type values map[string][]string

func (v values) has(name string) bool    { return v[name] != nil }
func (v values) text(name string) string { return strings.Join(v[name], ",") }
func (v values) isTrue(name string) bool { return v.text(name) == "true" }

// number returns 0 for a parameter that is not given.
func (v values) number(name string) uint64 {
	n, _ := strconv.ParseUint(v.text(name), 10, 64)
	return n
}

// parseValues refuses unknown names. A null, or a number that is not set, counts as not given.
func parseValues(given object, known []parameter, noun string) (values, error) {
	parsed := values{}
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value := unwrapNumber(given[name])
		at := slices.IndexFunc(known, func(p parameter) bool { return p.name == name })
		switch {
		case value == nil:
		case at < 0:
			unknown = append(unknown, fmt.Sprintf("%.80q", name))
		default:
			items, err := known[at].kind.parse(value)
			if err != nil {
				return nil, fmt.Errorf("invalid %s %s: %w", noun, name, err)
			}
			parsed[name] = append([]string{}, items...)
		}
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("unsupported %s %.2000s: /openapi/v3 lists the supported ones", noun, strings.Join(unknown, ", "))
	}
	return parsed, nil
}

// unwrapNumber returns the plain form of {"set", "infinite", "number"}, and any other value unchanged.
func unwrapNumber(value any) any {
	o, _ := value.(object)
	for key, member := range o {
		if _, isBool := member.(bool); key != "number" && (!isBool || key != "set" && key != "infinite") {
			return value
		}
	}
	switch {
	case o["infinite"] == true:
		return infinite
	case o["set"] == false:
		return nil
	case o["number"] != nil:
		return o["number"]
	}
	return value
}

// parameterNames has the usual names of the parameters that Slurm lists under their descriptions since v0.0.42.
var parameterNames = map[string]string{
	"Include deleted QOS": "with_deleted", "Include deleted associations": "with_deleted",
	"Filter to only defaults": "only_defaults", "Include sub acct information": "with_sub_accts",
	"Exclude limits from parents": "without_parent_limits",
}

func parseQuery(raw string, known []parameter) (values, error) {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return nil, fmt.Errorf("invalid query: %w", err)
	}
	given := object{}
	for name, repeated := range query {
		value := strings.Join(repeated, ",")
		if name == "job_id" || name == "step" {
			value = restorePlus(value)
		}
		given[cmp.Or(parameterNames[name], name)] = value
	}
	return parseValues(given, known, "parameter")
}

// restorePlus undoes the decoding of an unescaped job ID such as 7+1, whose plus a query turns into a space.
func restorePlus(list string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		items[i] = strings.ReplaceAll(strings.TrimSpace(item), " ", "+")
	}
	return strings.Join(items, ",")
}

var errMediaType = errors.New("unsupported media type: send JSON with Content-Type: application/json")

func (c *call) readBody() (body object, err error) {
	if media, _, _ := mime.ParseMediaType(c.Header.Get("Content-Type")); media != "application/json" {
		return nil, failure{errMediaType, slurmerr.Unparsable}
	}
	content, err := io.ReadAll(c.Body)
	if err == nil {
		body, err = parseBody(content)
	}
	if err != nil {
		return nil, failf(slurmerr.Unparsable, "invalid request body: %w", err)
	}
	return body, c.expandHostFunctions(body)
}

func parseBody(content []byte) (object, error) {
	if !utf8.Valid(content) { // the decoder would replace bytes of the script
		return nil, errors.New("it is not UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, fmt.Errorf("expected a JSON object: %w", err)
	}
	body, isObject := value.(object)
	if _, err := decoder.Token(); !isObject || err != io.EOF {
		return nil, errors.New("expected exactly one JSON object")
	}
	return body, nil
}
