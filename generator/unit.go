package generator

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Unit is a service as systemd reports it. That is usually the one that starts etcd.
type Unit struct {
	Name             string
	Loaded           bool // the unit file exists
	Masked           bool
	Up               bool              // running or starting
	Enabled          bool              // it starts at boot
	Environment      map[string]string // from the Environment= lines
	EnvironmentFiles []string          // in the order in which systemd reads them
	Unset            []string          // the variables in UnsetEnvironment=
	Decision         []string          // the command of elastic-etcd that runs before etcd, if the unit has one
	Command          []string          // of the first ExecStart=, unexpanded; starts with the path of the program
	Before           [][]string        // the commands of ExecStartPre=, in the same form
	Prelude          [][]string        // the commands of ExecCondition=, ExecStartPre= and a oneshot's ExecStart=
	Current          []string          // the command of Prelude that is running now, if systemd knows it
	IgnoresRefusal   bool              // Decision has the prefix -
	DecidesAsUser    bool              // Decision lacks the prefix +, and so runs as User
	OtherCommands    bool              // it runs programs other than ExecStart= and elastic-etcd
	WorkingDirectory string
	File             string // the unit file
	DropIns          []string
	User, Group      string   // "" for root, and for the user's own group
	Groups           []string // SupplementaryGroups=
	DynamicUser      bool
	Execution        Execution
	Stale            bool     // a file of the unit has changed since systemd read it
	Wired            bool     // the unit runs elastic-etcd before each start
	WiredThrough     *Unit    // elastic-etcd.service, if the unit requires it
	Deciding         bool     // systemd is running the unit's ExecCondition= now
	Preparing        bool     // systemd is running the unit's ExecStartPre= now
	Oneshot          bool     // Type=oneshot
	RemainsAfterExit bool     // RemainAfterExit=yes
	AutoRestart      bool     // the last start was caused by Restart=
	MainPID          uint32   // 0 if it does not run
	Invocation       string   // systemd's ID of its last start
	Needs            []string // the units of Requires=, BindsTo= and Wants=
	Requires         []string // the units of Requires= and BindsTo=, whose failure keeps it down
	After            []string
	Parts            []string // the units that have it in PartOf=, and so restart with it

	reportedDir      string // WorkingDirectory, as systemd has reported it
	controlPID       int    // of the command that precedes the start, or 0
	mayIgnoreCurrent bool   // that command has the prefix -, or it is unknown and another one has
	startTimeoutUSec uint64
	stateChange      time.Duration     // since the boot
	joinsComments    bool              // read files as systemd before 254 does, see envParser
	directories      map[string]string // see directoryVariables
}

// Generated reports whether the unit has the generator's drop-in.
func (u Unit) Generated() bool {
	return slices.Contains(u.DropIns, DropInPath("/run/systemd/generator", u.Name, WiringName))
}

// KeptDown reports whether the last start was refused, and systemd was told not to retry it. See KeepDown.
func (u Unit) KeptDown() bool {
	return slices.Contains(u.DropIns, DropInPath(RuntimeDir, u.Name, RefusedName))
}

// Refusal returns the reason why the generator prevents the unit from starting, or "" if it does not.
func (u Unit) Refusal() string {
	if len(u.Decision) == 3 && u.Decision[1] == "refuse" {
		return u.Decision[2]
	}
	return ""
}

// readUnit builds a Unit from D-Bus properties. A field stays empty if its property is missing or does not
// have the documented type.
func readUnit(name string, props map[string]any) Unit {
	props = withShellPrefixResolved(withoutBackstop(props))
	u := Unit{Name: name, Environment: map[string]string{}}
	u.Loaded = props["LoadState"] == "loaded"
	u.Masked = props["LoadState"] == "masked"
	u.Enabled = props["UnitFileState"] == "enabled"
	switch props["ActiveState"] {
	case "active", "activating", "reloading", "refreshing":
		u.Up = true
	}

	u.readStart(props)

	u.User, _ = props["User"].(string)
	u.Group, _ = props["Group"].(string)
	u.Groups, _ = props["SupplementaryGroups"].([]string)
	u.DynamicUser, _ = props["DynamicUser"].(bool)
	u.Execution = readExecution(props)
	u.reportedDir, _ = props["WorkingDirectory"].(string)
	u.WorkingDirectory = workingDirectory(u.reportedDir, u.User, u.Execution.Managed)
	u.directories = directoryVariables(name, props)

	u.Stale, _ = props["NeedDaemonReload"].(bool)
	u.File, _ = props["FragmentPath"].(string)
	u.DropIns, _ = props["DropInPaths"].([]string)

	hasCommand := runsElasticEtcd(props["ExecCondition"]) || runsElasticEtcd(props["ExecStartPre"])
	u.Wired = requiresOneshot(props) || hasCommand || u.HasWiring()

	u.Unset, _ = props["UnsetEnvironment"].([]string)
	u.readPrelude(props)

	for _, directive := range []string{"ExecCondition", "ExecStartPre", "ExecStartPost", "ExecStop", "ExecStopPost"} {
		u.OtherCommands = u.OtherCommands || slices.ContainsFunc(rows(props[directive]), func(c []any) bool { return !runsElasticEtcd([][]any{c}) })
	}

	env, _ := props["Environment"].([]string)
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		u.Environment[name] = value
	}

	files, _ := props["EnvironmentFiles"].([][]any)
	for _, f := range files {
		if path, ok := first(f).(string); ok {
			u.EnvironmentFiles = append(u.EnvironmentFiles, path)
		}
	}

	commands, _ := props["ExecStart"].([][]any)
	if len(commands) > 0 && len(commands[0]) > 1 {
		u.Command = command(commands[0])
	}

	before, _ := props["ExecStartPre"].([][]any)
	for _, c := range before {
		if len(c) > 1 {
			u.Before = append(u.Before, command(c))
		}
	}

	return u
}

