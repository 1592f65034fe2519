package firewall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const firewallCmd = "firewall-cmd"

// inspectFirewalld compares the runtime and the permanent configuration with the traffic.
func inspectFirewalld(ctx context.Context, run Runner, t Traffic) Finding {
	f := Finding{Firewall: "firewalld"}
	answer, err := run(ctx, firewallCmd, "--get-default-zone")
	if err != nil { // firewalld is not running
		return f
	}

	defaultZone := strings.TrimSpace(answer)
	runtime, permanent, err := readZones(ctx, run, defaultZone)
	if err != nil {
		f.ReadErr, f.Commands = err, addPorts(map[string][]int{"": t.Ports})
		return f
	}

	// NetworkManager binds an interface to its zone only at runtime, and does so again at each boot.
	zoneNow := runtime.ofInterface(t.Interface)
	zoneLater := cmp.Or(permanent.ofInterface(t.Interface), zoneNow)
	services := &services{ask: func(name string) (string, error) { return run(ctx, firewallCmd, "--info-service="+name) }}
	toAdd := map[string][]int{}
	for _, port := range t.Ports {
		for _, source := range t.sources() {
			c := connection{source, port, services}
			now := runtime.judge(c, zoneNow, defaultZone)
			later := permanent.judge(c, zoneLater, defaultZone)
			if !now.admitted {
				f.Closed = appendNew(f.Closed, port)
			} else if !later.admitted {
				f.Temporary = appendNew(f.Temporary, port)
			}
			for _, v := range []verdict{now, later} {
				if v.denial != "" {
					f.Denials = appendNew(f.Denials, v.denial)
				} else if !v.admitted {
					toAdd[v.zone] = appendNew(toAdd[v.zone], port)
				}
			}
		}
	}

	f.Temporary = slices.DeleteFunc(f.Temporary, func(port int) bool { return slices.Contains(f.Closed, port) })
	f.Commands = addPorts(toAdd)
	return f
}

// readZones runs its two queries concurrently, because each takes a good part of a second.
func readZones(ctx context.Context, run Runner, defaultZone string) (runtime, permanent zones, err error) {
	var out [2]string
	var errs [2]error
	var wg sync.WaitGroup
	for i, args := range [][]string{{"--list-all-zones"}, {"--permanent", "--list-all-zones"}} {
		wg.Go(func() { out[i], errs[i] = run(ctx, append([]string{firewallCmd}, args...)...) })
	}
	wg.Wait()

	runtime, permanent = parseSections(out[0]), parseSections(out[1])
	if err = cmp.Or(errs[:]...); err == nil && runtime.byName(defaultZone).fields == nil {
		err = errors.New("firewall-cmd does not list its default zone")
	}
	return runtime, permanent, err
}

// addPorts returns the commands that open ports in zones. They change both configurations instead of
// reloading, because a reload drops all other runtime rules, which may be what admits SSH.
func addPorts(byZone map[string][]int) (commands [][]string) {
	for _, zone := range slices.Sorted(maps.Keys(byZone)) {
		var args []string
		if zone != "" {
			args = append(args, "--zone="+zone)
		}
		for _, port := range byZone[zone] {
			args = append(args, fmt.Sprintf("--add-port=%d/tcp", port))
		}
		commands = append(commands, append([]string{firewallCmd}, args...), append([]string{firewallCmd, "--permanent"}, args...))
	}
	return commands
}

// section is a zone or a service, as firewall-cmd prints it.
type section struct {
	name      string
	fields    map[string][]string // such as "ports"
	richRules []string
}

func parseSections(text string) (all []section) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch last := len(all) - 1; {
		case len(words) == 0:
		case strings.HasPrefix(line, words[0]):
			all = append(all, section{name: words[0], fields: map[string][]string{}})
		case last < 0:
		case words[0] == "rule":
			all[last].richRules = append(all[last].richRules, strings.TrimSpace(line))
		default:
			all[last].fields[strings.TrimSuffix(words[0], ":")] = words[1:]
		}
	}

	return all
}

