package confwrite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Change is a configuration that is ready to be installed on a host.
type Change struct {
	Text   string // the new content of Path
	Binary string // the target of etcdunit.GeneratorLink; empty if the host needs none

	host    Host
	earlier string // the current content of Path, if the change replaces it
	copies  []fileCopy
	// earlierBinary is the current target of the link, if the change replaces it.
	earlierBinary string
}

// IsEmpty reports whether the host already has all files of the change.
func (c Change) IsEmpty() bool { return c.Text == c.earlier && c.Binary == "" && len(c.copies) == 0 }

// Prepare returns the change that configures the unit with a file. It changes nothing.
func (h Host) Prepare(f File) (c Change, err error) {
	c.host = h
	c.earlier = f.Earlier
	f, c.copies = f.withCopies(h.Root)
	if c.Text, err = f.Text(); err != nil {
		return c, err
	}

	if _, err := os.Lstat(h.path(Path)); !errors.Is(err, fs.ErrNotExist) && f.Earlier == "" {
		return c, exit.Refused(fmt.Errorf("%s already exists, and will not be overwritten: move it away", Path))
	}

	if err := checkOnlyRootCanChange(h.path("/"), Path); err != nil {
		return c, err
	}

	if c.earlierBinary = h.OutdatedLink(c.Text); c.earlierBinary != "" {
		c.Binary = h.Program
		return c, nil
	}

	// Find out whether the unit gets the configuration without a link in /etc. A hook does, but it still gets the link
	// unless /etc is read-only. The generator then adapts the sandboxes of the timers from the boot on, and takes over
	// if the operator removes the hook.
	getsConfiguration := h.Target.RunsApply() && !LosesGenerator(h.Root)
	if h.Target.Unit.ShowsApply() {
		getsConfiguration = h.HasReadOnlyUnits()
	}
	target, _ := os.Readlink(h.path(etcdunit.GeneratorLink))
	isFromInterruptedRun := h.isBlocked() && target == h.Program // see write
	if (getsConfiguration || hasGenerator(h.Root)) && !isFromInterruptedRun {
		return c, nil
	}

	c.Binary = h.Program
	if !HasMadeLink(c.Text) {
		c.Text += linkComment
	}
	return c, h.checkProgram()
}

// linkComment is added to the file to record that this change created the generator link, and not the administrator.
const linkComment = "# elastic-etcd created the link " + etcdunit.GeneratorLink + ", and detach removes it.\n"

// formerLinkComment means the same in a stored configuration.
const formerLinkComment = "# It has also made the link " + etcdunit.GeneratorLink + ".\n"

// HasMadeLink reports whether the command that wrote this text to Path also created etcdunit.GeneratorLink.
func HasMadeLink(text string) bool {
	return strings.Contains(text, linkComment) || strings.Contains(text, formerLinkComment)
}

// checkOnlyRootCanChange refuses a path that a user other than root can change, because root executes or trusts its content.
func checkOnlyRootCanChange(root, path string) error {
	if c, is := errors.AsType[*boundedfile.Changeable](boundedfile.OnlyRoot(root, path)); is {
		return exit.Refused(fmt.Errorf("only root must be able to change %s, but %w: %s", path, c, c.Mend))
	}
	return nil
}

// InstallAs is like Install, but first saves a job: the record of a command that has begun to change this host, from
// which an interrupted command can be finished. If the change fails, the job is removed. Otherwise the caller removes
// it at its end.
func (c Change) InstallAs(ctx context.Context, job statedir.Job, check func(context.Context) error) error {
	undo, err := statedir.JobFileOf(c.host.Root).Begin(job)
	if err != nil {
		return exit.WriteFailed(errors.Join(err, undo()))
	}

	if err := c.Install(ctx, check); err != nil {
		_ = undo() // a job that remains only makes status advise this command again
		return err
	}

	return nil
}

