package config

import (
	"slices"
	"strings"
	"testing"
)

const sharedExample = `
log { level = "warn" }
nodes "ALL" {
  hooks { epilog = "/all" }
}
nodes "gpu[1-2]" {
  hooks { epilog = "/gpu" }
  log { level = "debug" }
  command "reboot" { argv = ["/gpu"] }
}
controllers {
  mail { program = "/mail" }
}
imported {
  nodes "ALL" {
    hooks {
      epilog = "/imported"
      prolog = "/imported"
    }
    command "reboot" {
      argv    = ["/imported"]
      timeout = "1m"
    }
  }
}
`

func TestEachKeyComesFromItsFirstSource(t *testing.T) {
	shared, err := ParseShared("shared", []byte(sharedExample))
	if err != nil || shared.Check() != nil {
		t.Fatal(err, shared.Check())
	}
	for _, c := range []struct {
		daemon                   Daemon
		name, own, key, want, in string
	}{
		{daemon: AgentDaemon, name: "n1", key: "hooks.epilog", want: `"/all"`, in: "shared"},
		{daemon: AgentDaemon, name: "n1", key: "hooks.prolog", want: `"/imported"`, in: "shared"},
		{daemon: AgentDaemon, name: "gpu2", key: "hooks.epilog", want: `"/gpu"`, in: "shared"},
		{daemon: AgentDaemon, name: "gpu2", key: "log.level", want: `"debug"`, in: "shared"},
		{daemon: AgentDaemon, name: "gpu2", key: "command.reboot", want: `argv = ["/gpu"]`, in: "shared"},
		{daemon: AgentDaemon, name: "gpu2", own: `hooks { epilog = "" }`, key: "hooks.epilog", want: `""`, in: "own"},
		{daemon: AgentDaemon, name: "n1", key: "mail.program", want: `""`},
		{daemon: ControllerDaemon, name: "gpu2", key: "log.level", want: `"warn"`, in: "shared"},
		{daemon: ControllerDaemon, name: "ctl", key: "mail.program", want: `"/mail"`, in: "shared"},
	} {
		own, err := Parse("own", []byte("name = \""+c.name+"\"\n"+c.own))
		if err != nil {
			t.Fatal(err)
		}
		merged, err := own.WithShared(shared, c.daemon)
		if got := merged.Setting(c.key); err != nil || got.Value != c.want || got.File != c.in {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestInvalidSharedSettingsNameThePlaceAndTheRemedy(t *testing.T) {
	for text, want := range map[string]string{
		`name = "n1"`:                                        "1:8: name: belongs to one machine",
		`raft { log_store = "bbolt" }`:                       "raft.log_store: is retired",
		`bootstrap { strict = true }`:                        "bootstrap.strict: is retired",
		`metrics { listen = ":1" }`:                          "belongs to one machine",
		`raft { heartbeat_timeout = "1s" }`:                  "belongs to one machine",
		"controllers {\nhooks { epilog = \"/e\" }\n}":        "is for agents",
		"nodes \"n1\" {\nmail { program = \"/m\" }\n}":       "is for controllers",
		`controllers "ctl-1" {}`:                             "takes no label",
		`nodes {}`:                                           "takes one label",
		`nodes "n[2-" {}`:                                    "give a host list",
		"imported {}\nimported {}":                           "must be one block",
		`mail { program = env.HOME }`:                        "shared:1:",
		`mail { progam = "/m" }`:                             "program",
		"nodes \"n7\" {\nhooks { epilog = \"e\" }\n}":        "shared:2:",
		"accounting {\npostgres { dsn = \"password=x\" }\n}": "passfile=",
	} {
		shared, err := ParseShared("shared", []byte(text))
		if err == nil {
			err = shared.Check()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestPasswordMovesFromTheDSNToAFile(t *testing.T) {
	for dsn, want := range map[string][2]string{
		`host=db password='a \'b:c' user=u`:       {`host=db user=u passfile='/p'`, `*:*:*:*:a 'b\:c` + "\n"},
		`host=db password = x`:                    {`host=db passfile='/p'`, "*:*:*:*:x\n"},
		`postgres://u:s%40t@db/r?sslmode=require`: {`postgres://u@db/r?passfile=/p&sslmode=require`, "*:*:*:*:s@t\n"},
		`postgresql://db/r?password=x`:            {`postgresql://db/r?passfile=/p`, "*:*:*:*:x\n"},
		`host=db application_name='password=x'`:   {`host=db application_name='password=x'`, ""},
	} {
		public, contents := Postgres{DSN: dsn}.WithPassfile("/p")
		hadSecret := Postgres{DSN: dsn}.HasSecret()
		if [2]string{public.DSN, contents} != want || public.HasSecret() || hadSecret != (contents != "") {
			t.Errorf("%s: got %q and %q", dsn, public.DSN, contents)
		}
	}
	c := Default()
	c.Accounting.Postgres.DSN, c.OIDC.UserMapFile = "passfile=/p sslrootcert=system sslkey='/a key'", "/map"
	if got := c.SecretFiles(); !slices.Equal(got, []string{"/map", "/p", "/a key"}) {
		t.Errorf("the secret files are %q", got)
	}
}

func FuzzParseShared(f *testing.F) {
	f.Add(sharedExample)
	f.Add("accounting {\npostgres { dsn = \"postgres://u@db/r?passfile=/p\" }\n}")
	f.Fuzz(func(t *testing.T, text string) {
		Postgres{DSN: text}.WithPassfile("/p")
		shared, err := ParseShared("shared", []byte(text))
		if err != nil || shared.Check() != nil {
			return
		}
		own := Default()
		own.Name, own.TLS = "gpu1", TLS{CA: "ca", Cert: "cert", Key: "key"}
		for _, daemon := range []Daemon{ControllerDaemon, AgentDaemon} {
			merged, err := own.WithShared(shared, daemon)
			if err != nil || merged.Accounting.Postgres.HasSecret() {
				t.Fatalf("a valid document gives a daemon %v, and the DSN %q", err, merged.Accounting.Postgres.DSN)
			}
			merged.Settings(daemon)
		}
	})
}
