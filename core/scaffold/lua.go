package scaffold

import (
	"strings"

	"github.com/rowelhq/rowel/core"
)

// newLua is New for a script and its test.
func newLua(dir string, m Module) error {
	if m.SDK != "" {
		return core.Errorf(core.Invalid, "a Lua script uses no SDK: omit --sdk")
	}
	rendered, err := renderTemplates(m, "template/lua/"+string(m.Kind)+"/*.tmpl")
	if err != nil {
		return err
	}
	if len(rendered) == 0 {
		return core.Errorf(core.Invalid, "no Lua template for the kind %s: use rule, check or automation; "+
			"an admission rule in Lua is a job_submit.lua (docs/plugins/lua.md)", m.Kind)
	}
	files := map[string][]byte{}
	for name, text := range rendered {
		files[strings.Replace(name, "NAME", m.Name, 1)] = text
	}
	if err := takeEmpty(dir); err != nil {
		return err
	}
	return writeFiles(dir, files)
}
