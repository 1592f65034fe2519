package trial

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// workDir is the only place where etcd can write. Each trial mounts its own file system there, which no other process
// sees. It hides nothing that etcd needs, because /dev/pts holds only terminals, and it exists on every host, so that
// no directory has to be created and removed.
const workDir = "/dev/pts"

const (
	configName = "etcd.yml"
	configFile = workDir + "/" + configName
	logName    = "log" // how the names of etcd's log files begin
	logPrefix  = workDir + "/" + logName

	credentialPrefix = "credential-" // how the names of the copies of the unit's credentials begin
)

// plan is what the supervisor runs.
type plan struct {
	etcdconf.Invocation
	Program, Dir string
	User         account.Account
	Capabilities uint64            // the unit's AmbientCapabilities=
	Addresses    []netip.Addr      // to add to the private network
	Clients      []string          // the HOST:PORT or the socket at which etcd serves clients
	Certificates map[string][]byte // by their names in workDir
	Protected    []string          // the paths that must be read-only
	FirstPort    []byte            // the host's value of firstPortFile
	IsUnshared   bool              // the supervisor has had to create the namespaces

	listeners []listener // of the real start
	sockets   []string   // the unix sockets of the real start
}

// outcome is the supervisor's reply. The zero value means that etcd has served.
type outcome struct {
	Exit  string // why etcd has exited
	Error string // why the trial says nothing about the settings
}

// firstPortFile has the first port that needs no privilege. Each network namespace has its own.
const firstPortFile = "/proc/sys/net/ipv4/ip_unprivileged_port_start"

func (s Start) isOn(flag string) bool {
	on, _ := strconv.ParseBool(s.Settings.EtcdConf.Get(flag))
	return on
}

// credentialsDir is where systemd puts the credentials of etcd's unit. It ends with a slash.
func (s Start) credentialsDir() string { return "/run/credentials/" + s.Unit.Name + "/" }

func (s Start) binary() string {
	return cmp.Or(s.Program.PackagedBinary, s.Settings.EtcdConf.Program())
}

func newPlan(s Start) (p plan, err error) {
	conf := s.Settings.EtcdConf
	conf.Release = s.Program.Release
	p.Program = s.binary()
	p.Dir = conf.Dir()

	changed, err := p.redirect(s)
	if err != nil {
		return p, err
	}

	if p.Invocation, err = conf.Invocation(clusterOfOne(s, changed), configFile); err != nil {
		return p, err
	}

	switch {
	case s.Unit.Execution.OwnRoot:
		return p, errors.New("etcd runs in a root directory of its own")
	case s.Program.Path == "" && s.Program.PackagedBinary == "", s.Program.Version.Major != 3:
		return p, errors.New("its program is not known to be etcd 3")
	}

	p.Protected = []string{"/"}
	for _, w := range s.writtenPaths() {
		p.Protected = append(p.Protected, w.Path)
	}

	p.FirstPort, _ = os.ReadFile(firstPortFile) // without it, the kernel's default applies
	p.User, err = s.user()
	return p, err
}

// clusterOfOne returns the decision for the trial. changed has the settings that differ from those of the real start.
func clusterOfOne(s Start, changed map[string]string) joiner.EtcdConfig {
	d := s.Settings.BootstrapConfig()
	d.DataDir = workDir + "/data"
	d.WALDir = workDir + "/wal"
	d.InitialAdvertisePeerURLs = []string{"http://127.0.0.1:2380"} // etcd resolves a name, and the trial cannot reach DNS
	d.InitialCluster = []joiner.Peer{{Name: d.Name, URLs: d.InitialAdvertisePeerURLs}}

	d.More = slices.Clone(d.More)
	for _, flag := range slices.Sorted(maps.Keys(changed)) {
		d.More = append(d.More, joiner.Setting{Flag: flag, Value: changed[flag]}) // the last value of a flag wins
	}
	return d
}

// redirect returns the settings that keep etcd away from the files of the host, and fills in the plan's addresses.
func (p *plan) redirect(s Start) (changed map[string]string, err error) {
	conf := s.Settings.EtcdConf
	usesCapnslog := s.Program.Version.Minor < 5 && conf.Get("logger") != "zap"
	rotates := s.Program.Version.Minor >= 5 && s.isOn("enable-log-rotation")
	changed = quickElection(conf.Get("heartbeat-interval"), conf.Get("election-timeout"))
	for _, flag := range conf.Flags() {
		value := strings.ReplaceAll(conf.Get(flag), s.credentialsDir(), workDir+"/"+credentialPrefix)
		switch name := s.issuedFile(value); {
		case name != "":
			value = filepath.Join(workDir, name)
		case flag == "log-outputs" && !usesCapnslog: // capnslog rejects files and the journal
			value = logOutputs(value, rotates)
		case strings.HasPrefix(flag, "listen-") && strings.HasSuffix(flag, "-urls"):
			if value, err = p.listen(flag, value); err != nil {
				return nil, err
			}
		}
		if value != conf.Get(flag) && flag != "config-file" {
			changed[flag] = value
		}
	}

	return changed, nil
}

