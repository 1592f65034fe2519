package screen

import (
	"slices"
	"strings"
	"unicode"
)

// A line must not end inside a command, because the first half would run when it is pasted. A result passes its commands
// to Page.Command, but errors and the hints of other hosts arrive as sentences. So a command in a sentence is kept together
// by its spelling, as a mail client does for a URL. That affects only where lines end.

// programs are the words with which a command begins.
const programs = " age-keygen apt apt-get apt-mark aws chcon chmod chown cp curl dnf echo elastic-etcd etcdctl etcdutl eval firewall-cmd fuser" +
	" iptables journalctl ln mkdir mv nft openssl patronictl restorecon rm runuser scp sed semanage ss ssh sudo systemctl timedatectl ufw "

// proseWords are the words with which a sentence goes on after a command, or after the name of a program.
const proseWords = " after again and are as at because before but can cannot command decides did does every exited fails first for from had has" +
	" here if in instead is it keeps lists names needs never of on once or printed prints reads reports runs says shows supplies takes that the" +
	" there to transferred until was when which will with without would writes wrote yet "

func isAmong(words, word string) bool { return strings.Contains(words, " "+word+" ") }

// spansOf splits a text at the spaces at which a line may end.
func spansOf(text string) (spans []span) {
	words := strings.Split(strings.TrimSpace(text), " ")
	isAnnounced := false
	isQuoted := false // such as a member's name, which must not pose as a command

	for len(words) > 0 {
		s := span{text: words[0]}
		length := 1
		if !isQuoted && isAmong(programs, strings.TrimPrefix(words[0], "(")) {
			s, length = commandAt(words, isAnnounced)
		}

		if s.text != "" || isQuoted {
			spans = append(spans, s)
		}
		if quotes := strings.Count(s.text, `"`) - strings.Count(s.text, `\"`); quotes%2 == 1 {
			isQuoted = !isQuoted
		}
		isAnnounced = s.isCommand || strings.HasSuffix(s.text, ":") || strings.EqualFold(s.text, "run")
		words = words[length:]
	}

	return spans
}

// commandAt returns the command with which the words begin, and the number of its words. It gets a line of its own,
// without the sentence's punctuation, if it is announced and nothing follows it in its clause.
func commandAt(words []string, isAnnounced bool) (s span, length int) {
	endsClause := true
	for length = 1; length < len(words); length++ {
		soFar := strings.Join(words[:length], " ")
		if hasOpenQuote(soFar) {
			continue
		}
		if withoutPunctuation(soFar) != soFar || closesAside(soFar) {
			break
		}
		if resumesSentence(words[:length], words[length]) {
			endsClause = false
			break
		}
	}

	text := strings.Join(words[:length], " ")
	standsAlone := isAnnounced && endsClause && !closesAside(text) && length > 1
	if !standsAlone {
		return span{text: text}, length
	}

	if length < len(words) {
		text = withoutPunctuation(text)
	}

	return span{text: text, isCommand: true}, length
}

// resumesSentence reports whether the next word is no part of the command.
func resumesSentence(command []string, next string) bool {
	beginsCause := strings.HasSuffix(command[len(command)-1], ":") && !slices.Contains(command, "chown") // chown etcd: DIR
	isRule := slices.Contains(command, "ufw") && isAmong(" from to ", next)
	isProse := isAmong(proseWords, strings.TrimRight(next, ".,;:)")) && !isRule
	return beginsCause || isProse || strings.HasPrefix(next, "(")
}

// closesAside reports whether a command is followed by a parenthesis that is not its own.
func closesAside(text string) bool { return strings.Count(text, ")") > strings.Count(text[1:], "(") }

func withoutPunctuation(text string) string {
	isArgument := strings.HasSuffix(text, " .") || strings.HasSuffix(text, "..")
	if isArgument {
		return text
	}
	return strings.TrimRight(text, ".,;")
}

// hasOpenQuote reports whether a shell would wait for the end of a quotation.
func hasOpenQuote(command string) bool {
	var quote, previous rune
	isEscaped := false
	for _, r := range command {
		switch {
		case isEscaped:
			isEscaped = false
		case r == '\\' && quote != '\'':
			isEscaped = true
		case r == quote:
			quote = 0
		case quote == 0 && strings.ContainsRune(`"'`, r) && !unicode.IsLetter(previous): // not "etcd's"
			quote = r
		}
		previous = r
	}

	return quote != 0
}
