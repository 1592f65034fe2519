package etcdauth

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Issued is what an application needs to use a cluster.
type Issued struct {
	Client    Client
	Out       Out
	Password  string // "" if the directory does not have it
	Endpoints []string
	Auth      Auth
	Etcd      joiner.Version
	Secret    string // the ID of the secret that signed the certificate
	Expires   time.Time
	// InstalledIn is where the application will find the files. If it is empty, that is Out.
	InstalledIn Out
	Balancer    string // the URL of a load balancer, or ""
	// CurrentPatroni means that the application is known not to be an old Patroni.
	CurrentPatroni bool
	// Revokes means that the client has replaced one with another password, or with keys that it may no longer read.
	Revokes bool
	// RevokedAt is when an earlier run has done that, or zero.
	RevokedAt time.Time

	namespace          string   // the lines that set Patroni's namespace
	formerLogins       bool     // certificates of an earlier client can log in as this one
	targets            []string // the scrape targets for Prometheus
	accessWithoutLogin string   // see accessWithoutLogin
}

// OmitNamespace leaves Patroni's namespace out of the settings, because its configuration has the right one.
func (i *Issued) OmitNamespace() { i.namespace = "" }

// The notes on a client without a password, and on the flags for kube-apiserver.
const (
	grpcOnlyNote   = "It needs no password, and works only over gRPC: the JSON gateway, which Patroni uses, refuses it."
	compactionNote = "Only root may compact, so etcd must do that itself: check-config on a member warns if it does not."
)

// prefixNote returns lines of advice on a prefix that may be too narrow, unless a warning already says so.
func (i Issued) prefixNote() string {
	if i.Client.traefikWarning().Text != "" {
		return ""
	}
	return i.Client.slashNote()
}

// Text returns the configuration for Patroni or kube-apiserver and for etcdctl, or for Prometheus if the client is for metrics only.
func (i Issued) Text() string {
	if i.Client.MetricsOnly {
		return i.textForMetrics()
	}

	var b strings.Builder
	b.WriteString(i.heading())
	if lines := i.patroni(); lines != "" {
		fmt.Fprintf(&b, "# and make the application's Unix user their owner: chown -R postgres %s\n\n# For patroni.yml:\n%s",
			format.ShellWord(string(i.installDir())), lines)
	} else {
		b.WriteString("# and make the application's Unix user their owner.\n")
	}

	if i.Client.NoPassword {
		b.WriteString("# " + grpcOnlyNote + "\n")
	}

	if flags := i.kubeAPIServer(); flags != "" {
		b.WriteString("\n# For kube-apiserver. " + compactionNote + "\n" + flags)
	}

	return b.String() + i.notesAndEtcdctl()
}

// MayBePatroni reports whether the client has keys in Patroni's default namespace.
func (c Client) MayBePatroni() bool {
	return slices.ContainsFunc(c.Rights, func(r Right) bool { return strings.HasPrefix(r.Key, "/service") })
}

// GeneralText is like Text, for a person whose application is not known to be Patroni. It has the settings that every
// client library asks for, instead of those for patroni.yml.
func (i Issued) GeneralText() string {
	if i.Client.MetricsOnly || i.Client.NoPassword {
		return i.Text()
	}

	var b strings.Builder
	b.WriteString(i.heading())
	b.WriteString("# and make the application's Unix user their owner.\n\n# For the application:\n")
	setting := func(name, value string) { fmt.Fprintf(&b, "%-16s%s\n", name+":", value) }
	setting("endpoints", strings.Join(i.urls(), ","))
	setting("CA file", i.installDir().path(caFile))
	setting("certificate", i.installDir().path(certFile))
	setting("private key", i.installDir().path(keyFile))
	setting("user", i.Client.Name)
	if i.Password != "" {
		setting("password file", i.installDir().path(passwordFile))
	}

	b.WriteString(i.notesAndEtcdctl())
	if i.patroni() != "" {
		b.WriteString("\n# If this client is Patroni, add --patroni-version to print the lines for patroni.yml.\n")
	}

	return b.String()
}

// heading ends in the middle of a sentence, because the owner of the files depends on the application.
func (i Issued) heading() string {
	return fmt.Sprintf("# client %s: %s\n# Its files are in %s.\n# Copy them to %s on the application's hosts,\n",
		i.Client.Name, i.Client.Describe(), i.Out, cmp.Or(i.InstalledIn, "that path"))
}

func (i Issued) notesAndEtcdctl() (text string) {
	if note := i.prefixNote(); note != "" {
		text = "\n# " + strings.ReplaceAll(note, "\n", "\n# ") + "\n"
	}
	return text + "\n# For etcdctl:\n" + i.etcdctl() + "\n"
}

