package endpoints

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// programTimeout limits File.Program, so that it is stopped before systemd would kill the unit that runs it.
const programTimeout = 5 * time.Minute

// File is a file that lists the endpoints, and is updated when the membership changes.
type File struct {
	Path   string
	Format Format
	// Program runs after each change, with Path as its argument. "" means none.
	Program string
	Env     environ.Vars
	Log     io.Writer // receives the output of Program
}

// State is the state that one run saves for the next, in a hidden file next to the File. Later releases must be able
// to read its format.
type State struct {
	Cluster joiner.ID   `json:"cluster_id"`
	Members []joiner.ID `json:"members"`
	Seeds   []string    `json:"seeds"`
	// Pending reports that the program has not succeeded since the last change.
	Pending bool `json:"pending"`
}

func (f File) statePath() string {
	return filepath.Join(filepath.Dir(f.Path), "."+filepath.Base(f.Path)+".state")
}

// ReadState returns the state that the last run saved, which is empty before the first run. It also returns an error
// if Path exists and is not a regular file.
func (f File) ReadState() (m State, err error) {
	if info, err := os.Lstat(f.Path); err == nil && !info.Mode().IsRegular() {
		return m, exit.Refused(fmt.Errorf("%s is a link, a directory or a device: name a regular file", f.Path))
	}

	text, err := boundedfile.Read(f.statePath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, nil
	case err != nil:
		return m, exit.Refused(err)
	}

	if err := json.Unmarshal(text, &m); err != nil || m.Cluster == 0 {
		return m, exit.Refused(advice.Errorf("the record of the last members is damaged. "+
			"To start from the configured addresses, run: `rm -- %s`", f.statePath()))
	}

	return m, nil
}

// IsOutdated reports whether the contents of the file differ from this list.
func (f File) IsOutdated(l List) bool {
	old, err := boundedfile.Read(f.Path)
	return err != nil || !bytes.Equal(old, f.Format.Render(l))
}

// Write updates the file and its saved state. The state, which records that File.Program is due, is written first. So
// if this process crashes in between, the next run still runs the program.
func (f File) Write(l List, m *State) (changed bool, err error) {
	programIsDue := f.Program != "" && f.IsOutdated(l)
	*m = State{Cluster: l.Cluster, Members: l.members, Seeds: l.URLs, Pending: programIsDue || m.Pending}
	if err := f.writeState(*m); err != nil {
		return false, err
	}
	if changed, err = atomicfile.Update(f.Path, f.Format.Render(l), 0o644); err != nil {
		return false, writeFailed(err)
	}
	return changed, nil
}

// Notify runs the program, if it has not succeeded since the last change.
func (f File) Notify(ctx context.Context, m State) (ran bool, err error) {
	if !m.Pending || f.Program == "" {
		return false, nil
	}
	ctx, stop := context.WithTimeoutCause(ctx, programTimeout, fmt.Errorf("it did not finish within %s", programTimeout))
	defer stop()
	if err := program.Run(ctx, f.Program, f.Path, f.Env, f.Log); err != nil {
		return false, exit.Unexpected(fmt.Errorf("%s was written, but %s failed, and will be retried in the next run: %w", f.Path, f.Program, err))
	}
	m.Pending = false
	return true, f.writeState(m)
}

func (f File) writeState(m State) error {
	text, err := json.Marshal(m)
	if err == nil {
		_, err = atomicfile.Update(f.statePath(), append(text, '\n'), 0o644)
	}
	if err != nil {
		return writeFailed(err)
	}
	return nil
}

// writeFailed attaches an exit code to a write error. When the command runs from a timer, a read-only file system
// usually means the unit's sandbox. That is a refusal, because treating it as temporary would hide it forever.
func writeFailed(err error) error {
	if errors.Is(err, syscall.EROFS) {
		return exit.Refused(advice.Errorf("%w: run `systemctl daemon-reload`, choose a file below /var, "+
			"or add its directory to ReadWritePaths= of the unit", err))
	}
	return exit.WriteFailed(err)
}
