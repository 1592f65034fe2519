package generator

import (
	"path/filepath"
	"slices"
	"strings"
)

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

	Managed  []string // StateDirectory= and similar directories, which systemd creates for the unit's user
	Mounted  []string // paths at which the process sees other files than the host does
	Hidden   []string // paths that ProtectHome= or InaccessiblePaths= hides from the process
	ReadOnly bool     // the file system is read-only for the process (ProtectSystem=strict)
	Writable []string // ReadWritePaths= and other exceptions to ReadOnly
}

var managedDirRoots = [][2]string{{"StateDirectory", "/var/lib"}, {"RuntimeDirectory", "/run"}, {"LogsDirectory", "/var/log"}, {"CacheDirectory", "/var/cache"}}

var homeDirs = []string{"/home", "/root", "/run/user"}

func readExecution(props map[string]any) (e Execution) {
	for _, c := range rows(props["ExecStartPre"]) {
		if len(c) > 1 && len(command(c)) > 0 && !runsElasticEtcd([][]any{c}) {
			e.Before = append(e.Before, command(c))
		}
	}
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
	e.Mounted = slices.Concat(column(props["BindPaths"], 1), column(props["BindReadOnlyPaths"], 1), column(props["MountImages"], 1), column(props["TemporaryFileSystem"], 0))
	if props["PrivateTmp"] == true {
		e.Mounted = append(e.Mounted, "/tmp", "/var/tmp")
	}
	e.Hidden, e.Writable = paths(props["InaccessiblePaths"]), paths(props["ReadWritePaths"])
	if props["ProtectHome"] == "yes" || props["ProtectHome"] == "tmpfs" {
		e.Hidden = append(e.Hidden, homeDirs...)
	}
	e.ReadOnly = props["ProtectSystem"] == "strict"
	if e.ReadOnly && props["ProtectHome"] == "no" {
		e.Writable = append(e.Writable, homeDirs...)
	}
	return e
}

// isPrivileged reports whether ExecStart= has the prefix + or !, or a capability that overrides
// permissions.
func isPrivileged(props map[string]any) bool {
	const dacOverride, dacReadSearch = 1 << 1, 1 << 2
	if caps, _ := props["AmbientCapabilities"].(uint64); caps&(dacOverride|dacReadSearch) != 0 {
		return true
	}
	return slices.ContainsFunc(rows(props["ExecStartEx"]), func(c []any) bool {
		if len(c) < 3 {
			return false
		}
		flags, _ := c[2].([]string)
		return slices.Contains(flags, "privileged") || slices.Contains(flags, "no-setuid")
	})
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
