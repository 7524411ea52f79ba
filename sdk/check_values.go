package sdk

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// appendCheckValues appends the field "values" of a check's answer, unless there are none.
func appendCheckValues(out []byte, v *abi.CheckValues) []byte {
	if len(v.Node)+len(v.Jobs) == 0 {
		return out
	}
	out = append(out, `,"values":{"node":`...)
	out = appendValues(out, v.Node)
	out = append(out, `,"jobs":{`...)
	for _, job := range slices.Sorted(maps.Keys(v.Jobs)) {
		out = json.AppendField(out, strconv.FormatUint(job, 10))
		out = appendValues(out, v.Jobs[job])
	}
	return append(out, "}}"...)
}

// appendValues appends values as a JSON object with sorted keys. It omits NaN and the infinities, which JSON cannot
// represent.
func appendValues(out []byte, values map[string]float64) []byte {
	out = append(out, '{')
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if math.IsNaN(value) || math.IsInf(value, 0) {
			continue
		}
		out = json.AppendField(out, name)
		out = strconv.AppendFloat(out, value, 'g', -1, 64)
	}
	return append(out, '}')
}