// quickElection returns short timeouts, because a new etcd waits for up to one election timeout before it elects
// itself. It returns none if etcd might reject the operator's values, so that the trial tests those.
func quickElection(heartbeat, election string) map[string]string {
	const maxElection, minRatio = 50000, 5
	h, heartbeatErr := strconv.ParseUint(cmp.Or(heartbeat, "100"), 0, 32)
	e, electionErr := strconv.ParseUint(cmp.Or(election, "1000"), 0, 32)
	inRange := h > 0 && minRatio*h <= e && e <= maxElection
	if heartbeatErr != nil || electionErr != nil || !inRange {
		return map[string]string{}
	}
	return map[string]string{"heartbeat-interval": "10", "election-timeout": "50"}
}

// logOutputs moves the files in a value of --log-outputs to workDir. It keeps an item that is a directory, or a URL of
// something other than a file, so that etcd rejects it in the trial too. The exception is an etcd that rotates its log:
// it takes such an item for the name of a file, and would write to it.
func logOutputs(list string, rotates bool) string {
	if list == "systemd/journal" { // the supervisor needs etcd's last message, and rotation counts the journal as a file
		return logPrefix
	}

	outputs := strings.Split(list, ",")
	for i, output := range outputs {
		path := startcheck.LogFile(output)
		info, err := os.Stat(path)
		isDir := filepath.IsAbs(path) && err == nil && info.IsDir()
		isFile := rotates || (path != "" && !isDir)
		if isFile && !startcheck.IsLogStream(output) {
			outputs[i] = logPrefix + strconv.Itoa(slices.Index(strings.Split(list, ","), output))
		}
	}

	return strings.Join(outputs, ",")
}

// listen adds the addresses of a list of listen URLs to the plan. Package startcheck checks that the host has them. It
// returns the list with a substitute for each unix socket, because etcd deletes and creates such a file.
func (p *plan) listen(flag, list string) (string, error) {
	urls := strings.Split(list, ",")
	for i, raw := range urls {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil {
			continue // etcd rejects it
		}
		if u.Scheme == "unix" || u.Scheme == "unixs" {
			u = p.replaceSocket(u)
			urls[i] = u.String()
		} else if address, err := netip.ParseAddrPort(strings.Replace(u.Host, "localhost", "127.0.0.1", 1)); err == nil {
			p.listeners = append(p.listeners, listener{Flag: flag, Address: address})
		}

		ip, err := netip.ParseAddr(u.Hostname())
		if ip.Zone() != "" {
			return "", fmt.Errorf("%s names a network interface", raw)
		}
		if err == nil {
			p.Addresses = append(p.Addresses, ip.Unmap())
		}

		switch {
		case !strings.HasPrefix(flag, "listen-client-"):
		case fspath.IsBelow(u.Path, workDir):
			p.Clients = append(p.Clients, u.Path)
		case strings.Trim(u.Port(), "0") != "":
			p.Clients = append(p.Clients, net.JoinHostPort(u.Hostname(), u.Port()))
		}
	}

	return strings.Join(urls, ","), nil
}

// replaceSocket returns a URL that the same versions of etcd accept. etcd 3.4 takes only the form unix://NAME:PORT, which
// cannot name a file in workDir, so a loopback address stands in for that.
func (p *plan) replaceSocket(u *url.URL) *url.URL {
	p.sockets = append(p.sockets, u.Host+u.Path)
	n := slices.Index(p.sockets, u.Host+u.Path)

	if u.Path == "" && strings.Contains(u.Host, ":") {
		return &url.URL{Scheme: strings.Replace(u.Scheme, "unix", "http", 1), Host: fmt.Sprintf("127.0.0.1:%d", firstSocketPort+n)}
	}
	return &url.URL{Scheme: u.Scheme, Path: fmt.Sprintf("%s/socket%d", workDir, n)}
}

// firstSocketPort is above the kernel's ephemeral ports, and far from those that etcd commonly has.
const firstSocketPort = 62379

// issuedFile returns the name of the file at path if the real start issues it from the secret, and "" otherwise.
func (s Start) issuedFile(path string) string {
	name := filepath.Base(path)
	isIssued := slices.Contains([]string{membercerts.CAFile, membercerts.MemberFile, membercerts.MemberKeyFile}, name)
	if certs := s.Settings.Certs; !isIssued || certs == nil || path != certs.Dir.Path(name) {
		return ""
	}
	return name
}

// issue returns certificates like those of the real start, which replaces any that are missing or have expired.
func issue(h *membercerts.Host) (map[string][]byte, error) {
	if h == nil {
		return nil, nil
	}

	key, err := secret.NewKey()
	if err != nil {
		return nil, err
	}

	cert, err := h.CAs[0].Issue(secret.Member(h.Names...), &key.PublicKey, time.Now(), time.Minute)
	if err != nil {
		return nil, err
	}

	keyPEM, err := secret.KeyPEM(key)
	return map[string][]byte{membercerts.CAFile: h.CAs.PEM(), membercerts.MemberFile: secret.CertificatePEM(cert), membercerts.MemberKeyFile: keyPEM}, err
}
