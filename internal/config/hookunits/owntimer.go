package hookunits

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/unitfile"
)

// RecordOwnTimer records that the operator starts the timer of maintain, if that is so. It must precede Install,
// because systemd cannot say who has started a unit. Once a hook has started the timer, only a command in etcd's unit
// shows it.
func RecordOwnTimer(root string, u generator.Unit) error {
	owner := hookstate.ReadOwner(root)
	if owner.Unit != u.Name || owner.FoundTimerOn { // the timers work for another unit, or it is already recorded
		return nil
	}

	isStartedByHook := slices.Contains(hookstate.ReadGeneratorInput(root).Timers, maintainTimer)
	owner.FoundTimerOn = slices.ContainsFunc(commandsBesideStart(root, u), startsMaintainTimer) ||
		(!isStartedByHook && conffile.HasUnexplainedTimer(root))
	if !owner.FoundTimerOn {
		return nil
	}
	return owner.Save(root)
}

// commandsBesideStart returns the lines of ExecStartPre= and ExecStartPost= in a unit's files.
func commandsBesideStart(root string, u generator.Unit) []string {
	var texts [][]byte
	for _, path := range append([]string{u.File}, u.DropIns...) {
		text, _ := boundedfile.Read(filepath.Join(root, path)) // a file that cannot be read is no evidence
		texts = append(texts, text)
	}
	return append(unitfile.Values(texts, "Service", "ExecStartPre"), unitfile.Values(texts, "Service", "ExecStartPost")...)
}

// startsMaintainTimer also understands the line of a shell with several commands.
func startsMaintainTimer(line string) bool {
	for command := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(";&|", r) }) {
		words := strings.FieldsFunc(command, func(r rune) bool { return strings.ContainsRune(" \t\n\\\"'", r) })
		has := func(word string) bool { return slices.Contains(words, word) }
		runsSystemctl := slices.ContainsFunc(words, func(w string) bool { return strings.HasSuffix(w, "systemctl") })
		starts := has("start") || has("restart") || (has("enable") && has("--now"))
		if runsSystemctl && starts && has(maintainTimer) {
			return true
		}
	}
	return false
}