// readStart reads how the unit starts, and how far it has come.
func (u *Unit) readStart(props map[string]any) {
	u.Oneshot = props["Type"] == "oneshot"
	u.RemainsAfterExit = props["RemainAfterExit"] == true
	u.startTimeoutUSec, _ = props["TimeoutStartUSec"].(uint64)
	u.Requires = slices.Concat(unitsIn(props["Requires"]), unitsIn(props["BindsTo"]))
	u.Needs = slices.Concat(u.Requires, unitsIn(props["Wants"]))
	u.Parts = unitsIn(props["ConsistsOf"])
	u.After = unitsIn(props["After"])

	u.Deciding = props["SubState"] == "condition"
	u.Preparing = props["SubState"] == "start-pre"
	u.stateChange = sinceBoot(props, "StateChange")
	u.AutoRestart = isAutoRestart(props)
	u.MainPID, _ = props["MainPID"].(uint32)
	u.Invocation = invocationIn(props)
}

// oneshotUnit is the unit that runs elastic-etcd before a unit that does not run it itself.
const oneshotUnit = "elastic-etcd.service"

func requiresOneshot(props map[string]any) bool {
	requires, _ := props["Requires"].([]string)
	return slices.Contains(requires, oneshotUnit)
}

// readPrelude reads the commands that precede the start.
func (u *Unit) readPrelude(props map[string]any) {
	const pidColumn = 7
	controlPID, _ := props["ControlPID"].(uint32)
	commands := slices.Concat(rows(props["ExecCondition"]), rows(props["ExecStartPre"]))
	if u.Oneshot {
		commands = append(commands, rows(props["ExecStart"])...)
		controlPID = cmp.Or(controlPID, u.MainPID)
	}

	isIgnored := func(c []any) bool { return len(c) > 2 && c[2] == true }
	u.controlPID, u.mayIgnoreCurrent = int(controlPID), slices.ContainsFunc(commands, isIgnored)
	for _, c := range commands {
		if len(c) < 2 {
			continue
		}

		u.Prelude = append(u.Prelude, command(c))
		if runsElasticEtcd([][]any{c}) {
			u.Decision, u.IgnoresRefusal = command(c), isIgnored(c)
		}

		isRunning := controlPID != 0 && len(c) > pidColumn && c[pidColumn] == controlPID
		if isRunning {
			u.Current, u.mayIgnoreCurrent = command(c), isIgnored(c)
		}
	}

	asRoot := (u.User == "" && !u.DynamicUser) || u.User == "root" || u.User == "0" || props["PermissionsStartOnly"] == true
	for _, c := range slices.Concat(rows(props["ExecConditionEx"]), rows(props["ExecStartPreEx"])) {
		if runsElasticEtcd([][]any{c}) {
			u.DecidesAsUser = !asRoot && !hasRootPrefix(c)
		}
	}
}

// runsElasticEtcd reports whether one of these commands is elastic-etcd.
func runsElasticEtcd(commands any) bool {
	list, _ := commands.([][]any)
	return slices.ContainsFunc(list, func(c []any) bool {
		path, _ := first(c).(string)
		return filepath.Base(path) == "elastic-etcd"
	})
}

// command returns the words of a command. With the prefix @, the first word can be any name, so it is
// replaced by the path of the program.
func command(list []any) []string {
	path, _ := list[0].(string)
	words, _ := list[1].([]string)
	if path == "" || len(words) == 0 {
		return words
	}
	return append([]string{path}, words[1:]...)
}

