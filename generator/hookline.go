package generator

// This file finds a hook in the files of a unit. The generator has nothing else to go by, because it cannot ask systemd,
// and runs before /var is mounted.

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/specifier"
	"github.com/sttts/elastic-etcd/unitfile"
)

// programCall matches the name of elastic-etcd where a command can stand.
const programCall = `(^["']?[-+!:@|]*|[;&|({!]|\s-\w*c\s|\b(if|then|else|do|while|until|exec|env|sudo|timeout \S+)\s)` +
	`\s*(\w+=\S*\s+)*["']?(/\S*/)?elastic-etcd(-v?\d[\w.-]*)?["']?`

var (
	// applyLine matches a command that runs apply, and whose failure systemd does not ignore.
	applyLine = lazyregexp.New(`^["']?[+!:@]*["']?(/\S*/)?elastic-etcd["']?\s+(\S+\s+)*["']?apply["']?(\s|$)`)
	// A script may keep the program in a variable, so these two match apart.
	ownProgram = lazyregexp.New(`(^|[\s/='"(+!:@|-])elastic-etcd(-v?\d[\w.-]*)?([\s'");}]|$)`)
	applyWord  = lazyregexp.New(`[\s'"(]apply([\s'");]|$)`)

	// applyCall matches a line of a script, or a command, in which elastic-etcd apply stands where a command can.
	applyCall = lazyregexp.New(programCall + `\s+([^\s;&|#][^\s;&|]*\s+)*["']?apply([\s'");]|$)`)
	// printCall is the same for elastic-etcd with flags, and without a command.
	printCall = lazyregexp.New(programCall + `\s+["']?-`)
	// proxyCall matches a start of etcd as a gateway or a proxy.
	proxyCall = lazyregexp.New(`\s["']?(gateway|grpc-proxy)["']?\s+["']?start\b`)

	unitFlag = lazyregexp.New(`\s["']?--?unit(?:=["']?|["']?\s+["']?)([^\s"';]+)`)
	comment  = lazyregexp.New(`(?m)^\s*[#;].*\n?`)
)

// HasHook reports whether a line in the unit's own files runs apply directly.
func (u Unit) HasHook() bool { return hasHook(u.Name, u.ownTexts()) }

// ShowsApply reports whether the generator can tell from the files that the unit has a hook, in whatever form.
func (u Unit) ShowsApply() bool { return Host{}.showsApply(u.Name, u.ownTexts()) }

// RunsElasticEtcd reports whether a start of the unit seems to run elastic-etcd in any way, such as with -o flags.
func (u Unit) RunsElasticEtcd() bool { return Host{}.runsElasticEtcd(u.Name, u.ownTexts()) }

func (h Host) runsElasticEtcd(name string, texts [][]byte) bool {
	commands := append(h.commandsBefore(name, texts), expandAll(valuesOf("ExecStart", texts), name)...)
	return slices.ContainsFunc(commands, func(command string) bool {
		return ownProgram().MatchString(h.withScripts(command, maxScriptDepth))
	})
}

// ownTexts returns the content of the unit's file and drop-ins, without those that elastic-etcd has written to override it.
func (u Unit) ownTexts() [][]byte {
	return readFiles(append([]string{u.File}, slices.DeleteFunc(slices.Clone(u.DropIns), overridesUnit)...))
}

// hasHook reports whether a unit with these files runs apply for itself before each start.
func hasHook(name string, texts [][]byte) bool {
	return slices.ContainsFunc(preludeIn(texts), func(command string) bool {
		return applyLine().MatchString(command) && isForUnit(command, name)
	})
}

// preludeIn returns the commands that a unit with these files runs before its main process. A oneshot unit has none.
func preludeIn(texts [][]byte) []string {
	if slices.Contains(valuesOf("Type", texts), "oneshot") {
		return nil
	}
	return slices.Concat(valuesOf("ExecCondition", texts), valuesOf("ExecStartPre", texts))
}

