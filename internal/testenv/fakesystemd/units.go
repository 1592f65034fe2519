package fakesystemd

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	sdbus "github.com/coreos/go-systemd/v22/dbus"
	"github.com/coreos/go-systemd/v22/unit"
	"github.com/godbus/dbus/v5"

	"github.com/sttts/elastic-etcd/generator"
)

// Systemd has the states of the units.
type Systemd struct {
	mu     sync.Mutex
	states map[string]SubState
}

// SubState is the state of a service, as systemctl shows it.
type SubState string

// The states.
const (
	Dead      SubState = "dead"
	Condition SubState = "condition"
	StartPre  SubState = "start-pre"
	Running   SubState = "running"
)

// Set changes the state of a unit.
func (s *Systemd) Set(unit string, state SubState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.states[unit] = state
}

func (s *Systemd) stateOf(unit string) SubState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.states[unit], Dead)
}

func escapedOwnUnit() string { return sdbus.PathBusEscape(cmp.Or(generator.OwnUnit(), "login.scope")) }

// pid is that of every process.
const pid = uint32(1 << 30)

// command has the signature of ExecStart= on the bus.
type command struct {
	Path                                       string
	Words                                      []string
	IgnoresFailure                             bool
	Start, StartMonotonic, Exit, ExitMonotonic uint64
	PID                                        uint32
	Code, Status                               int32
}

type environmentFile struct {
	Path       string
	IsOptional bool
}

func (s *Systemd) properties(name string) map[string]dbus.Variant {
	file := "/etc/systemd/system/" + name
	if _, err := os.Stat(file); err != nil {
		return map[string]dbus.Variant{"LoadState": dbus.MakeVariant("not-found")}
	}

	dropIns, _ := filepath.Glob("/*/systemd/*/" + name + ".d/*.conf")
	slices.SortFunc(dropIns, func(a, b string) int { return cmp.Compare(filepath.Base(a), filepath.Base(b)) })
	props := propertiesIn(directivesOf(append([]string{file}, dropIns...)))
	props["LoadState"] = dbus.MakeVariant("loaded")
	props["FragmentPath"] = dbus.MakeVariant(file)
	props["DropInPaths"] = dbus.MakeVariant(dropIns)

	state := s.stateOf(name)
	props["SubState"] = dbus.MakeVariant(string(state))
	switch state {
	case Dead:
		props["ActiveState"] = dbus.MakeVariant("inactive")
	case Running:
		props["ActiveState"], props["MainPID"] = dbus.MakeVariant("active"), dbus.MakeVariant(pid)
	default:
		props["ActiveState"], props["ControlPID"] = dbus.MakeVariant("activating"), dbus.MakeVariant(pid)
	}
	return props
}

// directivesOf returns the values of each directive. An empty one resets the list.
func directivesOf(files []string) map[string][]string {
	values := map[string][]string{}
	for _, file := range files {
		text, _ := os.ReadFile(file) // systemd ignores a file that it cannot read, too
		options, _ := unit.DeserializeOptions(bytes.NewReader(text))
		for _, o := range options {
			values[o.Name] = append(values[o.Name], o.Value)
			if o.Value == "" {
				delete(values, o.Name)
			}
		}
	}
	return values
}

func propertiesIn(directives map[string][]string) map[string]dbus.Variant {
	props := map[string]dbus.Variant{}
	for name, values := range directives {
		switch name {
		case "Type", "Restart":
			props[name] = dbus.MakeVariant(values[len(values)-1])
		case "Environment", "UnsetEnvironment", "Requires":
			props[name] = dbus.MakeVariant(generator.Split(strings.Join(values, " ")))
		case "EnvironmentFile":
			var files []environmentFile
			for _, value := range values {
				path, isOptional := strings.CutPrefix(value, "-")
				files = append(files, environmentFile{path, isOptional})
			}
			props["EnvironmentFiles"] = dbus.MakeVariant(files)
		case "ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost":
			var commands []command
			for _, value := range values {
				words := generator.Split(strings.TrimLeft(value, "+-"))
				commands = append(commands, command{Path: words[0], Words: words, PID: pid})
			}
			props[name] = dbus.MakeVariant(commands)
		}
	}
	return props
}
