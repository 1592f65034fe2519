package apply

import (
	"bytes"
	"context"
	"io"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/tty"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Requirement is the [Unit] section of -o dropin, which makes etcd's unit require the oneshot unit that runs elastic-etcd.
//
// The oneshot redirects the output to the drop-in, which the shell has emptied by then. With an empty drop-in, etcd would start
// on its own settings, and bootstrap a second cluster. So this section is printed even without a decision.
type Requirement struct {
	Stdout, Stderr io.Writer

	isPrinted bool
}

// PrintEarly prints the section before the decision, if the output is a file. That keeps etcd down while this process waits,
// and if it is killed.
func (r *Requirement) PrintEarly(ctx context.Context) {
	f, isFile := tty.Unwrap(r.Stdout).(*os.File)
	if !isFile {
		return
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		r.Print(ctx)
	}
}

// Print prints the section once. As root in a unit, it then reloads systemd, because a oneshot that fails skips the reload in
// its ExecStartPost=.
func (r *Requirement) Print(ctx context.Context) {
	if r.isPrinted {
		return
	}

	if _, err := io.WriteString(r.Stdout, unitfile.RequiresSection); err != nil { // the rest of the output reports such an error
		return
	}
	r.isPrinted = true

	if os.Geteuid() != 0 || generator.OwnUnit() == "" {
		return
	}
	if err := reload(context.WithoutCancel(ctx)); err != nil {
		logging.PrintMessage(r.Stderr, "etcd may start without a decision until systemctl daemon-reload has run: "+err.Error())
	}
}

// Rest returns the part of a drop-in that has not been printed yet.
func (r *Requirement) Rest(dropIn []byte) []byte {
	if !r.isPrinted {
		return dropIn
	}
	return bytes.TrimPrefix(dropIn, []byte(unitfile.RequiresSection))
}

func reload(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	return m.Reload(ctx)
}
