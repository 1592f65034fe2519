package cli

import (
	"context"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// hangupPoll is how often a command checks that its output is still open.
const hangupPoll = 50 * time.Millisecond

// cancelOnHangup wraps a command that restarts etcd, and cancels the command once the pipe or terminal
// that it writes to is closed. An ssh session without a terminal sends no SIGHUP, so the closed pipe is
// the only sign that the connection was lost. The command is not canceled under nohup, nor in a
// service, where the pipe also closes when journald restarts.
func (term *terminal) cancelOnHangup(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if signal.Ignored(syscall.SIGHUP) || logging.UnderJournal() {
			return action(ctx, c)
		}
		ctx, cancel := untilHangup(ctx, term.Out, term.stderr)
		defer cancel()
		return action(ctx, c)
	}
}

// untilHangup returns a context that is canceled once the other end of one of the outputs is closed.
func untilHangup(ctx context.Context, outputs ...io.Writer) (context.Context, context.CancelFunc) {
	var fds []unix.PollFd
	for _, w := range outputs {
		if f, isFile := w.(screen.File); isFile {
			fds = append(fds, unix.PollFd{Fd: int32(f.Fd())})
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_ = sleep.Until(ctx, hangupPoll, func() bool { return hasHungUp(fds) })
	}()
	return ctx, cancel
}

func hasHungUp(fds []unix.PollFd) bool {
	if _, err := unix.Poll(fds, 0); err != nil {
		return false
	}
	for _, fd := range fds {
		if fd.Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
			return true
		}
	}
	return false
}