// listsPort reports whether the ports or the protocols of a section include a TCP port.
func (s section) listsPort(port int) bool {
	return slices.Contains(s.fields["protocols"], "tcp") || slices.ContainsFunc(s.fields["ports"], func(entry string) bool {
		ports, isTCP := strings.CutSuffix(entry, "/tcp")
		return isTCP && inRange(ports, "-", port)
	})
}

// services queries the definition of a firewalld service when it is first needed.
type services struct {
	ask   func(name string) (string, error)
	known map[string][]section
}

// stockServices are in the zones of a new installation, and have nothing to do with etcd. They are not queried, because
// each query starts a Python program, and doctor has only five seconds.
var stockServices = []string{"cockpit", "dhcpv6-client", "mdns", "samba-client", "ssh"}

// maxIncludes bounds the depth of services that include others.
const maxIncludes = 4

// includePort reports whether one of the named services has a port.
func (s *services) includePort(names []string, port, depth int) bool {
	if s.known == nil {
		s.known = map[string][]section{}
	}
	return depth < maxIncludes && slices.ContainsFunc(names, func(name string) bool {
		if _, asked := s.known[name]; !asked && !slices.Contains(stockServices, name) {
			text, _ := s.ask(name) // a service that firewalld does not know opens nothing
			s.known[name] = parseSections(text)
		}
		return slices.ContainsFunc(s.known[name], func(service section) bool {
			return service.listsPort(port) || s.includePort(service.fields["includes"], port, depth+1)
		})
	})
}

// connection is an attempt to connect to this host.
type connection struct {
	source   netip.Addr
	port     int
	services *services
}

// verdict is what a zone does with a connection.
type verdict struct {
	zone     string
	admitted bool
	denial   string // the rich rule that rejects it
}

// zones is the runtime or the permanent configuration.
type zones []section

func (zs zones) byName(name string) section {
	if i := slices.IndexFunc(zs, func(z section) bool { return z.name == name }); i >= 0 {
		return zs[i]
	}
	return section{name: name}
}

func (zs zones) ofInterface(name string) string {
	for _, z := range zs {
		for _, bound := range z.fields["interfaces"] {
			prefix, wildcard := strings.CutSuffix(bound, "+")
			matchesWildcard := wildcard && strings.HasPrefix(name, prefix)
			if bound == name || matchesWildcard {
				return z.name
			}
		}
	}
	return ""
}

// judge applies the zone of the source address or, if it has none, the zone of the interface. If it is unknown whether a
// zone includes the source, that zone is applied only if it allows the connection, so that a correctly configured firewall
// causes no warning. Zones are tried by ascending priority, so the zone of an interface can come before that of a source.
func (zs zones) judge(c connection, interfaceZone, defaultZone string) verdict {
	byPriority := func(a, b section) int { return cmp.Compare(a.priority(), b.priority()) }
	for _, z := range slices.SortedStableFunc(slices.Values(zs), byPriority) {
		if interfaceZone != "" && zs.byName(interfaceZone).priority() < z.priority() {
			break
		}
		for _, source := range z.fields["sources"] {
			in, known := inNetwork(source, c.source)
			mayAdmit := !known && z.judge(c).admitted
			if in || mayAdmit {
				return z.judge(c)
			}
		}
	}

	return zs.byName(cmp.Or(interfaceZone, defaultZone)).judge(c)
}

// priority returns a zone's ingress priority. It is 0 for a firewalld that has no priorities.
func (s section) priority() int {
	n, _ := strconv.Atoi(strings.Join(s.fields["ingress-priority"], ""))
	return n
}

func (s section) judge(c connection) verdict {
	if rule, found := firstRichRule(s.richRules, c); found {
		if rule.accepts {
			return verdict{zone: s.name, admitted: true}
		}
		if rule.priority <= 0 || !s.admits(c) { // a positive priority comes after the ports and the services
			return verdict{zone: s.name, denial: rule.text}
		}
	}
	return verdict{zone: s.name, admitted: slices.Contains(s.fields["target"], "ACCEPT") || s.admits(c)}
}

func (s section) admits(c connection) bool {
	return s.listsPort(c.port) || c.services.includePort(s.fields["services"], c.port, 0)
}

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
			element = word[1]
			r.values[word[1]] = ""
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
