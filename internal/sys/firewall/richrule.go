package firewall

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// richRule is a rule of firewalld.richlanguage(5) that accepts or rejects.
type richRule struct {
	text     string
	priority int
	accepts  bool
	// values has each attribute under its element, as in "source address" and "port port", and an
	// entry without a value for each element.
	values map[string]string
}

var richWord = regexp.MustCompile(`([\w-]+)(?:="([^"]*)")?`)

// parseRichRule returns false for a rule that does not decide on TCP connections.
func parseRichRule(text string) (richRule, bool) {
	r := richRule{text: text, values: map[string]string{}}
	element := ""
	for _, word := range richWord.FindAllStringSubmatch(text, -1) {
		if strings.Contains(word[0], "=") || word[1] == "NOT" {
			r.values[element+" "+word[1]] = word[2]
		} else {
			element, r.values[word[1]] = word[1], ""
		}
	}
	r.priority, _ = strconv.Atoi(r.values["rule priority"])
	r.accepts = r.has("accept")
	decides := r.accepts || r.has("reject") || r.has("drop")
	return r, decides && !r.has("icmp-type") && !r.has("source-port")
}

func (r richRule) has(key string) bool {
	_, found := r.values[key]
	return found
}

// firstRichRule returns the rule that firewalld applies to a connection: the matching rule with the lowest priority
// number. If several have that number, a rule that rejects wins.
func firstRichRule(texts []string, c connection) (richRule, bool) {
	var matching []richRule
	for _, text := range texts {
		if r, decides := parseRichRule(text); decides && r.matchesSource(c) && r.matchesPort(c) {
			matching = append(matching, r)
		}
	}
	if len(matching) == 0 {
		return richRule{}, false
	}
	rank := map[bool]int{true: 1}
	return slices.MinFunc(matching, func(a, b richRule) int {
		return cmp.Or(cmp.Compare(a.priority, b.priority), rank[a.accepts]-rank[b.accepts])
	}), true
}

// matchesSource reports whether the rule applies to the connection's source. In case of doubt, it assumes that the
// connection is allowed.
func (r richRule) matchesSource(c connection) bool {
	family := r.values["rule family"]
	if family != "" && c.source.IsValid() && c.source.Is4() != (family == "ipv4") {
		return false
	}
	if r.has("destination") && !r.accepts {
		return false
	}
	if !r.has("source") {
		return true
	}
	in, known := inNetwork(r.values["source address"], c.source)
	if !known {
		return r.accepts
	}
	return in != r.has("source NOT")
}

func (r richRule) matchesPort(c connection) bool {
	switch {
	case r.has("port"):
		return r.values["port protocol"] == "tcp" && inRange(r.values["port port"], "-", c.port)
	case r.has("service"):
		return c.services.includePort([]string{r.values["service name"]}, c.port, 0)
	case r.has("protocol"):
		return r.values["protocol value"] == "tcp"
	}
	return true
}
