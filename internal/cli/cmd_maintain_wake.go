package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filewatch"
	"github.com/sttts/elastic-etcd/joiner"
)

// runWaker implements maintain --wake, the process of elastic-etcd-wake.service. It polls this host's etcd, and starts
// maintain when there is work that should not wait for the timer, such as a rolling restart.
func (cmd *maintainCmd) runWaker(ctx context.Context) error {
	if cmd.noSpace || cmd.dryRun {
		return exit.Usagef("--wake cannot be combined with --nospace or --dry-run")
	}

	if cmd.in.options.Fleet.SecretPath() == "" { // such a host takes no part in rolling operations
		return nil
	}

	if !cmd.term.log.IsLevelEnabled(logrus.DebugLevel) { // maintain logs the same warnings about the settings
		cmd.term.log.SetOutput(io.Discard)
	}

	files := filewatch.Of(cmd.filesOfWaker()...)
	h, _, disconnect, err := cmd.hosts.connect(ctx, cmd.memberSettings)
	if err != nil {
		return exit.Unexpected(err) // after status 75, systemd would restart the service without a pause
	}

	policy := h.Settings().Policy
	disconnect()
	if err := cmd.sandbox.confine(cmd.term.log, rightsToReadAll()); err != nil {
		return err
	}

	waker := rolloutexec.Waker{
		EtcdRuns:    func() bool { return datadir.InUse(policy.DataDir, policy.WALDir) },
		Connect:     cmd.connectOwnMember,
		RunMaintain: rolloutexec.RunMaintain,
		IsOutdated:  files.Changed,
		Log:         cmd.term.log,
	}
	err = waker.Run(ctx)
	if errors.Is(err, rolloutexec.ErrOutdated) {
		// A package upgrade or an edit has changed one of the files. systemd starts a new process, which reads them.
		return exit.Silently(joiner.ExitNotNow)
	}

	return err
}

// filesOfWaker returns the files that the process reads only once. Certificates are read for each connection.
func (cmd *maintainCmd) filesOfWaker() []string {
	paths := []string{os.Args[0], cmd.in.options.Fleet.SecretPath()}
	if conf := cmd.loader.hostConfig; conf != nil {
		for _, file := range conf.Files() {
			paths = append(paths, file, filepath.Dir(file))
		}
	}
	return paths
}

// connectOwnMember resolves the settings afresh, because etcd may have started with another address or other certificates.
func (cmd *maintainCmd) connectOwnMember(ctx context.Context) (*rolloutexec.OwnMember, error) {
	defer debug.FreeOSMemory() // polling needs far less than reading the data directory

	h, t, _, err := cmd.hosts.connect(ctx, cmd.memberSettings)
	if err != nil {
		return nil, err
	}

	t.Close()

	member, err := rolloutexec.ConnectOwnMember(ctx, h)
	if err != nil {
		h.Close()
	}

	return member, err
}
