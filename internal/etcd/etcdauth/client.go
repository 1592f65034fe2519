package etcdauth

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/authpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Client is an application that uses the cluster. It has an etcd user, and a role of the same name.
type Client struct {
	Name   string   `json:"name"`
	Roles  []string `json:"roles"`
	Rights []Right  `json:"rights"`
	// NoPassword reports that the client logs in with the common name of its certificate.
	NoPassword bool `json:"no_password"`
	// MetricsOnly reports that the client cannot log in at all, and uses its certificate only to scrape metrics.
	MetricsOnly bool `json:"metrics_only"`
}

// Right is a permission for the keys from Key up to End, or for Key alone if End is "".
type Right struct {
	Key    string `json:"key"`
	End    string `json:"end"`
	Prefix bool   `json:"prefix"` // the range is all keys that begin with Key
	Access string `json:"access"` // read, write or readwrite
}

const (
	read      = "read"
	readWrite = "readwrite"
)

func rightOf(p *authpb.Permission) Right {
	key, end := string(p.Key), string(p.RangeEnd)
	return Right{Key: key, End: end, Prefix: end == clientv3.GetPrefixRangeEnd(key), Access: strings.ToLower(p.PermType.String())}
}

// String formats a right for display.
func (r Right) String() string {
	keys := format.ShellWord(r.Key)
	switch {
	case r.Prefix:
		keys += "*"
	case r.End != "":
		keys += " to " + format.ShellWord(r.End)
	}
	return format.Printable(r.Access + " " + keys)
}

// Describe summarizes what the client is allowed to do.
func (c Client) Describe() string {
	var words []string
	for _, r := range c.Rights {
		words = append(words, r.String())
	}

	switch {
	case slices.Contains(c.Roles, root):
		return "everything"
	case len(words) == 0 && c.MetricsOnly:
		return "metrics only"
	case len(words) == 0:
		return "nothing"
	}

	if c.NoPassword {
		return strings.Join(words, ", ") + " (logs in with its certificate)"
	}

	return strings.Join(words, ", ")
}

// validName matches the name of a client. It excludes the colon, at which etcdctl splits a login, and is limited to
// the maximum length of an X.509 organization.
var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)

func checkName(name string) error {
	if !validName.MatchString(name) {
		return exit.Usagef("%q is not a valid client name: use up to 64 letters, digits and ._@-, beginning with a letter or digit", name)
	}
	return nil
}

// CheckReserved rejects the common names that are used in the hosts' certificates. The JSON gateway calls etcd with
// the member's certificate, so if a user had the members' common name, every gateway request without a login would
// run as that user.
func CheckReserved(name string) error {
	if name == secret.AdminName || name == secret.MemberName {
		return exit.Usagef("%s is reserved for the certificates of the hosts: choose another name", name)
	}
	return nil
}

// NewClientOf validates the name and the prefixes that the operator asked for, and returns the client.
func NewClientOf(name string, prefixes []string, readOnly bool) (Client, error) {
	c := Client{Name: name, Roles: []string{name}}
	if err := checkName(name); err != nil {
		return c, err
	}

	if len(prefixes) == 0 {
		return c, exit.Usagef("no --prefix: pass the prefix of the keys that %s may use, such as --prefix=/%[1]s/", name)
	}

	access := readWrite
	if readOnly {
		access = read
	}

	for _, p := range prefixes {
		if err := checkPrefix(p); err != nil {
			return c, err
		}
		if r := (Right{Key: p, End: clientv3.GetPrefixRangeEnd(p), Prefix: true, Access: access}); !slices.Contains(c.Rights, r) {
			c.Rights = append(c.Rights, r)
		}
	}

	return c, CheckReserved(name)
}

func checkPrefix(p string) error {
	switch {
	case p == "":
		return exit.Usagef("--prefix is empty, which would cover all keys: pass a prefix such as /service/, or / for all keys that begin with a slash")
	case strings.HasPrefix(ReservedPrefix, p) || strings.HasPrefix(p, ReservedPrefix):
		return exit.Usagef("--prefix=%q covers keys below %s, which the hosts use to coordinate membership changes: choose another prefix", p, ReservedPrefix)
	case !utf8.ValidString(p) || format.Printable(p) != p:
		return exit.Usagef("--prefix=%q has a character that cannot be printed", p)
	}
	return nil
}

func rightsNotIn(rights, others []Right) []Right {
	return filter.Drop(rights, func(r Right) bool { return slices.Contains(others, r) })
}
