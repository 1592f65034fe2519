// Package dependents warns about systemd units that are stopped together with etcd, such as a Patroni with
// Requires=etcd.service, and prints a command that removes the dependency. Package generator finds these units, and
// keeps them running when it stops or restarts etcd.
package dependents

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Warning says which units systemd stops together with etcd, when it does so, and how to remove the dependency. It is
// empty without dependents. The parameter root is the file system of the host.
func Warning(root fs.FS, d generator.Dependents) advice.Advice {
	if len(d.Running) == 0 {
		return nil
	}
	when := "whenever etcd crashes or fails to start, and at systemctl stop or restart"
	if !d.SurviveRestart() {
		when = "whenever etcd stops, so elastic-etcd refuses to restart etcd"
	}
	return advice.Of("systemd stops %s %s (%s). %s", strings.Join(d.Running, ", "), when, causes(d), remedy(root, d))
}

// Refusal returns an error if a restart of the running etcd would stop its dependents.
func Refusal(root fs.FS, d generator.Dependents) error {
	if d.SurviveRestart() {
		return nil
	}
	return exit.Refused(advice.Errorf("etcd was not restarted, because systemd would stop %s with it (%s). "+
		"That cannot be avoided, because starting etcd requires %s. %s",
		strings.Join(d.Running, ", "), causes(d), strings.Join(d.Prerequisites, ", "), remedy(root, d)))
}

// RestartedByRetries reports whether a dependent still runs after a failed start of etcd, and would be stopped when
// systemd retries the start. A unit with BindsTo= or StopPropagatedFrom= is already stopped by the failure itself.
func RestartedByRetries(d generator.Dependents) bool {
	return slices.ContainsFunc(d.Causes, func(c generator.Dependency) bool { return c.Setting != "BindsTo" && c.Setting != "StopPropagatedFrom" })
}

func causes(d generator.Dependents) string {
	var all []string
	for _, c := range d.Causes {
		all = append(all, fmt.Sprintf("%s has %s=%s", c.Unit, c.Setting, d.Unit))
	}
	return strings.Join(all, ", ")
}

// adminDir has the administrator's units, which take precedence over those of packages.
const adminDir = "/etc/systemd/system"

var (
	// editableFile matches the files that no package update and no reload overwrites.
	editableFile = regexp.MustCompile(`^/(etc/systemd/system[/.]|run/systemd/system/)`)
	// packagedFile matches the directories of packages' units.
	packagedFile = regexp.MustCompile(`^(/usr|/usr/local)?/lib/systemd/system/`)
	// specialInSed matches the characters that have a meaning in a basic regular expression, and its delimiter.
	specialInSed = regexp.MustCompile(`[][\\.*^$/]`)
)

// remedy returns a command that changes the dependencies to Wants=. A drop-in cannot remove a dependency, so the command
// edits the file that declares it. For a dependency from a generator or a transient unit, remedy returns a description
// instead.
func remedy(root fs.FS, d generator.Dependents) advice.Advice {
	var files, commands []string
	for _, c := range d.Causes {
		links := linkCommands(root, c, d.Names)
		found := filter.Keep(c.Files, func(file string) bool { return editCommand(root, file, d) != "" })
		if len(links)+len(found) == 0 {
			return advice.Of("Change %s=%s to Wants=%s where %s is defined, and run: `systemctl daemon-reload`",
				c.Setting, d.Unit, d.Unit, c.Unit)
		}
		files = append(files, found...)
		commands = append(commands, links...)
	}

	for _, file := range files {
		commands = append(commands, editCommand(root, file, d))
	}

	commands = slices.Compact(slices.Sorted(slices.Values(commands))) // instances share the files of their template
	return advice.Of("To remove the dependency, which restarts nothing, run: `%s`",
		advice.Shell(strings.Join(append(commands, "systemctl daemon-reload"), " && ")))
}

