package slurmconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// write creates files, given as pairs of name and text, in a new working directory.
func write(t *testing.T, files ...string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for i := 0; i < len(files); i += 2 {
		if err := os.MkdirAll(filepath.Dir(files[i]), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(files[i], []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// show writes each setting as LINE:Key=Value, with semicolons between records, or else the error.
func show(records []Record, err error) string {
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, record := range records {
		var words []string
		for _, s := range record {
			words = append(words, fmt.Sprintf("%d:%s=%s", s.Line, s.Key, s.Value))
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return strings.Join(lines, "; ")
}

func showConf(path string) string {
	conf, err := ReadConf(path, "")
	if err != nil {
		return err.Error()
	}
	return show(conf.Records, nil)
}

func TestConfSyntax(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffA=1\r\n\r\n\tb = 2 # caf\xe9\r\n":  "1:A=1; 3:b=2",
		"A=1 \\ # why\r\n  B=x,\\\n  y C=3\\":     "1:A=1 2:B=x,y 3:C=3",
		"# A=1 \\\nB=2":                           "2:B=2",
		`A="x y #z" B=a\#b#c`:                     "1:A=x y #z 1:B=a#b",
		`A="a=1","b c", "d" B="x",y C=p,"q" D+=1`: "1:A=a=1,b c,d 1:B=x,y 1:C=p,q 1:D=1",
		`Nodes= Default=NO State=""`:              "1:Nodes= 1:Default=NO 1:State=",
		"P= bf_window=1, bf_continue,\\\n a_b=2":  "1:P=bf_window=1,bf_continue,a_b=2",
		"A=1\nNodeName=n1 REPLACE_ME B=2\nA=\"x":  "f:2: syntax error at \"REPLACE_ME\": expected Key=Value; quote a value that has spaces\nf:3: A: missing closing quote",
		"A=1\u00a0B=2":                            "f:1: no-break space (U+00A0): replace it with a plain space",
		"A=“x”":                                   "f:1: typographic quote (U+201C): replace it with a straight quote",
		"# all\rA=1\r":                            "f:1: carriage return (CR) used as a line end: save the file with LF line ends",
	} {
		write(t, "f", text)
		if got := showConf("f"); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestInclude(t *testing.T) {
	write(t,
		"etc[1]/main", "ClusterName=Alps\nINCLUDE %c.conf\ninclude \"d/*.conf\"\nInclude /rowel-absent/d/b.conf\nInclude none/*",
		"etc[1]/alps.conf", "A=1", "etc[1]/d/a.conf", "Include sibling\nInclude alps.conf", "etc[1]/d/sibling", "S=1",
		"etc[1]/d/b.conf", "B=1", "etc[1]/d/.hidden.conf", "H=1",
		"loop", "Include again", "again", "\nInclude ./loop", "missing", "Include gone\nInclude %c\nInclude")
	conf, err := ReadConf("etc[1]/main", "")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := show(conf.Records, nil), "1:ClusterName=Alps; 1:A=1; 1:S=1; 1:A=1; 1:B=1; 1:B=1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := show([]Record{conf.Relocated, conf.Unmatched}, nil),
		"4:Include=/rowel-absent/d/b.conf; 5:Include=none/*"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for file, want := range map[string]string{
		"loop": "again:2: Include: include cycle: loop is already being read",
		"missing": "missing:1: Include: file not found: gone; copy it into .\n" +
			"missing:2: Include: %c requires ClusterName on an earlier line\nmissing:3: Include: missing file name",
	} {
		if got := showConf(file); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDumpSyntax(t *testing.T) {
	for text, want := range map[string]string{
		"# c\r\nuser - my-name:qos+=a,b:QOS-='c' # d\r\n":               "2:user=my-name 2:qos=+a,+b 2:QOS=-c",
		`Account - 'a':Description='it's: #1':Organization="x y"`:       "1:Account=a 1:Description=it's: #1 1:Organization=x y",
		"QOS - q:GrpTRES=gres/gpu:a100=4,cpu=1:MaxWall=1:30:00:\\\nA=1": "1:QOS=q 1:GrpTRES=gres/gpu:a100=4,cpu=1 1:MaxWall=1:30:00 2:A=1",
		"User - 'a\nParent - \nUser - a:b": "f:1: User: missing closing quote\nf:2: Parent: missing name\n" +
			`f:3: syntax error at "b": expected Key=Value; quote a value that has colons`,
	} {
		write(t, "f", text)
		if got := show(ReadDump("f")); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestQOSTable(t *testing.T) {
	for text, want := range map[string]string{
		"Priority|NAME|MaxWall|\r\n5|short||\r\n": "2:QOS=short 2:Priority=5",
		"Name|Priority\nshort":                    "f:2: invalid row: expected 2 columns, found 1",
		"  Name  Priority\n":                      `f:1: missing header with the column Name: use the output of "sacctmgr -P show qos"`,
	} {
		write(t, "f", text)
		records, _, err := ReadQOS("f")
		if got := show(records, err); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func FuzzLines(f *testing.F) {
	f.Add("A=\"x #y\" \\\n B= C=1, 2 # c\nUser - 'a':QOS+=b:T=gres/gpu:a=1")
	f.Fuzz(func(t *testing.T, text string) {
		check := func(record Record, err error) {
			if err == nil && len(record) == 0 {
				t.Error("empty record")
			}
			for _, s := range record {
				if !isKey(s.Key) || s.Line < 1 || s.Line > strings.Count(text, "\n")+1 {
					t.Errorf("invalid setting %+v", s)
				}
			}
		}
		for l := range lines("f", text, uncommentConf) {
			check(l.settings())
		}
		for l := range lines("f", text, uncommentDump) {
			check(l.dumpRecord())
		}
	})
}