// patroni returns the lines for patroni.yml, or "" for a client with which Patroni cannot work.
//
// Without use_proxies, an old Patroni lists the members before it logs in, which etcd rejects since 3.4.42, 3.5.28 and
// 3.6.9. The setting is printed for older versions of etcd too, because otherwise a later etcd update would break
// Patroni.
func (i Issued) patroni() string {
	if len(i.Client.writablePaths()) == 0 || i.Password == "" {
		return ""
	}

	var b strings.Builder
	b.WriteString(i.namespace)
	hosts := strings.ReplaceAll(strings.Join(i.urls(), ","), "https://", "")
	fmt.Fprintf(&b, "etcd3:\n  hosts: %s\n  protocol: https\n", yamlString(hosts))
	switch {
	case i.Balancer != "":
		b.WriteString("  use_proxies: true  # every Patroni needs it behind a load balancer, or it connects to the members directly\n")
	case !i.CurrentPatroni:
		b.WriteString("  use_proxies: true  # " + patroni.Old + " needs it, and then uses only these hosts; see --patroni-version\n")
	}

	for _, line := range [][2]string{{"cacert", i.installDir().path(caFile)}, {"cert", i.installDir().path(certFile)}, {"key", i.installDir().path(keyFile)}} {
		fmt.Fprintf(&b, "  %s: %s\n", line[0], yamlString(line[1]))
	}

	indent := "  "
	switch {
	case i.Auth.On, i.CurrentPatroni:
	case i.Etcd.Major == 3 && i.Etcd.Minor >= 6:
		indent = "  # "
		b.WriteString("  # Add the login when auth is switched on. Until then, " + patroni.Old + " does not start with it.\n")
	default:
		b.WriteString("  # While auth is off, " + patroni.Old + " starts with this login only up to etcd 3.5.\n")
	}

	fmt.Fprintf(&b, "%susername: %s\n%[1]spassword: %[3]s\n", indent, yamlString(i.Client.Name), yamlString(i.Password))
	return b.String()
}

// yamlString always quotes, because YAML would read a name such as no or 1 as a boolean or a number. Go's escape
// sequences are valid in YAML too.
func yamlString(s string) string { return strconv.Quote(s) }

// etcdctl returns a command that reads the client's keys, or "" if it has no login.
func (i Issued) etcdctl() string {
	if i.Client.MetricsOnly {
		return ""
	}

	a := etcdctl.Access{
		Endpoint:    strings.Join(i.urls(), ","),
		CA:          i.installDir().path(caFile),
		Cert:        i.installDir().path(certFile),
		Key:         i.installDir().path(keyFile),
		ByVariables: true,
	}
	if !i.Client.NoPassword {
		a.User = i.Client.Name
	}

	if i.Password != "" {
		a.PasswordFile = i.installDir().path(passwordFile)
	}

	if n := slices.IndexFunc(i.Client.Rights, func(r Right) bool { return r.Prefix }); n >= 0 {
		return a.Command("get --prefix -- " + format.ShellWord(i.Client.Rights[n].Key))
	}

	return a.Command("endpoint health")
}

// IssuedJSON is the output of client add -o json, which docs/reference/json.md documents.
type IssuedJSON struct {
	Client
	Auth         bool      `json:"auth"`
	Endpoints    []string  `json:"endpoints"`
	Balancer     *string   `json:"balancer"`
	CA           string    `json:"cacert"`
	Cert         string    `json:"cert"`
	Key          string    `json:"key"`
	PasswordFile *string   `json:"password_file"`
	InstalledIn  string    `json:"installed_in"`
	Secret       string    `json:"signed_by"`
	Expires      time.Time `json:"certificate_ends"`
	Patroni      *string   `json:"patroni"`
	Kubernetes   *string   `json:"kube_apiserver"`
	Etcdctl      string    `json:"etcdctl"`
	Prometheus   *string   `json:"prometheus"`
}

// JSON returns the same information as Text, for -o json.
func (i Issued) JSON() IssuedJSON {
	doc := IssuedJSON{
		Client:      i.Client,
		Auth:        i.Auth.On,
		Endpoints:   i.Endpoints,
		Balancer:    format.OrNull(i.Balancer),
		CA:          i.Out.path(caFile),
		Cert:        i.Out.path(certFile),
		Key:         i.Out.path(keyFile),
		InstalledIn: string(i.installDir()),
		Secret:      i.Secret,
		Expires:     i.Expires,
		Patroni:     format.OrNull(i.patroni()),
		Etcdctl:     i.etcdctl(),
		Prometheus:  format.OrNull(i.prometheus()),
		Kubernetes:  format.OrNull(i.kubeAPIServer()),
	}
	if i.Password != "" {
		doc.PasswordFile = new(i.Out.path(passwordFile))
	}

	return doc
}

