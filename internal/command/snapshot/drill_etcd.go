package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The paths are relative to the temporary directory. etcd 3.4 accepts only sockets that are named like HOST:PORT.
const (
	memberName   = "drill"
	dataDir      = "data"
	logFile      = "etcd.log"
	clientSocket = "client:0"
	peerURL      = "unix://peer:0"
)

// startTimeout is long, because etcd reads the whole database before it serves.
const startTimeout = 30 * time.Minute

var (
	errTimeout = fmt.Errorf("etcd did not respond within %s", startTimeout)
	errKilled  = errors.New("etcd was killed, perhaps because the host ran out of memory")
)

// server is the etcd of a drill. It listens only on Unix sockets, and is the only member of its cluster, so no host can reach
// it, and it contacts none.
type server struct {
	dir     *tempDir
	running context.Context // once it is done, its cause says why
	stop    func()
}

func startEtcd(ctx context.Context, program Etcd, dir *tempDir) (*server, error) {
	log, err := os.Create(filepath.Join(dir.path, logFile))
	if err != nil {
		return nil, err
	}

	running, cancel := context.WithCancelCause(ctx)
	cmd := exec.CommandContext(running, program.Path, "--name="+memberName, "--data-dir="+dataDir,
		"--listen-peer-urls="+peerURL, "--initial-advertise-peer-urls="+peerURL, "--initial-cluster="+memberName+"="+peerURL,
		"--listen-client-urls=unix://"+clientSocket, "--advertise-client-urls=unix://"+clientSocket,
		"--enable-grpc-gateway=false", "--quota-backend-bytes=-1", "--heartbeat-interval=20", "--election-timeout=200", "--logger=zap")
	cmd.Dir = dir.path
	cmd.Stdout = log
	cmd.Stderr = log
	// A member's ETCD_* variables would point this etcd at the member's WAL and addresses.
	cmd.Env = []string{"PATH=/usr/bin:/bin", "ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		defer log.Close()
		cancel(runEtcd(cmd, log.Name()))
	}()

	return &server{dir: dir, running: running, stop: func() { cancel(nil); <-exited }}, nil
}

// runEtcd returns why etcd has exited.
func runEtcd(cmd *exec.Cmd, logPath string) error {
	runtime.LockOSThread() // Pdeathsig fires when the thread exits that has started the child
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}

	// If memory runs out, the kernel must kill this etcd, and not a member beside it.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("1000"), 0)
	err := cmd.Wait()
	if failure, ok := errors.AsType[*exec.ExitError](err); ok && failure.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		return errKilled
	}

	log, _ := os.ReadFile(logPath)
	err = fmt.Errorf("%s has stopped (%s): %s", cmd.Path, cmd.ProcessState, reasonIn(string(log)))
	if strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
		return fmt.Errorf("%w (%w)", err, syscall.ENOSPC)
	}

	return err
}

var fatalLine = regexp.MustCompile(`(?m)^(\{"level":"(fatal|panic)"|panic: |fatal error: |flag provided but not defined).*`)

// reasonIn returns the first fatal line of etcd's log, or else the last line.
func reasonIn(log string) string {
	log = strings.TrimSpace(log)
	line := cmp.Or(fatalLine.FindString(log), log[strings.LastIndexByte(log, '\n')+1:])
	line, _, _ = strings.Cut(line, `,"stacktrace":`)
	return format.Printable(format.Truncate(line, 500))
}

// read waits for etcd, and returns its version and the number of keys at the snapshot's revision. Later revisions have the
// recovery marker, and lack the keys whose leases have expired.
func (s *server) read(revision int64) (keys int64, version string, err error) {
	ctx, stop := context.WithTimeoutCause(s.running, startTimeout, errTimeout)
	defer stop()
	conn, err := s.connect()
	if err != nil {
		return 0, "", err
	}
	defer conn.Close()

	for {
		keys, version, err = readKeys(ctx, conn, revision)
		if err == nil {
			return keys, version, nil
		}
		if status.Code(err) != codes.Unavailable {
			return 0, "", cmp.Or(context.Cause(ctx), fmt.Errorf("read from etcd: %w", err))
		}
		select {
		case <-ctx.Done():
			return 0, "", context.Cause(ctx)
		case <-time.After(pollInterval):
		}
	}
}