// linkCommands returns the commands that remove etcd from the UNIT.requires directories.
func linkCommands(root fs.FS, c generator.Dependency, etcdNames []string) (commands []string) {
	units := []string{c.Unit}
	if prefix, _, isInstance := strings.Cut(c.Unit, "@"); isInstance {
		units = append(units, prefix+"@"+path.Ext(c.Unit))
	}

	for _, dir := range []string{adminDir, "/run/systemd/system"} {
		for _, unit := range units {
			for _, name := range etcdNames {
				link := path.Join(dir, unit+".requires", name)
				if _, err := fs.Lstat(root, link[1:]); err == nil && c.Setting == "Requires" {
					commands = append(commands, "rm "+format.ShellWord(link))
				}
			}
		}
	}

	return commands
}

// editCommand returns the command for one file, or "" if it has no such dependency or cannot be edited.
// The file of a package is overridden by a copy.
func editCommand(root fs.FS, file string, d generator.Dependents) string {
	content, _ := fs.ReadFile(root, strings.TrimPrefix(file, "/")) // remedy copes with a dependency that is not found
	script := sedScript(string(content), d)
	if script == "" {
		return ""
	}

	edit := "sed -i " + format.ShellWord(script) + " "
	switch {
	case editableFile.MatchString(file):
		return edit + format.ShellWord(file)
	case packagedFile.MatchString(file):
		override := format.ShellWord(packagedFile.ReplaceAllLiteralString(file, adminDir+"/"))
		return fmt.Sprintf("install -D -m 644 %s %s && %s%[2]s", format.ShellWord(file), override, edit)
	}

	return ""
}

// sedScript returns a substitution for each line of a unit file that has one of the dependencies.
func sedScript(content string, d generator.Dependents) string {
	var script []string
	setting := ""
	continued := false
	for line := range strings.SplitSeq(content, "\n") {
		value := strings.TrimSpace(line)
		if strings.HasPrefix(value, "#") || strings.HasPrefix(value, ";") {
			continue
		}
		head := ""
		if !continued {
			setting, value, _ = strings.Cut(value, "=")
			setting = strings.TrimSpace(setting)
			head = setting + "="
		}
		value, continued = strings.CutSuffix(value, `\`)
		if changed, differs := rewrite(head, setting, strings.Fields(value), continued, d); differs {
			literal := specialInSed.ReplaceAllString(strings.TrimSpace(line), `\$0`)
			script = append(script, fmt.Sprintf("s/^%s$/%s/", padded(literal, line), changed))
		}
	}

	return strings.Join(script, ";")
}

// padded lets a pattern match the white space around a line, if it has any.
func padded(pattern, line string) string {
	if line == strings.TrimSpace(line) {
		return pattern
	}
	return `\s*` + pattern + `\s*`
}

// rewrite returns sed's replacement for a line with these units, and whether one is needed. The parameter head is the
// start of the line, such as "Requires=", and is empty if the line continues the previous one.
func rewrite(head, setting string, units []string, continued bool, d generator.Dependents) (replacement string, needed bool) {
	kept := filter.Drop(units, func(unit string) bool { return isCause(setting, unit, d) })
	if len(kept) == len(units) {
		return "", false
	}

	rest := strings.NewReplacer(`\`, `\\`, `/`, `\/`, `&`, `\&`).Replace(head + strings.Join(kept, " "))
	switch wants := "Wants=" + d.Unit; {
	case continued:
		return rest + ` \\`, true
	case setting == "PropagatesStopTo":
		return rest, true
	case len(kept) == 0 && head != "":
		return wants, true
	default:
		return rest + `\n` + wants, true
	}
}

func isCause(setting, unit string, d generator.Dependents) bool {
	switch setting {
	case "Requires", "Requisite", "BindsTo", "BindTo", "PartOf", "StopPropagatedFrom":
		return slices.Contains(d.Names, unit)
	case "PropagatesStopTo": // in etcd's own unit
		return slices.ContainsFunc(d.Causes, func(c generator.Dependency) bool { return c.Unit == unit })
	}
	return false
}
