package trial

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// service holds the properties of etcd's unit, as D-Bus returns them.
type service map[string]any

// These are the D-Bus types of properties: see org.freedesktop.systemd1(5).
type (
	bindMount struct {
		Source, Destination string
		MayBeMissing        bool
		Flags               uint64
	}
	temporaryMount   struct{ Path, Options string }
	loadedCredential struct{ ID, Path string }
	givenCredential  struct {
		ID    string
		Value []byte
	}
	addressFamilies struct {
		IsAllowList bool
		Names       []string
	}
)

// get returns the zero value for a property that this version of systemd lacks.
func get[T any](unit service, name string) (value T) {
	if raw, known := unit[name]; known {
		_ = godbus.Store([]any{raw}, &value) // the types of systemd's properties are stable
	}
	return value
}

// inherit returns those of the named properties that this version of systemd has.
func inherit[T any](unit service, names ...string) (properties []dbus.Property) {
	for _, name := range names {
		if _, known := unit[name]; known {
			properties = append(properties, property(name, get[T](unit, name)))
		}
	}
	return properties
}

// list returns no property for an empty list, because that would reset the setting, and related ones with it.
func list[T any](name string, items []T) []dbus.Property {
	if len(items) == 0 {
		return nil
	}
	return []dbus.Property{property(name, items)}
}

// credentials returns the properties that give another unit the same credentials.
func (unit service) credentials() []dbus.Property {
	properties := list("ImportCredential", get[[]string](unit, "ImportCredential"))
	for _, kind := range []string{"Credential", "CredentialEncrypted"} {
		properties = append(properties, list("Load"+kind, get[[]loadedCredential](unit, "Load"+kind))...)
		properties = append(properties, list("Set"+kind, get[[]givenCredential](unit, "Set"+kind))...)
	}
	return properties
}

// view is the file system as a unit sees it.
//
// It lacks StateDirectory=, RuntimeDirectory= and DynamicUser= on purpose. For a second unit with those, systemd would
// move the member's directories, change their owner, or delete them. A view has the mounts that they imply instead.
type view struct {
	protectSystem, protectHome        string
	privateTmp                        bool
	readWrite, readOnly, inaccessible []string
	binds, readOnlyBinds              []bindMount
	temporary                         []temporaryMount
}

// viewOf returns the view that etcd will have at its next start.
func viewOf(s Start, unit service) view {
	if unit.ignoresSandbox() {
		return view{}
	}

	v := view{
		protectSystem: get[string](unit, "ProtectSystem"),
		protectHome:   get[string](unit, "ProtectHome"),
		privateTmp:    get[bool](unit, "PrivateTmp"),
		readWrite:     s.optionalIfCreated(get[[]string](unit, "ReadWritePaths")),
		readOnly:      s.optionalIfCreated(get[[]string](unit, "ReadOnlyPaths")),
		inaccessible:  s.optionalIfCreated(get[[]string](unit, "InaccessiblePaths")),
		binds:         get[[]bindMount](unit, "BindPaths"),
		readOnlyBinds: get[[]bindMount](unit, "BindReadOnlyPaths"),
		temporary:     get[[]temporaryMount](unit, "TemporaryFileSystem"),
	}
	for _, mounts := range [][]bindMount{v.binds, v.readOnlyBinds} {
		for i, m := range mounts {
			mounts[i].MayBeMissing = m.MayBeMissing || s.mayCreate(m.Source)
		}
	}

	for _, dir := range s.Unit.Execution.Managed {
		v.addManaged(dir)
	}

	// An operator may run elastic-etcd from where it was downloaded, and the unit has to execute it.
	self, _ := os.Executable()
	if fspath.IsBelow(self, "/home", "/root", "/run/user") && v.hidesHome() {
		v.protectHome = "read-only"
	}

	if fspath.IsBelow(self, "/tmp", "/var/tmp") && v.privateTmp {
		v.readOnlyBinds = append(v.readOnlyBinds, bindMount{Source: self, Destination: self})
	}

	return v
}

// ignoresSandbox reports whether ExecStart= has the prefix +.
func (unit service) ignoresSandbox() bool {
	const flagsField = 2
	commands, _ := unit["ExecStartEx"].([][]any)
	if len(commands) == 0 || len(commands[0]) <= flagsField {
		return false
	}
	flags, _ := commands[0][flagsField].([]string)
	return slices.Contains(flags, "privileged")
}

func (v view) hidesHome() bool { return v.protectHome == "yes" || v.protectHome == "tmpfs" }

// addManaged adds a directory such as that of StateDirectory=. For a dynamic user, systemd keeps it below a directory
// that only root may enter, and covers that one with a tmpfs.
func (v *view) addManaged(dir string) {
	const recursive = 0x4000 // MS_REC
	target, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return
	}

	for _, private := range []string{"/var/lib/private", "/var/log/private", "/var/cache/private", "/run/private"} {
		if fspath.IsBelow(target, private) {
			v.temporary = append(v.temporary, temporaryMount{Path: private, Options: "ro"})
			dir = target
		}
	}

	isRestricted := v.protectSystem == "strict" || len(v.readOnly) > 0 || len(v.temporary) > 0
	if isRestricted {
		v.binds = append(v.binds, bindMount{Source: dir, Destination: dir, Flags: recursive})
	}
}

// withoutWrites returns a view of the same files, in which none of the host's can be changed.
func (v view) withoutWrites() view {
	v.protectSystem = "strict"
	if !v.hidesHome() {
		v.protectHome = "read-only"
	}
	v.readOnlyBinds = slices.Concat(v.readOnlyBinds, v.binds)
	v.binds = nil
	v.readWrite = nil
	return v
}

func (v view) properties() []dbus.Property {
	return slices.Concat(
		[]dbus.Property{
			property("ProtectSystem", cmp.Or(v.protectSystem, "no")),
			property("ProtectHome", cmp.Or(v.protectHome, "no")),
			property("PrivateTmp", v.privateTmp),
		},
		list("ReadWritePaths", v.readWrite),
		list("ReadOnlyPaths", v.readOnly),
		list("InaccessiblePaths", v.inaccessible),
		list("BindPaths", v.binds),
		list("BindReadOnlyPaths", v.readOnlyBinds),
		list("TemporaryFileSystem", v.temporary),
	)
}

// missingPath returns a path that does not exist, although systemd needs it to start etcd's unit, or "".
func missingPath(s Start, unit service) string {
	v := viewOf(s, unit)
	required := slices.Concat(v.readWrite, v.readOnly, v.inaccessible)
	for _, m := range slices.Concat(v.binds, v.readOnlyBinds) {
		if !m.MayBeMissing {
			required = append(required, m.Source)
		}
	}

	required = append(required, s.optionalIfCreated(s.Unit.Execution.Credentials)...)

	for _, path := range required {
		path = strings.TrimPrefix(path, "+")
		if _, err := os.Stat(path); filepath.IsAbs(path) && errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}

	return ""
}

// optionalIfCreated adds the prefix - to the paths that may come to exist only at the real start.
func (s Start) optionalIfCreated(paths []string) (marked []string) {
	for _, path := range paths {
		if !strings.HasPrefix(path, "-") && s.mayCreate(strings.TrimPrefix(path, "+")) {
			path = "-" + path
		}
		marked = append(marked, path)
	}
	return marked
}

func (s Start) mayCreate(path string) bool {
	return s.Settings.Next.WillCreate(filepath.Clean(path)) || s.Settings.Next.MayPrepare(path)
}
