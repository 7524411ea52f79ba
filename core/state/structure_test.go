package state

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestApplyHasNoHiddenInputs keeps clocks, randomness, goroutines, files and the
// environment out of the package: equal logs would no longer give equal states.
func TestApplyHasNoHiddenInputs(t *testing.T) {
	allowed := map[string]bool{
		"bufio": true, "bytes": true, "compress/flate": true, "crypto/sha256": true, "encoding/binary": true, "errors": true, "fmt": true, "hash": true, "hash/crc64": true,
		"io": true, "iter": true, "maps": true, "math": true, "slices": true, "sync": true, "sync/atomic": true, "time": true,
		"cmp": true, "encoding/json": true, "strings": true, "unicode/utf8": true, "github.com/hashicorp/go-memdb": true, "google.golang.org/protobuf/encoding/protowire": true,
		"google.golang.org/protobuf/proto": true, "github.com/rowelhq/rowel/core": true, "github.com/rowelhq/rowel/core/cluster": true,
		"github.com/rowelhq/rowel/core/wire": true, "github.com/rowelhq/rowel/core/internal/feature": true,
		"google.golang.org/protobuf/encoding/protodelim": true,
		"github.com/cespare/xxhash/v2":                   true,
		"encoding/base64":                                true,
		"github.com/rowelhq/rowel/core/internal/quoting": true,
		"github.com/rowelhq/rowel/core/internal/lazymap": true,
		"strconv": true,
	}
	clock := map[string]bool{"Now": true, "Since": true, "Until": true, "After": true, "Tick": true, "NewTimer": true, "NewTicker": true, "Sleep": true, "AfterFunc": true}
	own, _ := filepath.Glob("*.go")
	parts, _ := filepath.Glob("internal/*/*.go")
	exempt := regexp.MustCompile(`_test\.go$|^internal/(btree|dbtest|delta|readahead)/`)
	for _, name := range slices.DeleteFunc(append(own, parts...), exempt.MatchString) {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		allowed["unsafe"] = name == "internal/db/tree.go" // it converts pointers, and never reads an address
		for _, imported := range file.Imports {
			if path := strings.Trim(imported.Path.Value, `"`); !allowed[path] && !strings.Contains(path, "/core/state/internal/") {
				t.Errorf("%s imports %s: is it deterministic?", name, path)
			}
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && clock[n.Sel.Name] {
					t.Errorf("%v reads the clock: time.%s", files.Position(n.Pos()), n.Sel.Name)
				}
			case *ast.GoStmt, *ast.SelectStmt:
				t.Errorf("%v depends on the order of goroutines", files.Position(n.Pos()))
			}
			return true
		})
	}
}
