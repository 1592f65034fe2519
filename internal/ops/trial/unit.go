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
	"slices"
	"strconv"
	"strings"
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

// runInUnit has systemd start a supervisor, and returns its reply to a request.
func runInUnit(ctx context.Context, s Start, r request) (o outcome, err error) {
	if os.Geteuid() != 0 {
		return o, errors.New("it needs root")
	}

	ctx, cancel := context.WithTimeout(ctx, unitTimeout)
	defer cancel()
	systemd, err := dbus.NewConnection(func() (*godbus.Conn, error) { return dialSystemd(ctx) })
	if err != nil {
		return o, fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()

	return askSupervisor(ctx, systemd, s, r)
}

// manager is the part of systemd's D-Bus API that a trial uses.
type manager interface {
	GetUnitTypePropertiesContext(ctx context.Context, unit, unitType string) (map[string]any, error)
	StartTransientUnitContext(ctx context.Context, name, mode string, properties []dbus.Property, done chan<- string) (int, error)
}

// askSupervisor runs a request in a unit that it derives from etcd's.
func askSupervisor(ctx context.Context, systemd manager, s Start, r request) (o outcome, err error) {
	// This call must come first, because systemd rejects a file descriptor that arrives along with the handshake.
	unit, err := systemd.GetUnitTypePropertiesContext(ctx, s.Unit.Name, "Service")
	if err != nil {
		return o, fmt.Errorf("ask systemd about %s: %w", s.Unit.Name, err)
	}

	var properties []dbus.Property
	if r.Probe != nil {
		properties = probeSandbox(s, unit, *r.Probe)
	} else {
		properties = trialSandbox(s, unit)
		r.Capabilities = get[uint64](unit, "AmbientCapabilities")
	}

	name := "elastic-etcd-trial-" + rand.Text()[:8] + ".service"
	supervisor, err := connectTo(func(program string, stdin *os.File) error {
		_, err := systemd.StartTransientUnitContext(ctx, name, "fail", append(properties, transient(program, stdin)...), nil)
		return err
	})
	if err != nil {
		return o, fmt.Errorf("start %s: %w", name, err)
	}

	o, err = exchange(ctx, supervisor, r)
	images, _ := unit["MountImages"].([][]any) // not inherited, because a second mount may damage an image
	if o.Exit != "" && len(images) > 0 {
		return outcome{Error: "without the unit's MountImages=, " + o.Exit}, nil
	}

	if err == nil {
		return o, nil
	}

	if path := missingPath(s, unit); path != "" && ctx.Err() == nil {
		return outcome{Exit: fmt.Sprintf("%s names %s, which does not exist: create it, or correct the unit", s.Unit.Name, path)}, nil
	}

	return o, fmt.Errorf("it has not finished, and journalctl -u %s says why", name)
}

// exchange sends a request, waits for the reply, and closes the connection.
func exchange(ctx context.Context, supervisor net.Conn, r request) (o outcome, err error) {
	defer supervisor.Close()
	context.AfterFunc(ctx, func() { supervisor.Close() })

	if err := json.NewEncoder(supervisor).Encode(r); err != nil {
		return o, err
	}
	err = json.NewDecoder(supervisor).Decode(&o)
	return o, err
}

// dialSystemd uses the private socket of PID 1, because SELinux may forbid the system bus to pass on a file descriptor.
func dialSystemd(ctx context.Context) (*godbus.Conn, error) {
	conn, err := godbus.Dial("unix:path="+sysroot.Path("/run/systemd/private"), godbus.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	return conn, conn.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Geteuid()))}) // the end of ctx closes conn
}

// trialSandbox gives a trial the files, the credentials and the limits of etcd's unit, and keeps it away from the member.
func trialSandbox(s Start, unit service) []dbus.Property {
	v := viewOf(s, unit).withoutWrites()
	for _, dir := range []string{filepath.Join(s.Settings.Policy.DataDir, "member"), s.Settings.Policy.WALDir} {
		if filepath.IsAbs(dir) { // not the whole data directory, which may hold certificates
			v.inaccessible = append(v.inaccessible, "-"+filepath.Clean(dir))
		}
	}

	return slices.Concat(
		[]dbus.Property{dbus.PropDescription("Trial start of etcd"), property("PrivateNetwork", true)},
		v.properties(),
		unit.credentials(),
		inherit[uint64](unit, "LimitMEMLOCK", "LimitMEMLOCKSoft", "LimitNOFILE", "LimitNOFILESoft"),
	)
}

// probeSandbox gives a probe those restrictions of etcd's unit that apply to paths and addresses.
func probeSandbox(s Start, unit service, p probe) []dbus.Property {
	properties := append(viewOf(s, unit).properties(), dbus.PropDescription("Check of etcd's paths and addresses"))
	if s.isPrivileged() {
		return properties
	}

	properties = append(properties, inherit[bool](unit, "PrivateDevices")...)
	if families := get[addressFamilies](unit, "RestrictAddressFamilies"); len(families.Names) > 0 {
		properties = append(properties, property("RestrictAddressFamilies", families))
	}

	if p.User.UID == 0 { // a probe that becomes another user needs capabilities for that, and then loses them
		properties = append(properties, inherit[uint64](unit, "CapabilityBoundingSet")...)
		properties = append(properties, list("SupplementaryGroups", append(strings.Fields(s.Unit.Group), s.Unit.Groups...))...)
	}

	return properties
}

// transient returns the properties that run a supervisor, and let systemd forget it afterwards.
func transient(program string, stdin *os.File) []dbus.Property {
	return []dbus.Property{
		dbus.PropExecStart([]string{program, Command}, false),
		property("StandardInputFileDescriptor", godbus.UnixFD(stdin.Fd())),
		property("StandardOutput", "journal"),
		property("DefaultDependencies", false),
		property("CollectMode", "inactive-or-failed"),
		property("RuntimeMaxUSec", uint64(unitTimeout.Microseconds())),
		property("KillSignal", int32(syscall.SIGKILL)),
		property("OOMScoreAdjust", int32(1000)),
		property("LimitCORE", uint64(0)),
	}
}

// connectTo has start run a supervisor, and returns a connection to its standard input. Unlike a property of a unit,
// which every user can read, that keeps the keys and passwords in a plan private.
func connectTo(start func(program string, stdin *os.File) error) (net.Conn, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}

	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}

	syscall.CloseOnExec(fds[0]) // a child must not keep the trial alive
	syscall.CloseOnExec(fds[1])
	ours := os.NewFile(uintptr(fds[0]), Command)
	defer ours.Close()
	theirs := os.NewFile(uintptr(fds[1]), Command)
	defer theirs.Close()

	if err := start(program, theirs); err != nil {
		return nil, err
	}

	return net.FileConn(ours)
}

func property[T any](name string, value T) dbus.Property {
	return dbus.Property{Name: name, Value: godbus.MakeVariant(value)}
}
