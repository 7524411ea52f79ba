package authcmd

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
)

func withInput(text string) *cli.Context {
	return cli.NewContext(&cli.App{Reader: strings.NewReader(text)}, nil, nil)
}

func TestSecretsAreReadAsEditorsSaveThem(t *testing.T) {
	for _, file := range []string{
		"ab", "ab\nnext\n", "\ufeffab\r\n", "\r\n# for ctl-1\r\n ab \r\n", "\xff\xfea\x00b\x00\r\x00\n\x00",
	} {
		if got, err := ReadSecret(withInput(file), "Token"); got != "ab" || err != nil {
			t.Errorf("%q: got %q, %v", file, got, err)
		}
	}
	if got, err := ReadSecretFile(withInput("\ufeff\r\n# key\r\nab"), "Key"); got != "\r\n# key\r\nab" || err != nil {
		t.Errorf("a whole file: got %q, %v", got, err)
	}
}

func TestABlankInputHasNoSecret(t *testing.T) {
	for _, read := range []func(*cli.Context, string) (string, error){ReadSecret, ReadSecretFile} {
		if _, err := read(withInput("\ufeff\r\n"), "Token"); core.KindOf(err) != core.Invalid {
			t.Errorf("got %v", err)
		}
	}
}