const pollInterval = 50 * time.Millisecond

// connect reaches the socket through the open directory, because the path of a socket is limited to 107 bytes.
func (s *server) connect() (*grpc.ClientConn, error) {
	socket := fmt.Sprintf("/proc/self/fd/%d/%s", s.dir.locked.Fd(), clientSocket)
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	retries := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pollInterval, Multiplier: 1, MaxDelay: pollInterval}, MinConnectTimeout: startTimeout}
	return grpc.NewClient("passthrough:///localhost", grpc.WithContextDialer(dial), grpc.WithConnectParams(retries),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
}

// readKeys returns the number of keys at a revision, without those of elastic-etcd, and the version of etcd. Its read
// is linearizable. It fetches only the first keys, because etcd has already decoded all of them when it started.
func readKeys(ctx context.Context, conn *grpc.ClientConn, revision int64) (keys int64, version string, err error) {
	all, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision, Limit: 10})
	if err != nil {
		return 0, "", err
	}

	own, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{
		Key:       []byte(etcdauth.ReservedPrefix),
		RangeEnd:  []byte(clientv3.GetPrefixRangeEnd(etcdauth.ReservedPrefix)),
		Revision:  revision,
		CountOnly: true,
	})
	if err != nil {
		return 0, "", err
	}

	member, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
	return all.Count - own.Count, member.GetVersion(), err
}

// Etcd is an etcd binary of this host.
type Etcd struct {
	Path  string
	Minor joiner.Version
}

// FindEtcds returns the etcd of --etcd-binary or, if that is empty, those of the packages and the one in PATH.
func FindEtcds(ctx context.Context, binary string, installed []etcdbin.Package) (all []Etcd, err error) {
	own, err := probeEtcd(ctx, cmp.Or(binary, "etcd"))
	if binary != "" {
		return []Etcd{own}, err
	}

	for _, p := range installed {
		all = append(all, Etcd{p.Etcd, p.Minor})
	}

	switch {
	case err == nil:
		return append(all, own), nil
	case len(all) > 0:
		return all, nil
	case errors.Is(err, exec.ErrNotFound):
		return nil, exit.Refused(errors.New("there is no etcd in PATH, but --restore needs one: " +
			"install the package of your cluster's version, such as elastic-etcd-etcd-3.7, or give --etcd-binary=FILE"))
	}

	return nil, err
}

func probeEtcd(ctx context.Context, binary string) (_ Etcd, err error) {
	path, err := program.Trusted("--etcd-binary", binary)
	if err != nil {
		return Etcd{}, err
	}
	if path, err = filepath.Abs(path); err != nil { // etcd runs in another directory
		return Etcd{}, exit.Unexpected(err)
	}
	release, err := etcdapi.LocalVersion(ctx, path)
	if err != nil {
		return Etcd{}, exit.Refused(fmt.Errorf("--etcd-binary: %w", err))
	}
	return Etcd{path, release.Version}, nil
}

// chooseEtcd returns the oldest etcd that can read data of the given version. There must be at least one to choose from.
func chooseEtcd(all []Etcd, data joiner.Version) (Etcd, error) {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b Etcd) int { return compare(a.Minor, b.Minor) })
	for _, e := range all {
		if compare(e.Minor, data) >= 0 {
			return e, nil
		}
	}
	newest := all[len(all)-1]
	return Etcd{}, exit.Refused(fmt.Errorf("etcd %s (%s) is too old for a snapshot from etcd %s: install etcd %[3]s, or give it as --etcd-binary=FILE",
		newest.Minor, newest.Path, data))
}

func compare(a, b joiner.Version) int {
	return cmp.Or(cmp.Compare(a.Major, b.Major), cmp.Compare(a.Minor, b.Minor))
}
