package trial

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// Command is the hidden command of elastic-etcd that calls Supervise.
const Command = "trial-start"

const (
	serveTimeout = 15 * time.Second // for etcd
	unitTimeout  = 2 * serveTimeout // for the whole trial
)

// runInUnit has systemd start a supervisor, and returns its reply to a plan.
func runInUnit(ctx context.Context, s Start, p plan) (o outcome, err error) {
	if os.Geteuid() != 0 {
		return o, errors.New("it needs root")
	}
	if p.Certificates, err = issue(s.Settings.Certs); err != nil {
		return o, err
	}

	ctx, cancel := context.WithTimeout(ctx, unitTimeout)
	defer cancel()
	systemd, err := dbus.NewConnection(func() (*godbus.Conn, error) { return dialSystemd(ctx) })
	if err != nil {
		return o, fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()

	return askSupervisor(ctx, systemd, s, p)
}

// manager is the part of systemd's D-Bus API that a trial uses.
type manager interface {
	GetUnitTypePropertiesContext(ctx context.Context, unit, unitType string) (map[string]any, error)
	StartTransientUnitContext(ctx context.Context, name, mode string, properties []dbus.Property, done chan<- string) (int, error)
}

// askSupervisor gives the trial the limits and the capabilities of etcd's unit.
func askSupervisor(ctx context.Context, systemd manager, s Start, p plan) (o outcome, err error) {
	// This request must come first, because systemd rejects a file descriptor that arrives along with the handshake.
	service, err := systemd.GetUnitTypePropertiesContext(ctx, s.Unit.Name, "Service")
	if err != nil {
		return o, fmt.Errorf("ask systemd about %s: %w", s.Unit.Name, err)
	}

	p.Capabilities, _ = service["AmbientCapabilities"].(uint64)
	properties := sandbox(s)
	for _, name := range []string{"LimitMEMLOCK", "LimitMEMLOCKSoft", "LimitNOFILE", "LimitNOFILESoft"} {
		if limit, known := service[name].(uint64); known {
			properties = append(properties, property(name, limit))
		}
	}

	name := "elastic-etcd-trial-" + rand.Text()[:8] + ".service"
	supervisor, err := startSupervisor(ctx, systemd, name, properties)
	if err != nil {
		return o, fmt.Errorf("start %s: %w", name, err)
	}
	defer supervisor.Close()
	context.AfterFunc(ctx, func() { supervisor.Close() })

	err = json.NewEncoder(supervisor).Encode(p)
	if err == nil {
		err = json.NewDecoder(supervisor).Decode(&o)
	}
	if err != nil {
		return o, fmt.Errorf("it has not finished, and journalctl -u %s says why", name)
	}
	return o, nil
}

// dialSystemd uses the private socket of PID 1, because SELinux may forbid the system bus to pass on a file descriptor.
func dialSystemd(ctx context.Context) (*godbus.Conn, error) {
	conn, err := godbus.Dial("unix:path="+sysroot.Path("/run/systemd/private"), godbus.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	return conn, conn.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Geteuid()))}) // the end of ctx closes conn
}

// sandbox returns the properties that keep a trial away from the real member, and let systemd forget it afterwards.
func sandbox(s Start) []dbus.Property {
	var hidden []string // not the whole data directory, which may hold certificates
	for _, dir := range []string{filepath.Join(s.Settings.Policy.DataDir, "member"), s.Settings.Policy.WALDir} {
		if filepath.IsAbs(dir) {
			hidden = append(hidden, "-"+filepath.Clean(dir))
		}
	}
	return []dbus.Property{
		dbus.PropDescription("Trial start of etcd"),
		property("DefaultDependencies", false),
		property("CollectMode", "inactive-or-failed"),
		property("RuntimeMaxUSec", uint64(unitTimeout.Microseconds())),
		property("KillSignal", int32(syscall.SIGKILL)),
		property("OOMScoreAdjust", int32(1000)),
		property("LimitCORE", uint64(0)),
		property("PrivateNetwork", true),
		property("ProtectSystem", "strict"),
		property("ProtectHome", "read-only"),
		property("InaccessiblePaths", hidden),
	}
}

// startSupervisor returns a connection to the standard input of a new unit. Unlike a property of the unit, which every
// user can read, it keeps the keys and passwords in a plan private.
func startSupervisor(ctx context.Context, systemd manager, name string, properties []dbus.Property) (net.Conn, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(fds[0]) // a child must not keep the trial alive
	ours, theirs := os.NewFile(uintptr(fds[0]), name), os.NewFile(uintptr(fds[1]), name)
	defer ours.Close()
	defer theirs.Close()
	properties = append(properties, dbus.PropExecStart([]string{program, Command}, false),
		property("StandardInputFileDescriptor", godbus.UnixFD(fds[1])), property("StandardOutput", "journal"))
	if _, err := systemd.StartTransientUnitContext(ctx, name, "fail", properties, nil); err != nil {
		return nil, err
	}
	return net.FileConn(ours)
}

func property[T any](name string, value T) dbus.Property {
	return dbus.Property{Name: name, Value: godbus.MakeVariant(value)}
}
