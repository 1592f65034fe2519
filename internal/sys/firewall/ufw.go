package firewall

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

const ufw = "ufw"

// inspectUFW applies the rules in their order. ufw has no separate runtime configuration.
func inspectUFW(ctx context.Context, run Runner, t Traffic) Finding {
	f := Finding{Firewall: ufw}
	status, err := run(ctx, ufw, "status", "verbose")
	if err != nil || !strings.Contains(status, "Status: active") {
		return f
	}

	rules := parseUFW(status)
	var toAdd []int
	for _, port := range t.Ports {
		for _, source := range t.sources() {
			i := slices.IndexFunc(rules, func(r ufwRule) bool { return r.matches(t, source, port) })
			switch {
			case i >= 0 && !rules[i].allows:
				f.Closed, f.Denials = appendNew(f.Closed, port), appendNew(f.Denials, rules[i].text)
			case i < 0 && !strings.Contains(status, "allow (incoming)"):
				f.Closed, toAdd = appendNew(f.Closed, port), appendNew(toAdd, port)
			}
		}
	}

	if len(toAdd) > 0 {
		f.Commands = [][]string{{ufw, "allow", format.Join(toAdd, ",", strconv.Itoa) + "/tcp"}}
	}

	return f
}

// ufwRule is a rule for incoming connections.
type ufwRule struct {
	text     string
	allows   bool
	ipv6     bool
	to, from ufwSide
}

// ufwSide is the column To or From of a rule. An empty field matches everything.
type ufwSide struct{ network, ports, protocol, device string }

var (
	ufwLine = regexp.MustCompile(`^(.*?) +(ALLOW|LIMIT|DENY|REJECT) IN +([^#]*)`)
	// ufwRemark matches "(v6)", "(log)" and the name of an application.
	ufwRemark = regexp.MustCompile(`\(.*\)`)
)

func parseUFW(status string) (rules []ufwRule) {
	for line := range strings.Lines(status) {
		found := ufwLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		r := ufwRule{
			text:   strings.Join(strings.Fields(found[0]), " "),
			allows: found[2] == "ALLOW" || found[2] == "LIMIT",
			to:     parseUFWSide(found[1]),
			from:   parseUFWSide(found[3]),
		}
		r.ipv6 = strings.Contains(found[0], "(v6)") || strings.Contains(r.to.network+r.from.network, ":")
		rules = append(rules, r)
	}

	return rules
}

// ufwProtocol splits a word such as 2379/tcp or 10.0.0.0/8/tcp.
var ufwProtocol = regexp.MustCompile(`^(.*)/([a-z][a-z0-9]*)$`)

func parseUFWSide(text string) (s ufwSide) {
	text, device, _ := strings.Cut(ufwRemark.ReplaceAllString(text, ""), " on ")
	s.device = strings.TrimSpace(device)
	for word := range strings.FieldsSeq(text) {
		if found := ufwProtocol.FindStringSubmatch(word); found != nil {
			word = found[1]
			s.protocol = found[2]
		}
		if _, isNetwork := inNetwork(word, netip.IPv6Loopback()); isNetwork {
			s.network = word
		} else if word != "Anywhere" {
			s.ports = word
		}
	}

	return s
}

// matches reports whether the rule applies to a connection. In case of doubt, it assumes that the connection is
// allowed.
func (r ufwRule) matches(t Traffic, source netip.Addr, port int) bool {
	has := func(network string, addr netip.Addr) bool {
		in, known := inNetwork(network, addr)
		mayAllow := !known && r.allows
		return network == "" || in || mayAllow
	}

	isOtherFamily := func(addr netip.Addr) bool { return addr.IsValid() && addr.Is6() != r.ipv6 }
	isTCP := func(s ufwSide) bool { return s.protocol == "" || s.protocol == "tcp" }
	mayAllowInterface := t.Interface == "" && r.allows
	switch {
	case isOtherFamily(source), !source.IsValid() && isOtherFamily(t.Address):
		return false
	case !isTCP(r.to), !isTCP(r.from), r.from.ports != "":
		return false
	case !has(r.to.network, t.Address), !has(r.from.network, source):
		return false
	case r.to.device != "" && r.to.device != t.Interface && !mayAllowInterface:
		return false
	}

	return r.to.ports == "" || slices.ContainsFunc(strings.Split(r.to.ports, ","), func(ports string) bool { return inRange(ports, ":", port) })
}
