package screen

import (
	"slices"
	"strings"
)

// A line must not end inside a command, because the first half would run when it is pasted. A result passes its commands
// to Page.Command, but errors and the hints of other hosts arrive as sentences. So a command in a sentence is kept together
// by its spelling, as a mail client does for a URL. That affects only where lines end.

// programs are the words with which a command begins.
var programs = []string{
	"apt", "apt-get", "apt-mark", "chmod", "chown", "cp", "curl", "dnf", "echo", "elastic-etcd", "etcdctl", "etcdutl", "eval", "firewall-cmd",
	"iptables", "journalctl", "ln", "mkdir", "mv", "nft", "openssl", "patronictl", "restorecon", "rm", "runuser", "scp", "sed", "semanage",
	"ss", "ssh", "sudo", "systemctl", "timedatectl", "ufw",
}

// proseWords are the words with which a sentence goes on after a command.
var proseWords = []string{
	"a", "after", "again", "and", "as", "at", "before", "can", "cannot", "does", "first", "for", "from", "has", "here", "if", "in", "instead",
	"is", "it", "lists", "names", "of", "on", "once", "or", "prints", "says", "shows", "that", "the", "there", "to", "was", "when", "which",
	"will", "with", "without", "would",
}

// spansOf splits a text at the spaces at which a line may end.
func spansOf(text string) (spans []span) {
	words := strings.Split(strings.TrimSpace(text), " ")
	previous := ""
	isQuoted := false // such as a member's name, which must not pose as a command

	for len(words) > 0 {
		s, length := span{text: words[0]}, 1
		if !isQuoted && slices.Contains(programs, strings.TrimPrefix(words[0], "(")) {
			isAnnounced := strings.HasSuffix(previous, ":") || strings.EqualFold(previous, "run")
			s, length = commandAt(words, isAnnounced)
		}

		if s.text != "" {
			spans = append(spans, s)
		}
		if quotes := strings.Count(s.text, `"`) - strings.Count(s.text, `\"`); quotes%2 == 1 {
			isQuoted = !isQuoted
		}
		previous = words[length-1]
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
		if withoutPunctuation(soFar) != soFar {
			break
		}
		if next := words[length]; slices.Contains(proseWords, withoutPunctuation(next)) || strings.HasPrefix(next, "(") {
			endsClause = false
			break
		}
	}

	text := strings.Join(words[:length], " ")
	closesAside := strings.Count(text, ")") > strings.Count(text, "(")
	standsAlone := isAnnounced && endsClause && !closesAside
	if !standsAlone {
		return span{text: text}, length
	}
	if length < len(words) {
		text = withoutPunctuation(text)
	}
	return span{text: text, isCommand: true}, length
}

func withoutPunctuation(text string) string {
	isArgument := strings.HasSuffix(text, " .") || strings.HasSuffix(text, "..")
	if isArgument {
		return text
	}
	return strings.TrimRight(text, ".,;")
}

// hasOpenQuote reports whether a shell would wait for the end of a quotation.
func hasOpenQuote(command string) bool {
	var quote rune
	isEscaped := false
	for _, r := range command {
		switch {
		case isEscaped:
			isEscaped = false
		case r == '\\' && quote != '\'':
			isEscaped = true
		case r == quote:
			quote = 0
		case quote == 0 && strings.ContainsRune(`"'`, r):
			quote = r
		}
	}
	return quote != 0
}
