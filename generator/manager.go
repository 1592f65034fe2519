package generator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-systemd/v22/dbus"
	"github.com/coreos/go-systemd/v22/unit"
	godbus "github.com/godbus/dbus/v5"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// managerTimeout is the timeout of a request to systemd. A reload takes 0.1 s, or as long as the slowest
// generator on the host.
const managerTimeout = 100 * time.Second

// Manager is a connection to systemd.
type Manager struct{ conn *dbus.Conn }

// systemBus is the socket of the system bus. DBUS_SYSTEM_BUS_ADDRESS is ignored, because an environment
// file that belongs to another user could set it, and root acts on the replies.
const systemBus = "/var/run/dbus/system_bus_socket"

// helloTimeout is the timeout of the D-Bus handshake. Early during boot, the socket exists before the bus
// responds.
const helloTimeout = 20 * time.Second

// Connect connects to systemd over the system bus. Without a bus, early at boot or in a
// restricted unit, it uses the private socket of PID 1.
func Connect(ctx context.Context) (*Manager, error) {
	conn, err := dbus.NewConnection(func() (*godbus.Conn, error) { return dialBus(ctx, "unix:path="+sysroot.Path(systemBus)) })
	if err == nil {
		return &Manager{conn}, nil
	}

	if !Booted() {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}

	conn, private := dbus.NewSystemdConnectionContext(ctx)
	if private != nil {
		return nil, fmt.Errorf("connect to systemd: %w; %w", err, private)
	}

	return &Manager{conn}, nil
}

// dialBus connects to a bus. The connection is closed when ctx is done.
func dialBus(ctx context.Context, address string) (*godbus.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	late := time.AfterFunc(helloTimeout, cancel)
	conn, err := godbus.Dial(address, godbus.WithContext(ctx))
	if err != nil {
		cancel()
		return nil, err
	}

	err = conn.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Getuid()))})
	if err == nil {
		err = conn.Hello()
	}

	if err == nil {
		isInTime := late.Stop()
		if isInTime {
			return conn, nil
		}
	}

	conn.Close()
	cancel()
	return nil, errors.Join(err, context.Cause(ctx))
}

// Close closes the connection.
func (m *Manager) Close() { m.conn.Close() }

// ErrRateLimited means that systemd refused a reload because there were too many
// (ReloadLimitBurst=, systemd 253 and later). A later one may succeed.
var ErrRateLimited = errors.New("systemd's rate limit for reloads is reached")

// Reload makes systemd read all units again, like systemctl daemon-reload.
func (m *Manager) Reload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	err := m.conn.ReloadContext(ctx)
	bus, ok := errors.AsType[godbus.Error](err)
	if ok && bus.Name == "org.freedesktop.DBus.Error.LimitsExceeded" {
		return fmt.Errorf("reload systemd: %w", ErrRateLimited)
	}
	if err != nil {
		return fmt.Errorf("reload systemd: %w", err)
	}
	return nil
}

// Stop requests the stop of a unit, and does not wait for it. systemd then does not
// restart the unit. The units that depend on it keep running, except those with BindsTo=.
func (m *Manager) Stop(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	return m.requestStop(ctx, unit, nil)
}

// Unit returns how systemd would start a service now.
func (m *Manager) Unit(ctx context.Context, name string) (Unit, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	props, err := m.conn.GetAllPropertiesContext(ctx, name)
	if err != nil {
		return Unit{}, fmt.Errorf("ask systemd about %s: %w", name, err)
	}

	u := readUnit(name, props)
	if name == oneshotUnit || !requiresOneshot(props) {
		return u, nil
	}

	oneshot, err := m.Unit(ctx, oneshotUnit)
	u.WiredThrough = &oneshot
	return u, err
}

// UnitOf returns the service of a process, nil if it belongs to none, as in a login
// session.
func (m *Manager) UnitOf(ctx context.Context, pid int) (*Unit, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	name, err := m.conn.GetUnitNameByPID(ctx, uint32(pid))
	if err != nil {
		return nil, fmt.Errorf("ask systemd for the unit of process %d: %w", pid, err)
	}

	if !strings.HasSuffix(name, ".service") {
		return nil, nil
	}

	u, err := m.Unit(ctx, name)
	return &u, err
}

// Stopping reports whether systemd is stopping the unit of this process. It returns false on any error,
// because the result only serves to choose the exit status of an interrupted command.
func Stopping() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()

	m, err := Connect(ctx)
	if err != nil {
		return false
	}
	defer m.Close()

	name, err := m.conn.GetUnitNameByPID(ctx, uint32(os.Getpid()))
	if err != nil {
		return false
	}

	props, err := m.conn.GetUnitPropertiesContext(ctx, name)
	return err == nil && props["ActiveState"] == "deactivating"
}

// Start starts a unit, like systemctl start: it returns once the unit is up or has
// failed.
func (m *Manager) Start(ctx context.Context, unit string) error {
	done := make(chan string, 1)
	if _, err := m.conn.StartUnitContext(ctx, unit, "replace", done); err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}
	return awaitJob(ctx, done, "start "+unit)
}

// RequestStart is like Start, but does not wait.
func (m *Manager) RequestStart(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	if _, err := m.conn.StartUnitContext(ctx, unit, modeReplace, nil); err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}
	return nil
}