// showsApply is like hasHook, but also looks into shells, scripts, and the oneshot units that the unit pulls in. That
// is a guess, because a script may never reach the line.
func (h Host) showsApply(name string, texts [][]byte) bool {
	return slices.ContainsFunc(h.commandsBefore(name, texts), func(command string) bool {
		text := h.withScripts(command, maxScriptDepth)
		if ignoresFailure(command) { // most such commands have nothing to do with etcd
			return callsApplyIn(text, name) && isForUnit(command, name)
		}
		return ownProgram().MatchString(text) && applyWord().MatchString(text) && isForUnit(command, name)
	})
}

// callsApply is a stricter showsApply. It is not enough that the words elastic-etcd and apply occur somewhere: they
// must form a command. It also looks into the services that the unit pulls in and that lack Type=oneshot, which etcd
// does not wait for.
func (h Host) callsApply(name string, texts [][]byte) bool {
	commands := h.commandsBefore(name, texts)
	for _, needed := range h.neededServices(name, texts) {
		file, _ := h.findUnitFile(needed, nil) // systemd could not read it either
		helper := h.unitTexts(needed, file)
		if !slices.Contains(valuesOf("Type", helper), "oneshot") && !isEtcdUnit(needed, file) {
			commands = append(commands, expandAll(append(preludeIn(helper), valuesOf("ExecStart", helper)...), needed)...)
		}
	}

	return slices.ContainsFunc(commands, func(command string) bool {
		return callsApplyIn(h.withScripts(command, maxScriptDepth), name) && isForUnit(command, name)
	})
}

func callsApplyIn(text, name string) bool {
	return slices.ContainsFunc(linesOf(text), func(line string) bool {
		return applyCall().MatchString(line) && isForUnit(line, name)
	})
}

func linesOf(script string) []string {
	return strings.Split(strings.ReplaceAll(script, "\\\n", " "), "\n")
}

// onlyPrintsDecision reports whether a start of the unit runs elastic-etcd for its output, as with -o env, and does not
// call apply. That leaves no permit, so a backstop would stop a start that has been decided.
func (h Host) onlyPrintsDecision(name string, texts [][]byte) bool {
	commands := append(h.commandsBefore(name, texts), expandAll(valuesOf("ExecStart", texts), name)...)
	prints := func(command string) bool {
		return slices.ContainsFunc(linesOf(h.withScripts(command, maxScriptDepth)), printCall().MatchString)
	}
	return slices.ContainsFunc(commands, prints) && !h.callsApply(name, texts)
}

// runsProxy reports whether a unit with these files starts etcd gateway or etcd grpc-proxy, which have no data.
func (h Host) runsProxy(texts [][]byte) bool {
	return slices.ContainsFunc(valuesOf("ExecStart", texts), func(command string) bool {
		return slices.ContainsFunc(linesOf(h.withScripts(command, maxScriptDepth)), proxyCall().MatchString)
	})
}

// commandsBefore returns the commands that precede the start of a unit with these files, in it and in its oneshots.
func (h Host) commandsBefore(name string, texts [][]byte) []string {
	commands := expandAll(preludeIn(texts), name)
	for _, needed := range h.neededServices(name, texts) {
		commands = append(commands, expandAll(h.oneshotCommands(needed), needed)...)
	}
	return commands
}

// expandAll expands the specifiers in the values of a unit. It drops an unusual one, which is rarely part of a path.
func expandAll(values []string, name string) (expanded []string) {
	for _, value := range values {
		text, _ := specifier.Expand(value, name)
		expanded = append(expanded, text)
	}
	return expanded
}

func ignoresFailure(command string) bool {
	return strings.HasPrefix(strings.TrimLeft(command, `"'+!:@|`), "-")
}

// stillRuns reports whether a unit with these files still uses wrapper, which is the program or the oneshot unit that
// ran apply at an earlier start.
func (h Host) stillRuns(wrapper, name string, texts [][]byte) bool {
	isProgram := func(command string) bool { return slices.Contains(wordsOf(command), wrapper) }
	commands := expandAll(preludeIn(texts), name)
	return slices.ContainsFunc(commands, isProgram) || slices.Contains(h.neededServices(name, texts), wrapper)
}

