package generator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// Slip is a likely syntax error: a line of an EnvironmentFile= that systemd reads differently from what
// its author meant, usually because it was written in shell syntax. A member may have been running with
// the line for years, so it is no reason to prevent etcd from starting.
type Slip struct {
	File string
	Line int
	Name string // of the variable
	Why  string // the cause, and what to do. It never quotes the value, which may be a secret
	// Doubtful is set if the Slip is only a warning: the line may be intentional, or cannot harm the cluster. If etcd
	// would exit because of the value, the check of etcd's settings reports that.
	Doubtful bool
	Assigns  bool // systemd sets the variable, instead of ignoring the line
	Swallows bool // the value includes what was meant as a separate assignment of the member's name, a path or a URL
}

func (s Slip) Error() string { return fmt.Sprintf("%s:%d: %s %s", s.File, s.Line, s.Name, s.Why) }

// Slips returns the likely syntax errors in the unit's environment files, except for ownFile.
func (u Unit) Slips(ownFile string) []Slip {
	var all []Slip
	for _, file := range u.files(ownFile) {
		if content, err := boundedfile.Read(file); err == nil {
			all = appendSyntaxErrors(all, file, string(content))
		}
	}
	return all
}

// appendSyntaxErrors appends the likely syntax errors of a file to those of the preceding files. It drops
// earlier errors in variables that this file assigns again.
func appendSyntaxErrors(all []Slip, file, text string) []Slip {
	outdated := map[string]int{} // by name, the number of errors before its last assignment
	for _, t := range sourceLines(text) {
		slip := Slip{File: file, Line: t.line, Name: t.name}
		if t.assigns && isEnvName(t.name) {
			outdated[t.name] = len(all)
			slip.Why, slip.Assigns, slip.Swallows = t.whyMisread(), true, t.absorbsAssignment()
		} else {
			slip.Name, slip.Why = whyIgnored(t)
		}
		slip.Doubtful = !identifiesMember(slip.Name) && !slip.Swallows
		if slip.Why != "" && isSetting(slip.Name) {
			all = append(all, slip)
		}
	}

	var current []Slip
	for i, slip := range all {
		if i >= outdated[slip.Name] {
			current = append(current, slip)
		}
	}
	return current
}

// isSetting reports whether etcd or elastic-etcd reads a variable. Others, such as ETCD_OPTS, may
// pass through a shell.
func isSetting(name string) bool {
	ownVariable := strings.HasPrefix(name, "ELASTIC_ETCD_") && isEnvName(name)
	return ownVariable || slices.Contains(EtcdVariables(), name)
}

// identifiesMember reports whether a variable determines the member's name, the location of its data, or
// its URLs. A wrong value in one of these would replace a healthy member, or add a useless one.
func identifiesMember(name string) bool {
	return slices.Contains([]string{
		"ETCD_NAME", "ETCD_DATA_DIR", "ETCD_WAL_DIR", "ETCD_CONFIG_FILE",
		"ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_LISTEN_PEER_URLS", "ETCD_ADVERTISE_CLIENT_URLS", "ETCD_LISTEN_CLIENT_URLS",
	}, strings.TrimPrefix(name, "ELASTIC_"))
}

// isFreeText reports whether the value of a variable can legitimately contain any character.
func isFreeText(name string) bool {
	last := name[strings.LastIndexByte(name, '_')+1:]
	return slices.Contains([]string{"PASSWORD", "SECRET", "USER", "COMMAND", "JSON"}, last)
}

// whyIgnored returns the variable that a line was meant to set, and why systemd ignores the line.
func whyIgnored(t sourceLine) (name, why string) {
	if name, is := strings.CutPrefix(t.name, "\ufeff"); is {
		return name, "is not set, because the file starts with a byte order mark: save it as UTF-8 without BOM"
	}
	words := strings.FieldsFunc(t.name, func(r rune) bool { return strings.ContainsRune(" \t:\u00a0", r) })
	switch {
	case len(words) == 2 && words[0] == "export" && t.assigns:
		return words[1], `is not set, because systemd ignores a line with "export": remove that word`
	case len(words) > 0:
		return words[0], "is not set, because the line is not NAME=value"
	}
	return "", ""
}

// sourceLine is a line as its author wrote it. It holds the value in two forms. In both, "_" replaces each
// character that a backslash or quotes protect.
type sourceLine struct {
	line     int
	name     string
	assigns  bool   // the line has a "="
	bare     []byte // the value, with text in either kind of quotes replaced
	expanded []byte // the value, with only text in single quotes replaced: what a shell would expand is left
}