// Version returns the major version of systemd, or 0 if it is unknown.
func (m *Manager) Version() (major int) {
	text, _ := m.conn.GetManagerPropertyContext(context.Background(), "Version")
	_, _ = fmt.Sscanf(strings.TrimLeftFunc(text, func(r rune) bool { return !unicode.IsDigit(r) }), "%d", &major)
	return major
}

// DefaultEnvironment returns the variables that systemd gives every service, as systemctl
// show-environment prints them.
func (m *Manager) DefaultEnvironment() (map[string]string, error) {
	text, err := m.conn.GetManagerPropertyContext(context.Background(), "Environment")
	if err != nil {
		return nil, fmt.Errorf("ask systemd for its environment: %w", err)
	}

	value, err := godbus.ParseVariant(text, godbus.SignatureOf([]string{}))
	if err != nil {
		return nil, fmt.Errorf("read the environment of systemd: %w", err)
	}

	list, _ := value.Value().([]string)
	env := map[string]string{}
	for _, kv := range list {
		name, value, _ := strings.Cut(kv, "=")
		env[name] = value
	}

	return env, nil
}

// RunningEtcds returns the sorted names of the running services that start an etcd, judging by their name
// or command.
func (m *Manager) RunningEtcds(ctx context.Context) ([]string, error) {
	return m.etcdsAmong(ctx, "running", "*.service")
}

// EtcdInstances returns the sorted instances of templates that start an etcd. They have no file of their own, but
// systemd keeps one loaded if another unit wants it, or if it has failed.
func (m *Manager) EtcdInstances(ctx context.Context) ([]string, error) {
	return m.etcdsAmong(ctx, "loaded", "*@*.service")
}

func (m *Manager) etcdsAmong(ctx context.Context, state, pattern string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	services, err := m.conn.ListUnitsByPatternsContext(ctx, []string{state}, []string{pattern})
	if err != nil {
		return nil, fmt.Errorf("ask systemd for its services: %w", err)
	}

	var found []string
	for _, service := range services {
		u, err := m.Unit(ctx, service.Name)
		if err != nil {
			return nil, err
		}
		if namedLikeEtcd(u.Name) || runsEtcd(strings.Join(u.Command, " ")) {
			found = append(found, u.Name)
		}
	}

	slices.Sort(found)
	return found, nil
}

// Unmounted returns a mount point at or above dir that is configured in systemd but not mounted, or "" if
// there is none.
func (m *Manager) Unmounted(ctx context.Context, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	points := map[string]string{}
	var names []string
	for ; filepath.IsAbs(dir) && dir != "/"; dir = filepath.Dir(dir) {
		if name := unit.UnitNamePathEscape(dir) + ".mount"; len(name) < 256 {
			points[name] = dir
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return "", nil
	}

	mounts, err := m.conn.ListUnitsByNamesContext(ctx, names)
	if err != nil {
		return "", fmt.Errorf("ask systemd about mounts: %w", err)
	}

	for _, mount := range mounts {
		isUnmounted := mount.LoadState == "loaded" && mount.ActiveState != "active"
		if isUnmounted && m.isConfigured(ctx, mount.Name) {
			return points[mount.Name], nil
		}
	}

	return "", nil
}

// isConfigured reports whether a mount unit has a unit file, such as one generated from /etc/fstab.
// systemd also creates a unit for each file system that another program mounts, and may keep that unit
// after the unmount.
func (m *Manager) isConfigured(ctx context.Context, name string) bool {
	path, err := m.conn.GetUnitPropertyContext(ctx, name, "FragmentPath")
	return err != nil || path.Value.Value() != ""
}

// secretUnit is the template of the unit that changes the secret file.
const secretUnit = "elastic-etcd-secret@.service"

// EditSecret starts an instance of elastic-etcd-secret@.service, which modifies the secret file, and waits
// for it to finish. If the unit fails, the error contains the reason that it reported.
func (m *Manager) EditSecret(ctx context.Context, instance string) error {
	unit := strings.Replace(secretUnit, "@", "@"+instance, 1)
	done := make(chan string, 1)
	if _, err := m.conn.StartUnitContext(ctx, unit, "replace", done); err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}

	select {
	case result := <-done:
		if result == "done" {
			return nil
		}
	case <-ctx.Done():
		return fmt.Errorf("wait for %s: %w", unit, context.Cause(ctx))
	}

	state, _ := m.State(ctx, unit)
	_ = m.conn.ResetFailedUnitContext(ctx, unit) // the caller reports the failure, and nothing else would clear the failed state
	return errors.New(cmp.Or(state.Status, unit+" has failed, and its journal says why"))
}

// OwnUnit returns the service that this process belongs to, "" if there is none, as in
// a login session.
func OwnUnit() string {
	text, err := boundedfile.Read(sysroot.Path("/proc/self/cgroup"))
	if err != nil {
		return ""
	}
	return serviceIn(string(text))
}

// serviceIn finds a service in the text of /proc/PID/cgroup.
func serviceIn(cgroups string) string {
	for part := range strings.FieldsFuncSeq(cgroups, func(r rune) bool { return r == '/' || r == '\n' }) {
		if strings.HasSuffix(part, ".service") && !strings.HasPrefix(part, "user@") {
			return part
		}
	}
	return ""
}

// Booted reports whether systemd runs this host (sd_booted(3)).
func Booted() bool {
	_, err := os.Stat(sysroot.Path(filepath.Dir(RuntimeDir)))
	return !errors.Is(err, fs.ErrNotExist)
}