// neededServices returns the services that a start of the unit pulls in.
func (h Host) neededServices(name string, texts [][]byte) (services []string) {
	for _, setting := range []string{"Requires", "BindsTo", "Wants"} {
		services = append(services, strings.Fields(strings.Join(expandAll(unitfile.Values(texts, "Unit", setting), name), " "))...)
	}

	for _, dir := range h.searchPath() {
		for _, suffix := range []string{".requires", ".wants"} {
			links, _ := os.ReadDir(filepath.Join(h.Root, dir, name+suffix)) // most units have none
			for _, link := range links {
				services = append(services, link.Name())
			}
		}
	}

	return slices.DeleteFunc(services, func(unit string) bool { return CheckUnit(unit) != nil })
}

// oneshotCommands returns the commands of a oneshot unit. It omits the stock command of elastic-etcd.service, which has
// no settings of its own, and so is not a hook.
func (h Host) oneshotCommands(name string) []string {
	file, _ := h.findUnitFile(name, nil) // systemd could not read it either
	texts := h.unitTexts(name, file)
	if !slices.Contains(valuesOf("Type", texts), "oneshot") {
		return nil
	}

	isOurs := func(command string) bool { return strings.HasSuffix(command, " apply --retry --unit="+DefaultUnit) }
	return slices.DeleteFunc(valuesOf("ExecStart", texts), isOurs)
}

// maxScript is the size above which a file is taken for a binary, and is not read.
const maxScript = 64 << 10

// maxScriptDepth covers a script that has moved its work into another one. It also ends a script that names itself.
const maxScriptDepth = 2

// withScripts returns a command, followed by the text of the scripts that it names, and of those that they name.
func (h Host) withScripts(command string, depth int) string {
	if depth == 0 {
		return command
	}

	var text strings.Builder
	text.WriteString(command)
	for i, word := range wordsOf(command) {
		if i == 0 {
			word = h.findProgram(word)
		}

		if !filepath.IsAbs(word) || h.avoids(word) {
			continue
		}

		path := filepath.Join(h.Root, word)
		info, err := os.Stat(path)
		if isSmallFile := err == nil && info.Mode().IsRegular() && info.Size() <= maxScript; !isSmallFile {
			continue
		}

		content, _ := boundedfile.Read(path) // the start will report that
		if isScript := bytes.HasPrefix(content, []byte("#!")) || strings.HasSuffix(word, ".sh"); !isScript {
			continue
		}
		for line := range strings.SplitSeq(comment().ReplaceAllString(string(content), ""), "\n") {
			text.WriteString("\n" + h.withScripts(line, depth-1))
		}
	}
	return text.String()
}

// findProgram resolves a bare name as systemd does.
func (h Host) findProgram(name string) string {
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"} {
		if _, err := os.Stat(filepath.Join(h.Root, dir, name)); err == nil && !strings.Contains(name, "/") {
			return filepath.Join(dir, name)
		}
	}
	return name
}

// wordsOf splits a command without its prefix, and also the script of sh -c.
func wordsOf(command string) []string {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\"';", r) }
	return strings.FieldsFunc(strings.TrimLeft(command, `"'+!:@|-`), isSeparator)
}

// isForUnit reports whether a command has no --unit, or one that names this unit, or may do so through a variable.
func isForUnit(command, name string) bool {
	flag := unitFlag().FindStringSubmatch(command)
	if flag == nil || strings.ContainsAny(flag[1], "$`") {
		return true
	}

	named, _ := specifier.Expand(flag[1], name)
	return CompleteUnit(named) == name
}

// valuesOf returns the values of a setting of the section [Service].
func valuesOf(setting string, texts [][]byte) []string {
	return unitfile.Values(texts, "Service", setting)
}