// sourceLines returns the lines of a file as they were written, by tracing the states of systemd's parser.
func sourceLines(text string) []sourceLine {
	var all []sourceLine
	var p envParser
	var t *sourceLine
	line := 1
	for i := range len(text) {
		before := p.state
		p.read(text[i : i+1])
		switch {
		case before == beforeName && p.state == inName:
			all = append(all, sourceLine{line: line})
			t = &all[len(all)-1]
		case before == inName && p.state != inName:
			t.name = strings.TrimRight(string(p.name), " \t")
			t.assigns = p.state == beforeValue
		case before != inName && p.state != beforeName && p.state != inComment && p.state != inCommentEscape:
			t.add(text[i], before, p.state)
		}
		if text[i] == '\n' {
			line++
		}
	}

	return all
}

// add appends a byte of the value, which took the parser from one state to the next.
func (l *sourceLine) add(c byte, from, to envState) {
	bare, expanded := byte('_'), byte('_')
	unquoted := from == beforeValue || from == inValue
	switch {
	case from == beforeValue && to == beforeValue, unquoted && to == inValue:
		bare, expanded = c, c
	case from == inDoubleQuotes && to == inDoubleQuotes, from == inSingleQuotes && c == '\n':
		expanded = c
	case from == beforeValue && to == inDoubleQuotes, from == inDoubleQuotes && to == beforeValue:
		l.bare = append(l.bare, bare)
		return
	}

	l.bare = append(l.bare, bare)
	l.expanded = append(l.expanded, expanded)
}

// mistake is a common mistake in a value: syntax that systemd takes literally.
type mistake struct {
	pattern        *regexp.Regexp
	inQuotes       bool // it is a mistake inside double quotes, too
	evenInFreeText bool // it is suspicious even in free text
	why            string
}

const orQuote = ", or put the value in single quotes if it is meant so"

// commonMistakes are compiled on demand, because the generator runs at every reload.
var commonMistakes = sync.OnceValue(func() []mistake {
	re := regexp.MustCompile
	return []mistake{
		{re(`\n`), true, true, "runs on into the next line: close its quote"},
		{re(`[ \t](#|;|//)`), false, true, "has a comment behind its value, which systemd takes as a part of the value: " +
			"move the comment to a line of its own" + orQuote},
		{re(`^\s*[“”„‘’‚«»]|[“”‘’«»]\s*$`), true, true, "has typographic quotes, which systemd takes as a part of the value: remove them"},
		{re(`[\x{a0}\x{200b}\x{202f}\x{feff}]`), true, true, "has an invisible character, such as a no-break space: type the line anew"},
		{re("\\$\\(|`"), true, false, "has a command in its value, which systemd does not run: write its result" + orQuote},
		{re(`\$[{A-Za-z_]`), true, false, "has a variable in its value, which systemd does not expand: write the value itself" + orQuote},
		{re(`%[Hilmq]\b|^\s*%[hS]/`), true, false, "has a specifier such as %H, which systemd expands only in a unit: write the value itself" + orQuote},
		{re(`^\s*~[\w-]*(/|\s*$)`), true, false, `starts with "~", which systemd does not expand: write the whole path` + orQuote},
		{re(`\{\{.*\}\}`), true, false, "has a template that was not filled in: write the value itself" + orQuote},
		{re(`[ \t]\w*ETCD_\w+=`), false, false, "is followed by another variable, which systemd takes as a part of the value: give each a line of its own"},
		{re(`;\s*$`), false, false, `ends with ";", which systemd takes as a part of the value: remove it` + orQuote},
		{re(`"|(^|\W)'|'(\W|$)`), false, false, "has a quote that is not at the start of its value, " +
			"which systemd takes as a part of the value: quote the whole value, or none of it"},
	}
})

// whyMisread returns why the value is not what its author meant, or "".
func (l sourceLine) whyMisread() string {
	if !slices.ContainsFunc(l.expanded, isSpecial) {
		return ""
	}

	for _, h := range commonMistakes() {
		value := l.bare
		if h.inQuotes {
			value = l.expanded
		}
		applies := h.evenInFreeText || !isFreeText(l.name)
		if applies && h.pattern.Match(value) {
			return h.why
		}
	}

	return ""
}

func (l sourceLine) absorbsAssignment() bool {
	for word := range strings.FieldsSeq(string(l.expanded)) {
		if name, _, assigns := strings.Cut(word, "="); assigns && identifiesMember(name) {
			return true
		}
	}
	return false
}

// isSpecial reports whether a byte is special. Every pattern of a common mistake needs at least one such
// byte, so values without any can be skipped.
func isSpecial(c byte) bool { return c >= 0x80 || strings.IndexByte("\n \t;$`%~{\"'", c) >= 0 }
