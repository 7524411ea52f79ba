package postgrestest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/rowelhq/rowel/test/testenv"
)

// PgBouncer starts a PgBouncer in transaction mode in front of the server, and returns its DSN. It takes connections a
// moment later. It resets the session after every transaction, so a client that depends on session state fails at once.
func (s *Server) PgBouncer() string {
	s.t.Helper()
	program := "/usr/sbin/pgbouncer" // not on an ordinary user's PATH
	if _, err := os.Stat(program); err != nil {
		program = testenv.Program(s.t, "pgbouncer", "pgbouncer")
	}
	for name, text := range map[string]string{
		"users.txt": `"rowel" ""` + "\n",
		"pgbouncer.ini": fmt.Sprintf(`[databases]
postgres = host=%[1]s
[pgbouncer]
unix_socket_dir = %[1]s
listen_port = 6432
auth_type = trust
auth_file = users.txt
pool_mode = transaction
server_reset_query_always = 1
server_login_retry = 1
`, s.dir),
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
	pooler := exec.Command(program, "pgbouncer.ini")
	pooler.Dir, pooler.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.credential}
	if err := pooler.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		_ = pooler.Process.Kill()
		_ = pooler.Wait() // reports the signal
	})
	return s.DSN() + " port=6432"
}
