package config

import "testing"

func TestURLsAreReadAsLibpqDoes(t *testing.T) {
	for _, location := range []string{
		"db1:5432,db2/rowel", "db1,db2:5433", "[2001:db8::1]:5432,[2001:db8::2]/rowel", "%2Fvar%2Frun%2Fpostgresql/rowel", "/rowel",
	} {
		if dsn := "postgres://u@" + location + "?sslmode=require"; (Postgres{DSN: dsn}).HasSecret() {
			t.Errorf("%s counts as having a password", dsn)
		}
		private := Postgres{DSN: "postgres://u:a+b#c?%2F@" + location + "?options=a+b%20c"}
		public, contents := private.WithPassfile("/p")
		want := "postgres://u@" + location + "?options=a%2Bb%20c&passfile=/p"
		if !private.HasSecret() || public.DSN != want || contents != "*:*:*:*:a+b#c?/\n" {
			t.Errorf("%s: got %q and %q", private.DSN, public.DSN, contents)
		}
	}
}

func TestInvalidURLsMayHaveAPassword(t *testing.T) {
	for _, dsn := range []string{
		"postgres://u:se/cret@db/r", "postgres://u:se@cret@db/r", "postgres://u:se%cret@db/r", "postgres://db/r?secret",
		"postgres://db/r?password=se%cret", "postgresql+psycopg://u:secret@db/r",
	} {
		private := Postgres{DSN: dsn}
		if public, contents := private.WithPassfile("/p"); !private.HasSecret() || public != private || contents != "" {
			t.Errorf("%s: has a secret %t, and becomes %q with %q", dsn, private.HasSecret(), public.DSN, contents)
		}
	}
}
