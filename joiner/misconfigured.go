package joiner

import (
	"fmt"
	"strings"
)

// These rules keep a mistake in a setting from changing the membership. They never keep a host with data from resuming.

// Moved holds the paths of this host's data at its last start, if the settings now name other paths.
type Moved struct {
	DataDir string `json:"data_dir"`
	WALDir  string `json:"wal_dir,omitempty"`
	File    string `json:"file"` // the record of that start
}

// Text returns the message that the data is not where it was.
func (m Moved) Text(p Policy) string {
	return fmt.Sprintf("this host has no data in %s, but at its last start it used %s", dirs(p.DataDir, p.WALDir), dirs(m.DataDir, m.WALDir))
}

// refusal keeps the empty directory from being mistaken for a lost disk, which would cause the removal of a healthy
// member.
func (m Moved) refusal(p Policy) *Plan {
	return refuse(DataElsewhere, m.Text(p),
		advise("correct the setting (%s, %s), or move the data to the new path while etcd is stopped; to continue without that data, run: rm %s", flagDataDir, flagWALDir, shellQuote(m.File)))
}

func dirs(dataDir, walDir string) string {
	if walDir == "" {
		return fmt.Sprintf("%q", dataDir)
	}
	return fmt.Sprintf("%q with the WAL directory %q", dataDir, walDir)
}

// checkSettingsSyntax refuses to create a member from settings that have syntax errors.
func (o Observation) checkSettingsSyntax() *Plan {
	if len(o.Preflight.Slips) == 0 {
		return nil
	}
	return refuse(AnswerUndeliverable, "etcd would not get the intended settings: "+strings.Join(o.Preflight.Slips, "; "),
		"correct that line, and run systemctl daemon-reload")
}
