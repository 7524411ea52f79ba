package core

import "time"

// MaxSharedSettingsBytes limits the text of the shared settings, and also the earlier texts together.
const MaxSharedSettingsBytes = 4 << 20

// maxEarlierSettings is the number of versions that a rollback can go back.
const maxEarlierSettings = 10

// SharedSettings is the document of config.hcl keys that the cluster's daemons follow. The core stores it, and does not
// interpret it. A restore never changes it.
type SharedSettings struct {
	ID      string // random, because a rebuilt cluster counts its versions from 1 again
	Version uint64 // 0: none was published
	Text    string
	By      string
	At      time.Time

	Earlier []string // the texts that rollbacks return to, the newest first
}

// PublishSettings stores the next version of the shared settings. Feature level 9. Result: nil.
type PublishSettings struct {
	Seen     uint64 // the version that the change is based on
	ID       string
	Text     string
	Rollback bool // in place of Text: return to the previous text
	By       string
}

func (PublishSettings) command() {}

// After returns the version that follows a command of the given time, or the command's refusal.
func (s SharedSettings) After(c PublishSettings, at time.Time) (SharedSettings, error) {
	next := SharedSettings{ID: c.ID, Version: s.Version + 1, Text: c.Text, By: c.By, At: at}
	switch {
	case c.Seen != s.Version:
		return s, Refuse(Conflict, "settings_changed", s.Version, s.By)
	case len(c.Text) > MaxSharedSettingsBytes:
		return s, Refuse(Invalid, "settings_too_large", len(c.Text), MaxSharedSettingsBytes)
	case c.Rollback && len(s.Earlier) == 0:
		return s, Refuse(Conflict, "settings_no_earlier")
	case c.Rollback:
		next.Text, next.Earlier = s.Earlier[0], s.Earlier[1:]
	case s.Version > 0:
		next.Earlier = newestTexts(append([]string{s.Text}, s.Earlier...))
	}
	return next, nil
}

// newestTexts returns as many of the first texts as are kept.
func newestTexts(texts []string) []string {
	size := 0
	for i, text := range texts {
		size += len(text)
		if i == maxEarlierSettings || size > MaxSharedSettingsBytes {
			return texts[:i]
		}
	}
	return texts
}

// The ways in which a daemon can differ from the shared settings.
const (
	SettingsPending    = "pending"    // it is about to apply the newest version
	SettingsBlocked    = "blocked"    // its restart would lose the quorum
	SettingsFailed     = "failed"     // it cannot apply the newest version
	SettingsSilent     = "silent"     // it has not reported the newest version, and may be off
	SettingsUnfollowed = "unfollowed" // it runs, and does not follow them
	SettingsOverride   = "override"   // its own file has another value for a shared key
	SettingsOwn        = "own"        // its own file has a key that differs between the controllers
	SettingsMissing    = "missing"    // it cannot use a file that they name
	SettingsLost       = "lost"       // it runs shared settings, and the cluster has none since a rebuild
)
