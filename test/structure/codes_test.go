package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// takesCode has the functions that make a message, with the position of their code. Its operands follow.
var takesCode = map[string]int{
	"core.NewMessage": 0, "core.Refuse": 1, "core.c.add": 1, "core.p.fail": 0, "cluster.Why": 1,
}

// operandCounts returns how many operands the sentence of each code takes.
func operandCounts(t *testing.T) map[string]int {
	counts, verb := map[string]int{}, regexp.MustCompile(`%(?:\[(\d)\])?(?:\.\d+)?[a-z%]`)
	for line := range strings.Lines(read(t, "core/sentences.txt")) {
		code, format, found := strings.Cut(line, "\t")
		if !found {
			continue
		}
		counts[code] = 0
		position := 0
		for _, match := range verb.FindAllStringSubmatch(format, -1) {
			if match[1] != "" {
				position, _ = strconv.Atoi(match[1])
			} else if match[0] != "%%" {
				position++
			}
			counts[code] = max(counts[code], position)
		}
	}
	return counts
}

// TestEveryCodeHasItsSentence does for codes what go vet does for format strings.
func TestEveryCodeHasItsSentence(t *testing.T) {
	counts, places, checked := operandCounts(t), token.NewFileSet(), 0
	for _, file := range goFiles(t) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(places, path.Join(root, file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(parsed) {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				continue
			}
			name := types.ExprString(call.Fun)
			if dir := path.Dir(file); name == "core.Errorf" && (within(dir, "core/state") || dir == "core/cluster" || dir == "core/api") &&
				!strings.HasPrefix(path.Base(file), "agent_dial") {
				t.Errorf("%v: a refusal needs a code: use core.Refuse", places.Position(call.Pos()))
			}
			at, takes := takesCode[name]
			if !takes {
				at, takes = takesCode[parsed.Name.Name+"."+name]
			}
			if !takes || len(call.Args) <= at {
				continue
			}
			literal, ok := call.Args[at].(*ast.BasicLit)
			if !ok {
				continue
			}
			checked++
			count, known := counts[strings.Trim(literal.Value, `"`)]
			if got := len(call.Args) - at - 1; !known || got != count {
				t.Errorf("%v: %s has %d operands; core/sentences.txt has it: %t, with %d", places.Position(call.Pos()), literal.Value, got, known, count)
			}
		}
	}
	if checked < len(counts)/2 {
		t.Errorf("only %d calls were checked", checked)
	}
}
