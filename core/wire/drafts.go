package wire

import "github.com/rowelhq/rowel/core"

// fromDrafts returns the jobs and updates of actions, which a command holds beside them.
func fromDrafts(actions []core.Action) (drafts []*ActionDraft, _ error) {
	for i := range actions {
		a, draft := &actions[i], &ActionDraft{Action: uint32(i)}
		if a.Submit != nil {
			draft.Submit = FromSubmission(a.Submit)
		}
		if a.Update != nil {
			m, err := fromCommand(*a.Update)
			if err != nil {
				return nil, err
			}
			draft.Update = m.GetUpdateJobs()
		}
		if a.Submit != nil || a.Update != nil {
			drafts = append(drafts, draft)
		}
	}
	return drafts, nil
}

func setDrafts(actions []core.Action, drafts []*ActionDraft) error {
	for _, draft := range drafts {
		if uint64(draft.GetAction()) >= uint64(len(actions)) {
			return core.Errorf(core.Invalid, "a draft names action %d of %d", draft.GetAction(), len(actions))
		}
		a := &actions[draft.GetAction()]
		if draft.GetSubmit() != nil {
			job, err := ToSubmission(draft.GetSubmit())
			if err != nil {
				return err
			}
			a.Submit = &job
		}
		if draft.GetUpdate() != nil {
			update, err := toCommand(&Command{Kind: &Command_UpdateJobs{draft.GetUpdate()}})
			if err != nil {
				return err
			}
			a.Update = new(update.(core.UpdateJobs))
		}
	}
	return nil
}
