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

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// programTimeout ends the program before systemd ends the unit that runs it.
const programTimeout = 5 * time.Minute

// File is a file that follows the members.
type File struct {
	Path   string
	Format Format
	// Program runs after each change, with Path as its argument. "" means none.
	Program string
	Env     environ.Vars
	Log     io.Writer // gets the output of Program
}

// Memory is what one run leaves for the next, in a hidden file beside the File. It is a stored format.
type Memory struct {
	Cluster joiner.ID   `json:"cluster_id"`
	Members []joiner.ID `json:"members"`
	Seeds   []string    `json:"seeds"`
	// Pending reports that the program has not succeeded since the last change.
	Pending bool `json:"pending"`
}

func (f File) memoryPath() string {
	return filepath.Join(filepath.Dir(f.Path), "."+filepath.Base(f.Path)+".state")
}

// Recall returns the memory of the last run, which is empty before the first. It also rejects a path
// that cannot be replaced by a file.
func (f File) Recall() (m Memory, err error) {
	if info, err := os.Lstat(f.Path); err == nil && !info.Mode().IsRegular() {
		return m, exit.Refused(fmt.Errorf("%s is a link, a directory or a device: name a regular file", f.Path))
	}
	text, err := boundedfile.Read(f.memoryPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, nil
	case err != nil:
		return m, exit.Refused(err)
	}
	if err := json.Unmarshal(text, &m); err != nil || m.Cluster == 0 {
		return m, exit.Refused(fmt.Errorf("the record of the last members is damaged. To start from the configured addresses, run: rm -- %s", format.ShellWord(f.memoryPath())))
	}
	return m, nil
}

// Outdated reports whether the file has anything but this list.
func (f File) Outdated(l List) bool {
	old, err := boundedfile.Read(f.Path)
	return err != nil || !bytes.Equal(old, f.Format.Render(l))
}

// Write brings the file and its memory up to date. The memory comes first, so that no crash loses the
// run of the program.
func (f File) Write(l List, m *Memory) (changed bool, err error) {
	programIsDue := f.Program != "" && f.Outdated(l)
	*m = Memory{Cluster: l.Cluster, Members: l.members, Seeds: l.URLs, Pending: programIsDue || m.Pending}
	if err := f.writeMemory(*m); err != nil {
		return false, err
	}
	if changed, err = atomicfile.Update(f.Path, f.Format.Render(l), 0o644); err != nil {
		return false, writeFailed(err)
	}
	return changed, nil
}

// Notify runs the program, if it has not succeeded since the last change.
func (f File) Notify(ctx context.Context, m Memory) (ran bool, err error) {
	if !m.Pending || f.Program == "" {
		return false, nil
	}
	ctx, stop := context.WithTimeoutCause(ctx, programTimeout, fmt.Errorf("it did not end within %s", programTimeout))
	defer stop()
	if err := backup.RunProgram(ctx, f.Program, f.Path, f.Env, f.Log); err != nil {
		return false, exit.Unexpected(fmt.Errorf("%s is written, but %s failed, and the next run tries it again: %w", f.Path, f.Program, err))
	}
	m.Pending = false
	return true, f.writeMemory(m)
}

func (f File) writeMemory(m Memory) error {
	text, err := json.Marshal(m)
	if err == nil {
		_, err = atomicfile.Update(f.memoryPath(), append(text, '\n'), 0o644)
	}
	if err != nil {
		return writeFailed(err)
	}
	return nil
}

// writeFailed classifies the error of a write. Under a timer, a read-only place is the sandbox of the
// unit, and "not now" would hide that for good.
func writeFailed(err error) error {
	if errors.Is(err, syscall.EROFS) {
		return exit.Refused(fmt.Errorf("%w: run systemctl daemon-reload, choose a file below /var, or add its directory to ReadWritePaths= of the unit", err))
	}
	return exit.WriteFailed(err)
}