// UseBalancer replaces the members' URLs in a client's settings by that of a load balancer, and reports whether it did.
// It takes the first of the names that the connected member's certificate is valid for. The port stays the same.
func (c *Cluster) UseBalancer(i *Issued, names []string) bool {
	member, err := url.Parse(voterURL(c.Status.Cluster))
	if err != nil {
		return false
	}
	for _, name := range names {
		if c.voterCert.Load().VerifyHostname(name) == nil {
			i.Balancer = "https://" + net.JoinHostPort(name, member.Port())
			return true
		}
	}
	return false
}

// BalancerURL returns the URL of the load balancer at HOST or HOST:PORT. It refuses a host that the connected member's
// certificate is not valid for, because the application would reject the members.
func (c *Cluster) BalancerURL(ctx context.Context, address string) (string, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		name = strings.Trim(address, "[]")
		port = ""
	}

	if _, err := strconv.ParseUint(port, 10, 16); port != "" && err != nil {
		return "", exit.Usagef("--load-balancer=%s is not HOST or HOST:PORT", address)
	}

	member, err := url.Parse(voterURL(c.Status.Cluster))
	if err != nil {
		return "", exit.Unexpected(err)
	}

	err = retry(ctx, "read a member's certificate", func(ctx context.Context) error {
		_, err := c.authIsOn(ctx) // any request makes the TLS handshake
		return err
	})
	if err != nil {
		return "", err
	}

	if err := c.voterCert.Load().VerifyHostname(name); err != nil {
		return "", exit.Refused(fmt.Errorf("--load-balancer=%s: %w: add this name to cert-names with elastic-etcd config set, "+
			"or to the hosts' own --cert-names, and wait a minute", address, err))
	}

	return "https://" + net.JoinHostPort(name, cmp.Or(port, member.Port())), nil
}

// urls returns the URLs for the application's settings.
func (i Issued) urls() []string {
	if i.Balancer != "" {
		return []string{i.Balancer}
	}
	return i.Endpoints
}

// InstalledIn validates --installed-in, the directory in which the application will find its files. An empty value
// means the same directory as --out.
func InstalledIn(dir string) (Out, error) {
	switch {
	case dir == "":
		return "", nil
	case !filepath.IsAbs(dir) || format.Printable(dir) != dir:
		return "", exit.Usagef("--installed-in=%q must be an absolute path that can be printed, such as /etc/patroni/etcd", dir)
	case filepath.Clean(dir) == "/":
		return "", exit.Usagef("--installed-in=%s must be a directory that holds only the client's files, such as /etc/patroni/etcd", dir)
	}
	return Out(filepath.Clean(dir)), nil
}

// installDir returns the directory that the printed paths refer to.
func (i Issued) installDir() Out { return cmp.Or(i.InstalledIn, i.Out) }

// Warnings returns the reasons why the printed configuration may not do what the operator expects.
func (i Issued) Warnings() (all []advice.Warning) {
	if closed := restrictedParent(string(i.installDir())); closed != "" {
		all = append(all, advice.Warning{Text: fmt.Sprintf("the printed paths lead through %s, which other users cannot enter, "+
			"so the application may be unable to read its files. To print the paths that you will copy them to, "+
			"add an option such as --installed-in=/etc/%s/etcd", closed, format.ShellWord(i.Client.Name))})
	}

	if i.Client.MetricsOnly && i.accessWithoutLogin != "" {
		all = append(all, advice.Warning{Text: fmt.Sprintf("in this cluster, even the certificate of %s %s. "+
			"To scrape without a certificate, give etcd an http URL in --listen-metrics-urls", i.Client.Name, i.accessWithoutLogin)})
	}

	if warning := i.Client.traefikWarning(); warning.Text != "" {
		all = append(all, warning)
	} else if warning := i.Client.kubernetesWarning(); warning.Text != "" {
		all = append(all, warning)
	}

	if i.formerLogins {
		all = append(all, advice.Warning{Text: fmt.Sprintf("every earlier certificate with which %s could log in has these rights too, "+
			"until the secret is rotated. To lock those certificates out, remove this client and choose another name", i.Client.Name)})
	}

	return all
}

// restrictedParent returns a parent directory of dir that only its owner or group can enter, or "" if there is none.
func restrictedParent(dir string) string {
	target, _ := filepath.EvalSymlinks(dir) // "" if it exists only on the application's hosts
	for _, path := range []string{dir, target} {
		for filepath.IsAbs(path) && path != "/" {
			path = filepath.Dir(path)
			if info, err := os.Stat(path); err == nil && info.Mode()&0o001 == 0 {
				return path
			}
		}
	}
	return ""
}
