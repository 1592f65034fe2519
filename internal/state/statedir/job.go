package statedir

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Job is a command that has begun to change this host, and has not finished. It is a stored format.
//
// A command saves it before the first file that makes the host look different, and removes it last. A repetition cannot
// tell from those files what the first run has chosen, so it reads that here.
type Job struct {
	// Args are the arguments of elastic-etcd that finish the job, beginning with the command. Dir is their working
	// directory, if that matters.
	Args []string `json:"args"`
	Dir  string   `json:"dir,omitempty"`

	Setup  SetupChoices  `json:"setup,omitzero"`
	Detach DetachChoices `json:"detach,omitzero"`
}

// SetupChoices are the choices of setup.
type SetupChoices struct {
	IsFirst      bool `json:"first,omitempty"`    // the host had no configuration
	GetsDefaults bool `json:"defaults,omitempty"` // nor had it run a member
}

// DetachChoices are the choices of detach.
type DetachChoices struct {
	Unit string `json:"unit"`
	// Label names the copies of the settings with which the unit has started in this Invocation.
	Label      string `json:"label,omitempty"`
	Invocation string `json:"invocation,omitempty"`
	// HasCopied means that etcd no longer needs the configuration, so only the Leftovers remain to be removed.
	HasCopied bool     `json:"copied,omitempty"`
	Leftovers []string `json:"leftovers,omitempty"`
	// KeepsHook means that only adopt is undone. HadAllTimers means that the hook had started them before that.
	KeepsHook    bool `json:"keeps_hook,omitempty"`
	HadAllTimers bool `json:"had_all_timers,omitempty"`
}

// Command returns the name of the command, or "" for the zero value.
func (j Job) Command() string {
	if len(j.Args) == 0 {
		return ""
	}
	return j.Args[0]
}

// JobFile is the path of a Job. The zero value stores nothing.
type JobFile string

// JobFileOf returns the record below a root directory.
func JobFileOf(root string) JobFile { return JobFile(filepath.Join("/", root, Dir, "unfinished")) }

// Read returns the zero value if there is no job, or if this user may not read it.
func (f JobFile) Read() Job {
	j, _ := atomicfile.ReadJSON[Job](string(f))
	return j
}

// Begin saves a job in place of any other. A command that leaves the host unchanged after all calls undo.
func (f JobFile) Begin(j Job) (undo func() error, err error) {
	if f == "" {
		return func() error { return nil }, nil
	}

	undo = atomicfile.Undoer(string(f))
	return undo, atomicfile.WriteJSON(string(f), j, privateMode) // an argument may be a discovery token
}

// Finish removes the job of a command.
func (f JobFile) Finish(command string) error {
	if f.Read().Command() != command {
		return nil
	}
	return atomicfile.Remove(string(f))
}