// Install makes the change, reloads systemd and calls check. If anything fails, it rolls the change back, because a wrong
// configuration would keep etcd down at its next start.
func (c Change) Install(ctx context.Context, check func(context.Context) error) error {
	file := c.host.path(Path)
	link := c.host.path(etcdunit.GeneratorLink)
	made := missingPaths(filepath.Dir(file), file, filepath.Dir(link), link)
	var undoers []func() error
	for _, copied := range c.copies {
		undoers = append(undoers, atomicfile.Undoer(c.host.path(copied.to)))
	}

	if c.earlierBinary != "" {
		undoers = append(undoers, func() error { return atomicfile.Symlink(c.earlierBinary, link) })
	}

	err := c.write()
	if err == nil {
		err = c.host.Reload(ctx)
	}

	if err == nil {
		err = check(ctx)
	}

	if err == nil {
		// The configuration has already lifted the block, but it would apply again after a detach.
		return c.host.UnblockStart(ctx)
	}

	if stuck := c.rollBack(made, undoers); stuck != nil {
		return exit.Refused(fmt.Errorf("%w; the change could not be rolled back (%w): run %s", err, stuck, undoCommand(c.host.Target.Name, c.Text)))
	}

	return exit.Errorf("%w; the configuration of this host was left unchanged", err)
}

func missingPaths(paths ...string) []string {
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Lstat(path)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// write creates the link last, because only the file records that it is ours. On a blocked unit, the link comes first
// instead, because a repeated repair or recover would take a host with the file alone for configured.
func (c Change) write() error {
	steps := []func() error{c.writeFiles, c.writeLink}
	if c.host.isBlocked() {
		slices.Reverse(steps)
	}

	for _, step := range steps {
		if err := step(); err != nil {
			return exit.WriteFailed(err)
		}
	}
	return nil
}

func (c Change) writeFiles() error {
	for _, f := range append(slices.Clip(c.copies), fileCopy{to: Path, content: []byte(c.Text), mode: modeOf(c.Text)}) {
		if _, err := atomicfile.Write(c.host.path(f.to), f.content, f.mode); err != nil {
			return err
		}
	}
	return nil
}

// modeOf keeps other users from reading a discovery token, with which they could change its registrations.
func modeOf(text string) fs.FileMode {
	for line := range strings.Lines(text) {
		if name, _, _ := strings.Cut(strings.TrimSpace(line), "="); conffile.NamesToken(name) {
			return 0o600
		}
	}
	return 0o644
}

func (c Change) writeLink() error {
	if c.Binary == "" {
		return nil
	}
	return atomicfile.Symlink(c.Binary, c.host.path(etcdunit.GeneratorLink))
}

// rollBack restores the earlier file, deletes the created files and empty directories in reverse order, and reloads
// systemd.
func (c Change) rollBack(made []string, undoers []func() error) error {
	for _, undo := range undoers {
		if err := undo(); err != nil {
			return err
		}
	}

	removed := false
	if c.earlier != "" {
		var err error
		if removed, err = atomicfile.Write(c.host.path(Path), []byte(c.earlier), modeOf(c.earlier)); err != nil {
			return err
		}
	}

	for _, path := range slices.Backward(made) {
		if _, err := os.Lstat(path); err != nil {
			continue
		}
		if err := atomicfile.Remove(path); err != nil {
			return err
		}
		removed = true
	}

	if !removed && c.earlierBinary == "" {
		return nil
	}

	return c.host.ReconnectAndReload()
}

// undoCommand returns the shell command that reverts a change, including the drop-ins that later starts of etcd have written.
// The parameter text is the content of the configuration file that the change wrote.
func undoCommand(unit, text string) string {
	words := []string{"rm", "-f", Path}
	if HasMadeLink(text) {
		words = append(words, etcdunit.GeneratorLink)
	}
	dropIns := filepath.Dir(generator.DropInPath(generator.RuntimeDir, unit, generator.DropInName))
	return strings.Join(append(words, format.ShellWord(dropIns)+"/*elastic-etcd*", "&& systemctl daemon-reload"), " ")
}

// Host is the host whose configuration is changed.
type Host struct {
	Root    string           // the directory that contains /etc; empty for /
	Target  *etcdunit.Target // the unit that runs etcd
	Program string           // the path of the running binary

	// Reload makes systemd read the configuration.
	Reload func(context.Context) error
	// ReconnectAndReload is used instead of Reload after a failure. It opens its own connection to systemd, because a
	// signal may have closed the command's connection.
	ReconnectAndReload func() error
}

// ThisHost returns the host on which this process runs. t is the unit that runs its etcd.
func ThisHost(t *etcdunit.Target) Host {
	return Host{
		Target:  t,
		Program: ThisProgram(),
		Reload:  t.Reload,
		ReconnectAndReload: func() error {
			again, err := etcdunit.Named(context.Background(), t.Name)
			if err != nil {
				return err
			}
			defer again.Close()
			return again.Reload(context.Background())
		},
	}
}

func (h Host) path(file string) string { return filepath.Join(h.Root, file) }
