package etcdapi

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-semver/semver"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/headbuffer"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	versionTimeout   = 5 * time.Second
	versionTries     = 3
	maxVersionOutput = 64 << 10 // bytes
)

// ParseVersion parses a semantic version such as "3.6.16", "v3.6.16" or "3.7.0-rc.1".
func ParseVersion(s string) (joiner.Version, error) {
	r, err := ParseRelease(s)
	return r.Version, err
}

// ParseRelease works like ParseVersion, and includes the patch level.
func ParseRelease(s string) (joiner.Release, error) {
	v, err := semver.NewVersion(strings.TrimPrefix(strings.TrimSpace(s), "v"))
	if err != nil {
		return joiner.Release{}, fmt.Errorf("version %.80q: want major.minor.patch", s)
	}
	return joiner.Release{Major: v.Major, Minor: v.Minor, Patch: v.Patch}, nil
}

// addsWhileDown reports whether this etcd version admits a new member while a voter is down. Such a version
// requires only that a quorum of the new membership is connected.
func addsWhileDown(s string) bool {
	r, err := ParseRelease(s)
	return err == nil && r.AddsWhileDown()
}

// hasLinearizableMemberList reports whether this etcd version can do a linearizable read of its
// member list.
func hasLinearizableMemberList(v joiner.Version) bool {
	if v.Major != 3 {
		return v.Major > 3
	}
	return v.Minor >= 5
}

// LocalVersion returns the release of an etcd binary. If the binary's build information does not include
// it, LocalVersion runs the binary with --version. It tries up to three times, with timeouts of 5 s, 10 s
// and 20 s, because a booting machine can be slow. Errors name the binary. Use Passing to find out whether
// an error is temporary.
func LocalVersion(ctx context.Context, binary string) (joiner.Release, error) {
	if v, ok := versionFromBuildInfo(binary); ok {
		return v, nil
	}
	return localVersion(ctx, binary, versionTimeout)
}

func localVersion(ctx context.Context, binary string, timeout time.Duration) (v joiner.Release, err error) {
	for range versionTries {
		try, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not finished after %s: %w", timeout, errVersionTimeout))
		v, err = askVersion(try, binary)
		cancel()
		if !errors.Is(err, errVersionTimeout) {
			break
		}
		timeout *= 2
	}
	return v, err
}

// errVersionTimeout is the error for a program that was killed because it exceeded its time limit.
var errVersionTimeout = errors.New("the machine is slow, or the program hangs")

// Passing reports whether an error of LocalVersion is temporary ("passing"), so that a retry may succeed.
// Examples are a slow or killed program, a lack of processes or memory, and a file that is being written.
func Passing(err error) bool {
	ended, ok := errors.AsType[*exec.ExitError](err)
	if ok && ended.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		return true
	}
	return exit.IsTransient(err, errVersionTimeout)
}

func askVersion(ctx context.Context, binary string) (joiner.Release, error) {
	out := &headbuffer.Buffer{Limit: maxVersionOutput}
	cmd := exec.CommandContext(ctx, binary, "--version")
	cmd.Stdout = out
	// etcd exits on an invalid variable even with --version, and those of elastic-etcd may include a password.
	cmd.Env = environ.Vars(os.Environ()).WithoutEtcdSettings()
	// AsNobody returns nil, which keeps the current user, unless that is root and other users can replace the
	// binary.
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: boundedfile.AsNobody(binary)}
	cmd.WaitDelay = time.Second // child processes may keep the pipe open
	if err := cmd.Run(); err != nil {
		err = cause(ctx, err)
		if cmd.SysProcAttr.Credential != nil && errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w (run as an unprivileged user, because users other than root can change the file)", err)
		}
		return joiner.Release{}, fmt.Errorf("%s --version: %w", binary, err)
	}

	v, err := versionLine(out.Kept)
	if err != nil {
		return joiner.Release{}, fmt.Errorf("%s --version: %w", binary, err)
	}

	return v, nil
}

func versionLine(out []byte) (joiner.Release, error) {
	m := regexp.MustCompile(`(?mi)^etcd version: *(\S+)`).FindSubmatch(out)
	if m == nil {
		return joiner.Release{}, fmt.Errorf("no line %q in its output: is it an etcd?", "etcd Version: ")
	}
	return ParseRelease(string(m[1]))
}

// maxVersion is longer than any version of etcd.
const maxVersion = 32 // bytes

// displayVersion returns a version for display, such as 3.6.16 or 3.7.0-rc.1. It returns "" if
// the text is not a version.
func displayVersion(s string) string {
	s = strings.TrimPrefix(strings.TrimSpace(s), "v")
	if _, err := semver.NewVersion(s); err != nil || len(s) > maxVersion {
		return ""
	}
	return s
}

const (
	serverModule = "go.etcd.io/etcd/server/v3"
	apiModule    = "go.etcd.io/etcd/api/v3" // has the version that etcd --version prints
)

// versionFromBuildInfo reads the release from the build information in an etcd binary, which is 50 times as fast as
// running it. etcd 3.5 and later have this information, although some distributions' builds lack it. A file
// that other users can change is not read, because the parser is not designed for hostile input.
func versionFromBuildInfo(binary string) (joiner.Release, bool) {
	if boundedfile.AsNobody(binary) != nil {
		return joiner.Release{}, false
	}

	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return joiner.Release{}, false
	}

	modules := append(info.Deps, &info.Main)
	if moduleVersion(modules, serverModule) == "" {
		return joiner.Release{}, false
	}

	v := moduleVersion(modules, apiModule)
	r, err := ParseRelease(v)
	return r, err == nil && !strings.Contains(v, "-") // a version with a hyphen, such as that of a commit after a release, is not reliable
}

func moduleVersion(modules []*debug.Module, path string) string {
	i := slices.IndexFunc(modules, func(m *debug.Module) bool { return m.Path == path })
	if i < 0 {
		return ""
	}
	return modules[i].Version
}
