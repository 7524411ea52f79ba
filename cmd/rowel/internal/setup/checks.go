package setup

import (
	"context"
	"fmt"
)

// checksDueName is a file in the directory of the configuration. It exists from the founding of a cluster until its health
// checks are set up, so that only the repetition of an interrupted "rowel init" sets them up.
const checksDueName = "checks-due"

// planChecks is called before a new cluster is founded.
func (m *Machine) planChecks(p Plan) error {
	if p.SetUpChecks == nil || p.From != "" {
		return nil
	}
	return m.write(m.etc(checksDueName), nil, 0o644)
}

// setUpChecks only warns of a failure: the cluster works without them.
func (m *Machine) setUpChecks(ctx context.Context, p Plan) error {
	if !exists(m.etc(checksDueName)) {
		return nil
	}
	if p.SetUpChecks != nil && p.From == "" && p.Rebuild == nil {
		local, err := m.local()
		if err != nil {
			return err
		}
		defer local.Close()
		err = p.SetUpChecks(local)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			m.Warn(fmt.Sprintf(`health checks and reruns are not set up: %v; run "rowel plugin setup" later`, err))
		}
		m.HasSetUpChecks = err == nil
	}
	return m.Disk.Remove(m.etc(checksDueName))
}
