package wire

import "github.com/rowelhq/rowel/core"

// These functions keep a command out of the log if decoding it would fail or give another value.

func afterEncodeSubmitJobs(_ *SubmitJobs, v *core.SubmitJobs) error {
	for i := range v.Jobs {
		if err := checkTimeLimit(v.Jobs[i].Spec.TimeLimit); err != nil {
			return err
		}
	}
	return nil
}

func afterEncodeReportJobs(_ *ReportJobs, v *core.ReportJobs) error {
	for _, r := range v.Reports {
		if !r.State.Known() {
			return core.Errorf(core.Invalid, "report of job %d: unknown state %d", r.Job, r.State)
		}
	}
	return nil
}

func afterEncodeRecordSteps(m *RecordSteps, _ *core.RecordSteps) error {
	return decodeRecordSteps(new(core.RecordSteps), m)
}

func afterEncodeForget(m *Forget, _ *core.Forget) error { return decodeForget(new(core.Forget), m) }

func afterEncodeInstallPlugin(m *InstallPlugin, _ *core.InstallPlugin) error {
	return decodeInstallPlugin(new(core.InstallPlugin), m)
}
