package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// mayTestOldLevels matches the state machine, with the rules and types that it applies, and the readers of stored data.
var mayTestOldLevels = regexp.MustCompile(`^(core/[^/]+\.go|core/state/.*|core/cluster/.*|core/internal/feature/.*|test/.*|.*_test\.go)$`)

// A controller serves from feature.Served, so no other code can meet a lower level.
func TestOnlyTheStateMachineTestsOldLevels(t *testing.T) {
	levels := map[string]int{}
	for _, match := range regexp.MustCompile(`(?m)^(?:const |\t)(\w+) += (\d+)`).FindAllStringSubmatch(read(t, "core/internal/feature/feature.go"), -1) {
		levels[match[1]], _ = strconv.Atoi(match[2])
	}
	served := levels["Served"]
	if served == 0 || levels["Attempts"] == 0 {
		t.Fatalf("the table of features was not read: %v", levels)
	}
	for _, file := range goFiles(t) {
		if mayTestOldLevels.MatchString(file) || strings.HasSuffix(file, ".pb.go") {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, file, read(t, file), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(parsed) {
			if level := testedLevel(node, levels); level > 0 && level <= served {
				t.Errorf("%s tests level %d, which every served cluster has: delete the test", positions.Position(node.Pos()), level)
			}
		}
	}
}

// testedLevel returns the level of a feature's constant, or of a number that a feature level is compared with; else 0.
func testedLevel(node ast.Node, levels map[string]int) int {
	switch node := node.(type) {
	case *ast.SelectorExpr:
		if pkg, isName := node.X.(*ast.Ident); isName && pkg.Name == "feature" && node.Sel.Name != "Served" {
			return levels[node.Sel.Name]
		}
	case *ast.BinaryExpr:
		call, _ := node.X.(*ast.CallExpr)
		number, _ := node.Y.(*ast.BasicLit)
		if call == nil || number == nil {
			return 0
		}
		if method, isMethod := call.Fun.(*ast.SelectorExpr); isMethod && (method.Sel.Name == "Level" || method.Sel.Name == "GetFeatureLevel") {
			level, _ := strconv.Atoi(number.Value)
			return level
		}
	}
	return 0
}
