package generator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// Slip is a line of an EnvironmentFile= that systemd reads otherwise than its author meant,
// mostly because it was written as for a shell. A member may have run with it for years, so
// a slip is no reason to keep etcd down.
type Slip struct {
	File string
	Line int
	Name string // of the variable
	Why  string // the cause, and what to do. It never quotes the value, which may be a secret
	// Doubtful is set if the line may be meant, or if it does no harm to the cluster. If etcd ends
	// on its value, the check of etcd's settings finds that.
	Doubtful bool
	Assigns  bool // systemd sets the variable, and does not ignore the line
	Swallows bool // the value has taken in the assignment of a variable that places the member
}

func (s Slip) Error() string { return fmt.Sprintf("%s:%d: %s %s", s.File, s.Line, s.Name, s.Why) }

// Slips returns the slips in the EnvironmentFile= files of the unit, but for ownFile.
func (u Unit) Slips(ownFile string) []Slip {
	var all []Slip
	for _, file := range u.files(ownFile) {
		if content, err := boundedfile.Read(file); err == nil {
			all = addSlips(all, file, string(content))
		}
	}
	return all
}

// addSlips adds the slips of a file to those of the files before it, and drops the ones that it
// overrides.
func addSlips(all []Slip, file, text string) []Slip {
	for _, t := range typedIn(text) {
		slip := Slip{File: file, Line: t.line, Name: t.name}
		if t.assigns && isEnvName(t.name) {
			all = slices.DeleteFunc(all, func(s Slip) bool { return s.Name == t.name })
			slip.Why, slip.Assigns, slip.Swallows = t.misread(), true, t.swallows()
		} else {
			slip.Name, slip.Why = ignored(t)
		}
		slip.Doubtful = !placesMember(slip.Name) && !slip.Swallows
		if slip.Why != "" && isSetting(slip.Name) {
			all = append(all, slip)
		}
	}
	return all
}

// isSetting reports whether etcd or elastic-etcd reads a variable. Others, such as ETCD_OPTS, may
// pass through a shell.
func isSetting(name string) bool {
	return strings.HasPrefix(name, "ELASTIC_ETCD_") && isEnvName(name) || slices.Contains(EtcdVariables(), name)
}

// placesMember reports whether a variable says which member a host is, where its data is, or where
// it is reached. A wrong value there replaces a healthy member, or adds one that is of no use.
func placesMember(name string) bool {
	return slices.Contains([]string{
		"ETCD_NAME", "ETCD_DATA_DIR", "ETCD_WAL_DIR", "ETCD_CONFIG_FILE",
		"ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_LISTEN_PEER_URLS", "ETCD_ADVERTISE_CLIENT_URLS", "ETCD_LISTEN_CLIENT_URLS",
	}, strings.TrimPrefix(name, "ELASTIC_"))
}

// isFreeText reports whether any character may be meant in the value of a variable.
func isFreeText(name string) bool {
	last := name[strings.LastIndexByte(name, '_')+1:]
	return slices.Contains([]string{"PASSWORD", "SECRET", "USER", "COMMAND", "JSON"}, last)
}

// ignored returns the variable that a line was meant to set, and why systemd ignores the line.
func ignored(t typed) (name, why string) {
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

// typed is a line as it was written. In its two forms of the value, a "_" stands for each
// character that is protected by a backslash or by quotes.
type typed struct {
	line     int
	name     string
	assigns  bool   // the line has a "="
	bare     []byte // the value, with all quotes as protection
	expanded []byte // the value, with only single quotes as protection, as in a shell
}

// typedIn follows systemd's parser through a file.
func typedIn(text string) []typed {
	var all []typed
	var p envParser
	var t *typed
	line := 1
	for i := range len(text) {
		before := p.state
		p.read(text[i : i+1])
		switch {
		case before == beforeName && p.state == inName:
			all = append(all, typed{line: line})
			t = &all[len(all)-1]
		case before == inName && p.state != inName:
			t.name, t.assigns = strings.TrimRight(string(p.name), " \t"), p.state == beforeValue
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
func (t *typed) add(c byte, from, to envState) {
	bare, expanded := byte('_'), byte('_')
	switch {
	case from == beforeValue && to == beforeValue, (from == beforeValue || from == inValue) && to == inValue:
		bare, expanded = c, c
	case from == inDoubleQuotes && to == inDoubleQuotes, from == inSingleQuotes && c == '\n':
		expanded = c
	case from == beforeValue && to == inDoubleQuotes, from == inDoubleQuotes && to == beforeValue:
		t.bare = append(t.bare, bare)
		return
	}
	t.bare, t.expanded = append(t.bare, bare), append(t.expanded, expanded)
}

// habit is a way to write a value that systemd takes literally.
type habit struct {
	pattern  *regexp.Regexp
	inQuotes bool // it is a slip in double quotes, too
	anywhere bool // it is odd even in free text
	why      string
}

const orQuote = ", or put the value in single quotes if it is meant so"

// habits are compiled on demand, because the generator runs at every reload.
var habits = sync.OnceValue(func() []habit {
	re := regexp.MustCompile
	return []habit{
		{re(`\n`), true, true, "runs on into the next line: close its quote"},
		{re(`[ \t](#|;|//)`), false, true, "has a comment behind its value, which systemd takes as a part of the value: move the comment to a line of its own" + orQuote},
		{re(`^\s*[“”„‘’‚«»]|[“”‘’«»]\s*$`), true, true, "has typographic quotes, which systemd takes as a part of the value: remove them"},
		{re(`[\x{a0}\x{200b}\x{202f}\x{feff}]`), true, true, "has an invisible character, such as a no-break space: type the line anew"},
		{re("\\$\\(|`"), true, false, "has a command in its value, which systemd does not run: write its result" + orQuote},
		{re(`\$[{A-Za-z_]`), true, false, "has a variable in its value, which systemd does not expand: write the value itself" + orQuote},
		{re(`%[Hilmq]\b|^\s*%[hS]/`), true, false, "has a specifier such as %H, which systemd expands only in a unit: write the value itself" + orQuote},
		{re(`^\s*~[\w-]*(/|\s*$)`), true, false, `starts with "~", which systemd does not expand: write the whole path` + orQuote},
		{re(`\{\{.*\}\}`), true, false, "has a template that was not filled in: write the value itself" + orQuote},
		{re(`[ \t]\w*ETCD_\w+=`), false, false, "is followed by another variable, which systemd takes as a part of the value: give each a line of its own"},
		{re(`;\s*$`), false, false, `ends with ";", which systemd takes as a part of the value: remove it` + orQuote},
		{re(`"|(^|\W)'|'(\W|$)`), false, false, "has a quote that is not at the start of its value, which systemd takes as a part of the value: quote the whole value, or none of it"},
	}
})

// misread returns why the value is not what its author meant, or "".
func (t typed) misread() string {
	if !slices.ContainsFunc(t.expanded, isOdd) {
		return ""
	}
	for _, h := range habits() {
		value := t.bare
		if h.inQuotes {
			value = t.expanded
		}
		if (h.anywhere || !isFreeText(t.name)) && h.pattern.Match(value) {
			return h.why
		}
	}
	return ""
}

func (t typed) swallows() bool {
	for _, word := range strings.Fields(string(t.expanded)) {
		if name, _, assigns := strings.Cut(word, "="); assigns && placesMember(name) {
			return true
		}
	}
	return false
}

// isOdd reports whether a byte is one without which no habit matches.
func isOdd(c byte) bool { return c >= 0x80 || strings.IndexByte("\n \t;$`%~{\"'", c) >= 0 }