func first(list []any) any {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// Execution describes the execution environment of a unit's ExecStart=: see systemd.exec(5).
type Execution struct {
	Before     [][]string // the ExecStartPre= commands, without those of elastic-etcd
	Privileged bool       // file permissions do not restrict the process
	OwnRoot    bool       // it has a root directory of its own (RootDirectory= or RootImage=)
	OwnNetwork bool       // it has a network namespace of its own
	OwnDomain  bool       // it has an SELinux domain of its own (SELinuxContext=)

	Decider     string   // the path of the elastic-etcd binary that systemd runs before each start, or ""
	Credentials []string // the files of LoadCredential=, which systemd reads

	EnvironmentFiles []string // the environment files without the prefix -, which must exist

	JournalStreams []string // those of "stdout" and "stderr" that are sockets of the journal

	Managed  []string // StateDirectory= and similar directories, which systemd creates for the unit's user
	Mounted  []string // paths at which the process sees other files than the host does
	Bound    []string // those of them at which BindPaths= mounts the same path of the host
	Emptied  []string // those of them with TemporaryFileSystem=
	Hidden   []string // paths that ProtectHome= or InaccessiblePaths= hides from the process
	ReadOnly bool     // the file system is read-only for the process (ProtectSystem=strict)
	Writable []string // ReadWritePaths= and other exceptions to ReadOnly
}

var managedDirRoots = [][2]string{{"StateDirectory", "/var/lib"}, {"RuntimeDirectory", "/run"}, {"LogsDirectory", "/var/log"}, {"CacheDirectory", "/var/cache"}}

var credentialProperties = []string{"LoadCredential", "LoadCredentialEncrypted", "SetCredential", "SetCredentialEncrypted", "ImportCredential"}

// directoryVariables returns the variables in which systemd passes the unit's directories, such as STATE_DIRECTORY.
func directoryVariables(unit string, props map[string]any) map[string]string {
	variables := map[string]string{}
	for _, kind := range append([][2]string{{"ConfigurationDirectory", "/etc"}}, managedDirRoots...) {
		property, root := kind[0], kind[1]
		var dirs []string
		for _, name := range paths(props[property]) {
			dirs = append(dirs, filepath.Join(root, name))
		}
		if len(dirs) > 0 {
			variables[strings.ToUpper(strings.TrimSuffix(property, "Directory"))+"_DIRECTORY"] = strings.Join(dirs, ":")
		}
	}

	hasEntries := func(property string) bool { return len(rows(props[property]))+len(paths(props[property])) > 0 }
	if slices.ContainsFunc(credentialProperties, hasEntries) {
		variables["CREDENTIALS_DIRECTORY"] = "/run/credentials/" + unit
	}

	return variables
}

var homeDirs = []string{"/home", "/root", "/run/user"}

func readExecution(props map[string]any) (e Execution) {
	for _, c := range rows(props["ExecStartPre"]) {
		if len(c) > 1 && len(command(c)) > 0 && !runsElasticEtcd([][]any{c}) {
			e.Before = append(e.Before, command(c))
		}
	}

	e.JournalStreams = journalStreams(props)
	e.Privileged = isPrivileged(props)
	e.OwnRoot = isSet(props["RootDirectory"]) || isSet(props["RootImage"])
	e.OwnNetwork = props["PrivateNetwork"] == true || isSet(props["NetworkNamespacePath"])
	context, _ := props["SELinuxContext"].([]any) // whether errors are ignored, and the label
	e.OwnDomain = slices.ContainsFunc(context, isSet)

	for _, c := range slices.Concat(rows(props["ExecStartPre"]), rows(props["ExecCondition"])) {
		if runsElasticEtcd([][]any{c}) {
			e.Decider, _ = first(c).(string)
		}
	}

	e.Credentials = column(props["LoadCredential"], 1)
	for _, file := range rows(props["EnvironmentFiles"]) { // the path, and whether it may be missing
		if path, _ := first(file).(string); len(file) > 1 && file[1] == false {
			e.EnvironmentFiles = append(e.EnvironmentFiles, path)
		}
	}

	for _, kind := range managedDirRoots {
		for _, name := range paths(props[kind[0]]) {
			e.Managed = append(e.Managed, filepath.Join(kind[1], name))
		}
	}

	e.Emptied = column(props["TemporaryFileSystem"], 0)
	e.Mounted = slices.Concat(column(props["BindPaths"], 1), column(props["BindReadOnlyPaths"], 1),
		column(props["MountImages"], 1), e.Emptied)
	for _, bind := range rows(props["BindPaths"]) {
		if source, _ := first(bind).(string); len(bind) > 1 && bind[1] == source {
			e.Bound = append(e.Bound, source)
		}
	}
	if props["PrivateTmp"] == true {
		e.Mounted = append(e.Mounted, "/tmp", "/var/tmp")
	}

	e.Hidden = paths(props["InaccessiblePaths"])
	e.Writable = paths(props["ReadWritePaths"])
	if props["ProtectHome"] == "yes" || props["ProtectHome"] == "tmpfs" {
		e.Hidden = append(e.Hidden, homeDirs...)
	}

	e.ReadOnly = props["ProtectSystem"] == "strict"
	if e.ReadOnly && props["ProtectHome"] == "no" {
		e.Writable = append(e.Writable, homeDirs...)
	}

	return e
}

func journalStreams(props map[string]any) (streams []string) {
	isJournal := func(name string) bool {
		target, _ := props[name].(string)
		return slices.Contains([]string{"journal", "kmsg", "syslog"}, strings.TrimSuffix(target, "+console"))
	}

	if isJournal("StandardOutput") {
		streams = append(streams, "stdout")
	}

	inheritsJournal := props["StandardError"] == "inherit" && isJournal("StandardOutput")
	if inheritsJournal || isJournal("StandardError") {
		streams = append(streams, "stderr")
	}

	return streams
}

// isPrivileged reports whether ExecStart= has the prefix + or !, or a capability that overrides
// permissions.
func isPrivileged(props map[string]any) bool {
	const dacOverride, dacReadSearch = 1 << 1, 1 << 2
	if caps, _ := props["AmbientCapabilities"].(uint64); caps&(dacOverride|dacReadSearch) != 0 {
		return true
	}

	return slices.ContainsFunc(rows(props["ExecStartEx"]), hasRootPrefix)
}

// hasRootPrefix reports whether a command has the prefix + or !.
func hasRootPrefix(c []any) bool {
	if len(c) < 3 {
		return false
	}
	flags, _ := c[2].([]string)
	return slices.Contains(flags, "privileged") || slices.Contains(flags, "no-setuid")
}

func isSet(prop any) bool {
	text, _ := prop.(string)
	return text != ""
}

func rows(prop any) [][]any {
	list, _ := prop.([][]any)
	return list
}

// column returns one field of each row.
func column(prop any, i int) (fields []string) {
	for _, row := range rows(prop) {
		if i < len(row) && isSet(row[i]) {
			fields = append(fields, row[i].(string))
		}
	}
	return fields
}

// paths returns a list of paths without the prefixes - and +.
func paths(prop any) (list []string) {
	words, _ := prop.([]string)
	for _, word := range words {
		list = append(list, strings.TrimLeft(word, "-+"))
	}
	return list
}

// Process is what systemd would start for a unit.
type Process struct {
	Words   []string          // the command, with its variables expanded
	Environ map[string]string // its variables
	Files   map[string]string // maps each variable that an EnvironmentFile= sets to that file
}

// Process returns what systemd would start if the unit did not have the environment files in ownFiles, which are those
// that elastic-etcd writes.
func (u Unit) Process(ownFiles ...string) Process {
	u.EnvironmentFiles = filter.Drop(u.EnvironmentFiles, func(file string) bool { return slices.Contains(ownFiles, file) })
	p := Process{Environ: u.environment(""), Files: map[string]string{}}
	for _, file := range u.files("") {
		for name := range readEnvFile(file, u.joinsComments) {
			p.Files[name] = file
		}
	}
	p.Words = u.words(p.Environ)
	return p
}

// Expand returns the words to which systemd expands one word of a command.
func (p Process) Expand(word string) []string { return Unit{Command: []string{word}}.words(p.Environ) }

// Program returns the path of the etcd that the unit starts, or "" if the path is unknown or is a bare
// name to be looked up in PATH. It recognizes a start through env, and through a shell that runs a single
// command, such as bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd" in Fedora's unit.
func (u Unit) Program() string {
	if len(u.Command) == 0 {
		return ""
	}

	program := u.Command[0]
	if etcd, found := firstEtcd(u.wrappedCommand()); found {
		program = etcd
	}

	if !filepath.IsAbs(program) {
		return ""
	}

	return program
}

// wrappedCommand returns the words of the command that ExecStart= runs through a shell or env. It returns
// nil if there is no such wrapper, or if the shell may run several commands.
func (u Unit) wrappedCommand() []string {
	if len(u.Command) == 0 {
		return nil
	}

	name := filepath.Base(u.Command[0])
	isShellCommand := slices.Contains([]string{"sh", "bash", "dash"}, name) && len(u.Command) == 3 && u.Command[1] == "-c"
	switch {
	case name == "env":
		return u.Command[1:]
	case isShellCommand && !strings.ContainsAny(u.Command[2], ";|&\n`"):
		return strings.Fields(u.Command[2])
	}

	return nil
}

// assignment matches a word of the form NAME=value. Commands are split at white space, so the value cannot contain any.
var assignment = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*=([^()"']*|\$\([^()"']*\))$`)

func firstEtcd(words []string) (etcd string, found bool) {
	for _, word := range words {
		if word == "exec" || assignment().MatchString(word) {
			continue
		}
		return word, slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(word))
	}
	return "", false
}
