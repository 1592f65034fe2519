package address

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

var dnsLabel = lazyregexp.New(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$`)

// IsDNSName reports whether a name is valid in a certificate. Its last label must not be a number, so that a mistyped
// address is not accepted as a name.
func IsDNSName(name string) bool {
	labels := strings.Split(name, ".")
	wellFormed := len(name) <= 253 && !slices.ContainsFunc(labels, func(label string) bool { return !dnsLabel().MatchString(label) })
	return wellFormed && strings.Trim(labels[len(labels)-1], "0123456789") != ""
}

// HostNames returns the short and the fully qualified name of this host, or none while it has no name
// of its own. It does not ask DNS, which may be slow or down when etcd starts.
func (m Machine) HostNames() []string {
	hosts, _ := boundedfile.Read(sysroot.Path("/etc/hosts")) // without these files, the host name is all that is known
	resolver, _ := boundedfile.Read(sysroot.Path("/etc/resolv.conf"))
	return hostNames(m.Name, string(hosts), string(resolver))
}

func hostNames(name, hosts, resolver string) []string {
	name = canonical(name)
	short, _, qualified := strings.Cut(name, ".")
	if short == "localhost" || !IsDNSName(name) {
		return nil
	}
	full := name
	if !qualified {
		full = qualify(short, hosts, resolver)
	}
	return slices.DeleteFunc([]string{short, full}, func(name string) bool { return !IsDNSName(name) })
}

// qualify returns the fully qualified name from /etc/hosts. If there is none, it appends the resolver's first domain.
func qualify(short, hosts, resolver string) (full string) {
	for line := range strings.Lines(hosts) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(strings.ToLower(line))
		if len(fields) < 2 || !slices.Contains(fields[1:], short) {
			continue
		}
		if _, err := netip.ParseAddr(fields[0]); err != nil {
			continue
		}
		if n := slices.IndexFunc(fields, func(name string) bool { return strings.HasPrefix(name, short+".") }); n > 0 {
			return canonical(fields[n])
		}
	}
	for line := range strings.Lines(resolver) {
		if fields := strings.Fields(line); len(fields) > 1 && slices.Contains([]string{"search", "domain"}, fields[0]) {
			full = short + "." + canonical(fields[1]) // the last such line wins
		}
	}
	return full
}

func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }
