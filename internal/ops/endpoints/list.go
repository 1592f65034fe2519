// Package endpoints finds the client URLs of a cluster's voters, and keeps a file with those URLs up to date, so that
// applications can follow changes of the membership. It is used by the endpoints command and by maintain, and also
// works on hosts that are not members.
package endpoints

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/joiner"
)

// List is what applications need to know about a cluster. It is the output of -o json.
type List struct {
	Cluster joiner.ID `json:"cluster_id"`
	URLs    []string  `json:"endpoints"` // sorted, so that the same members give the same file

	members []joiner.ID
	// Omitted says which URLs of voters are left out, and why.
	Omitted []string `json:"-"`
}

// ListOf returns the client URLs of the voters that have started, whether or not they are currently up, unless they are
// outvoted. If a member
// serves both http and https, tls selects which of its URLs are used. An empty list is an error.
func ListOf(c joiner.Cluster, tls bool) (List, error) {
	l := List{Cluster: c.ID}
	for _, m := range c.Members {
		if m.Learner {
			continue
		}
		if m.IsOutvoted {
			l.Omitted = append(l.Omitted, fmt.Sprintf("the data of member %s differs from that of the others", m.ID))
			continue
		}
		var usable []string
		for _, url := range m.ClientURLs {
			url = strings.TrimSuffix(url, "/")
			if why := whyUnusable(url, m); why != "" {
				l.Omitted = append(l.Omitted, fmt.Sprintf("the client URL %.100q of member %s %s", joiner.ShownURL(url), m.ID, why))
			} else {
				usable = append(usable, url)
			}
		}
		otherScheme := func(url string) bool { return strings.HasPrefix(url, "https:") != tls }
		if withScheme := filter.Drop(usable, otherScheme); len(withScheme) > 0 {
			usable = withScheme
		}
		l.URLs = append(l.URLs, usable...)
		l.members = append(l.members, m.ID)
	}

	if len(l.URLs) == 0 {
		why := cmp.Or(strings.Join(l.Omitted, "; "), "none has started")
		return l, exit.Refused(fmt.Errorf("no voter of cluster %s has a client URL for applications: %s: set ETCD_ADVERTISE_CLIENT_URLS on the members", c.ID, why))
	}

	l.URLs = slices.Compact(slices.Sorted(slices.Values(l.URLs)))
	return l, nil
}

// plainURL matches a URL without any character that is special in a shell assignment, in a systemd unit or in a list.
var plainURL = lazyregexp.New(`^https?://([A-Za-z0-9_][A-Za-z0-9_.-]{0,253}|\[[0-9A-Fa-f:.]{2,45}\]):[0-9]{1,5}$`)

// whyUnusable returns the reason why applications cannot use a client URL of a member, or "" if they can.
func whyUnusable(url string, m joiner.Member) string {
	if !plainURL().MatchString(url) {
		return "is not http://HOST:PORT or https://HOST:PORT"
	}
	if isOnEveryHost(url) && !slices.ContainsFunc(m.PeerURLs, isOnEveryHost) {
		return "would point each application at its own host"
	}
	return ""
}

// defaultBridges are the addresses that Docker, Podman and libvirt give to each host.
var defaultBridges = regexp.MustCompile(`//(172\.17\.0\.1|10\.88\.0\.1|192\.168\.122\.1):`)

// isOnEveryHost reports whether every host has the address in a URL, so that it always refers to the local machine.
func isOnEveryHost(url string) bool { return joiner.Loopback(url) || defaultBridges.MatchString(url) }

// DefaultVariable is the variable that etcdctl reads.
const DefaultVariable = "ETCDCTL_ENDPOINTS"

// Format says how a list is written.
type Format struct {
	Kind     string // text, env or json
	Variable string // the name of the variable, if Kind is env
	NoScheme bool   // write HOST:PORT, which is what Patroni expects
}

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// Check validates the format. The arguments are the names of the flags that set Kind and Variable, for use in
// messages.
func (f Format) Check(kindFlag, variableFlag string) error {
	switch {
	case !slices.Contains([]string{"text", "env", "json"}, f.Kind):
		return exit.Usagef("%s=%s is not text, env or json", kindFlag, f.Kind).About(strings.TrimLeft(kindFlag, "-"))
	case !variableName.MatchString(f.Variable):
		return exit.Usagef("%s=%q is not the name of a variable: use letters, digits and _", variableFlag, f.Variable).About(strings.TrimLeft(variableFlag, "-"))
	case f.Variable != DefaultVariable && f.Kind != "env":
		return exit.Usagef("%s needs %s=env", variableFlag, kindFlag).About(strings.TrimLeft(variableFlag, "-"))
	}
	return nil
}

// Render returns the list in this format.
func (f Format) Render(l List) []byte {
	if f.NoScheme {
		l.URLs = slices.Clone(l.URLs)
		for i, url := range l.URLs {
			_, l.URLs[i], _ = strings.Cut(url, "://")
		}
	}

	var b bytes.Buffer
	switch f.Kind {
	case "json":
		_ = format.WriteJSON(&b, l) // cannot fail: it has only strings and an ID
	case "env":
		fmt.Fprintf(&b, "%s=%s\n", f.Variable, strings.Join(l.URLs, ","))
	default:
		fmt.Fprintln(&b, strings.Join(l.URLs, ","))
	}

	return b.Bytes()
}
