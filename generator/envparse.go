package generator

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// envParser reads an EnvironmentFile= byte by byte, with the same states as systemd.
// Odd behaviour here is the behaviour of systemd.
type envParser struct {
	state envState
	name  []byte
	value []byte
	// blanks is the number of unprotected blanks at the end of the value. They are
	// dropped if the line ends there.
	blanks int
	// joinsComments selects the behaviour of systemd before 254, where a backslash at the end of a comment
	// continues the comment on the next line.
	joinsComments bool
	found         []variable
}

// variable is one assignment, in the order of the file.
type variable struct{ name, value string }

type envState int

const (
	beforeName envState = iota
	inName
	beforeValue // or after a closed quote: more may follow
	inValue
	inValueEscape
	inSingleQuotes
	inDoubleQuotes
	inDoubleQuotesEscape
	inComment
	inCommentEscape
)

// envStates has a function for each state, which consumes one byte and returns the next state.
var envStates = [...]func(*envParser, byte) envState{
	beforeName:           (*envParser).beforeName,
	inName:               (*envParser).inName,
	beforeValue:          (*envParser).beforeValue,
	inValue:              (*envParser).inValue,
	inValueEscape:        (*envParser).inValueEscape,
	inSingleQuotes:       (*envParser).inSingleQuotes,
	inDoubleQuotes:       (*envParser).inDoubleQuotes,
	inDoubleQuotesEscape: (*envParser).inDoubleQuotesEscape,
	inComment:            (*envParser).inComment,
	inCommentEscape:      (*envParser).inCommentEscape,
}

func (p *envParser) read(text string) {
	for i := range len(text) {
		p.state = envStates[p.state](p, text[i])
	}
}

// end handles the end of the file. An unterminated value is assigned, and a name without a value is
// ignored.
func (p *envParser) end() {
	switch p.state {
	case beforeName, inName, inComment, inCommentEscape:
	default:
		p.assign()
	}
}

func (p *envParser) assign() envState {
	p.found = append(p.found, variable{
		name:  string(bytes.TrimRight(p.name, " \t")),
		value: string(p.value[:len(p.value)-p.blanks]),
	})
	p.value = nil
	p.blanks = 0
	return beforeName
}

// keep appends bytes to the value. Any blanks before them become part of the value.
func (p *envParser) keep(next envState, c ...byte) envState {
	p.value = append(p.value, c...)
	p.blanks = 0
	return next
}

func (p *envParser) beforeName(c byte) envState {
	switch {
	case c == '#' || c == ';':
		return inComment
	case isBlank(c) || isNewline(c):
		return beforeName
	}
	p.name = []byte{c} // even a "="
	return inName
}

func (p *envParser) inName(c byte) envState {
	switch {
	case isNewline(c): // a line without "="
		return beforeName
	case c == '=':
		return beforeValue
	}
	p.name = append(p.name, c)
	return inName
}

func (p *envParser) beforeValue(c byte) envState {
	switch {
	case isNewline(c):
		return p.assign()
	case c == '\'':
		return inSingleQuotes
	case c == '"':
		return inDoubleQuotes
	case c == '\\':
		return inValueEscape
	case isBlank(c):
		return beforeValue
	}

	return p.keep(inValue, c)
}

// inValue treats quotes as normal characters, unlike a shell.
func (p *envParser) inValue(c byte) envState {
	switch {
	case isNewline(c):
		return p.assign()
	case c == '\\':
		p.blanks = 0
		return inValueEscape
	case isBlank(c):
		p.value = append(p.value, c)
		p.blanks++
		return inValue
	}
	return p.keep(inValue, c)
}

func (p *envParser) inValueEscape(c byte) envState {
	if isNewline(c) {
		return inValue
	}
	return p.keep(inValue, c)
}

func (p *envParser) inSingleQuotes(c byte) envState {
	if c == '\'' {
		return beforeValue
	}
	return p.keep(inSingleQuotes, c)
}

func (p *envParser) inDoubleQuotes(c byte) envState {
	switch c {
	case '"':
		return beforeValue
	case '\\':
		return inDoubleQuotesEscape
	}
	return p.keep(inDoubleQuotes, c)
}

// inDoubleQuotesEscape drops a line feed, but not a carriage return.
func (p *envParser) inDoubleQuotesEscape(c byte) envState {
	switch c {
	case '"', '\\', '`', '$':
		return p.keep(inDoubleQuotes, c)
	case '\n':
		return inDoubleQuotes
	}
	return p.keep(inDoubleQuotes, '\\', c)
}

func (p *envParser) inComment(c byte) envState {
	switch {
	case c == '\\':
		return inCommentEscape
	case isNewline(c):
		return beforeName
	}
	return inComment
}

func (p *envParser) inCommentEscape(c byte) envState {
	if isNewline(c) && !p.joinsComments {
		return beforeName
	}
	return inComment
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

func isNewline(c byte) bool { return c == '\n' || c == '\r' }

// parseEnvFile returns the variables that systemd reads from an EnvironmentFile=. It returns nil if
// systemd would reject the file, and omits variables with invalid names. The parameter joined sets
// envParser.joinsComments.
func parseEnvFile(text string, joined bool) map[string]string {
	p := envParser{joinsComments: joined}
	p.read(text)
	p.end()
	if strings.Contains(text, "\x00") || !allText(p.found) {
		return nil
	}

	vars := map[string]string{}
	for _, v := range p.found {
		if isEnvName(v.name) {
			vars[v.name] = v.value
		}
	}

	return vars
}

func allText(found []variable) bool {
	for _, v := range found {
		if !isText(v.name) || !isText(v.value) {
			return false
		}
	}
	return true
}

// isText reports whether systemd accepts a string as UTF-8. It does not accept
// noncharacters of Unicode.
func isText(s string) bool {
	for _, r := range s {
		inNonCharacterBlock := r >= 0xFDD0 && r <= 0xFDEF
		if inNonCharacterBlock || r&0xFFFE == 0xFFFE {
			return false
		}
	}
	return utf8.ValidString(s)
}

func isEnvName(s string) bool {
	for i, r := range s {
		lower := r >= 'a' && r <= 'z'
		upper := r >= 'A' && r <= 'Z'
		digit := r >= '0' && r <= '9'
		allowedDigit := digit && i > 0
		if r != '_' && !lower && !upper && !allowedDigit {
			return false
		}
	}
	return s != ""
}
