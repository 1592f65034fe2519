package life

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// kind is a way in which a cluster came to be.
type kind struct {
	name             string
	create           func(*life)
	minor, nextMinor string // of etcd, before and after the upgrade

	// The scripts in testdata that install an initial member and a later host. Without one, a host gets our package of etcd.
	initialHost, laterHost string

	// provision writes the files of a new host to the empty disks of hosts that are off. It is set if all hosts get the
	// same files, which list the addresses of l.members, and have --bootstrap-when-empty.
	provision func(l *life, hosts []*host)

	secretFile    string      // "" for that of setup
	grow          func(*life) // set if new hosts do not run setup
	upgradeByHand func(*life) // set if elastic-etcd upgrade cannot switch this etcd
	lacksSteps    []string

	hasShortCertificates bool

	secretOnlySigns bool
	hasOwnCA        bool // and auth
	hasLoopback     bool
	hasMetricsPort  bool
	hasV2           bool
	hasPatroni      bool
	cutsPower       bool // see TestSystemdLivesWithPowerCuts
}

var kinds = []kind{
	{
		name: "setup", create: (*life).setUp, minor: "3.6", nextMinor: "3.7",
		hasPatroni: true,
	},
	{
		name: "variables", create: (*life).adopt, minor: "3.4", nextMinor: "3.5", // 3.6 has no v2 API
		initialHost: "debian.sh", laterHost: "debian.sh",
		secretOnlySigns: true, hasLoopback: true, hasV2: true, hasPatroni: true,
	},
	{
		name: "yaml", create: (*life).adopt, minor: "3.5", nextMinor: "3.6",
		initialHost: "yaml.sh", laterHost: "yaml.sh",
		secretOnlySigns: true, hasLoopback: true, hasOwnCA: true, hasPatroni: true,
	},
	{
		name: "flags", create: (*life).adopt, minor: "3.6", nextMinor: "3.7",
		initialHost:     "flags.sh",
		secretOnlySigns: true, hasLoopback: true, hasMetricsPort: true,
	},
	{
		name: "moved", create: (*life).adoptAndMoveToTLS, minor: "3.5", nextMinor: "3.6",
		initialHost: "debian.sh",
		hasLoopback: true,
	},
	{
		name: "ignition", create: (*life).provisionAll, minor: "3.6", nextMinor: "3.7",
		provision: (*life).ignite, upgradeByHand: (*life).upgradeImage,
		lacksSteps: append([]string{"detach", "grow"}, stepsWithNewAddresses...),
	},
	{
		name: "hooked", create: (*life).provisionAll, minor: "3.6", nextMinor: "3.7",
		provision: (*life).writeHookedUnit, grow: (*life).growHooked, upgradeByHand: (*life).replaceEtcdBinary,
		secretFile: hookSecret, hasShortCertificates: true,
		lacksSteps: append([]string{"detach"}, stepsWithNewAddresses...),
	},
}

// has reports whether a step can happen to this kind of cluster.
func (k kind) has(s step) bool {
	if s.reinstalls && k.provision == nil {
		return false
	}
	if s.name == "outlive" {
		return k.hasShortCertificates
	}
	return !slices.Contains(k.lacksSteps, s.name)
}

const secretOfSetup = "/etc/elastic-etcd/secret"

func (k kind) secretPath() string { return cmp.Or(k.secretFile, secretOfSetup) }

const (
	tlsPage = "docs/reference/tls-and-auth.md"

	// The flags with which elastic-etcd reaches a cluster that has its own CA.
	loginFlags = " --user root --password-file /etc/etcd.pass"
)

func (l *life) setUp() {
	l.want = values{minor: l.kind.minor, quota: 2 << 30, maxTxnOps: 128}
	l.members = l.newHosts(3)
	l.completesOnAll(l.members, l.setupLine("docs/setup.md", "2. Run the same `setup` command", l.members))

	l.addClient()
	l.startApplications()
}

// adopt starts a cluster and its applications without elastic-etcd, and then adopts it.
func (l *life) adopt() {
	l.want = values{minor: l.kind.minor, quota: 3e9, maxTxnOps: 200}
	line := l.manual("docs/adopt.md", "## Adopt each host") + shortDeadAfter
	if l.kind.hasOwnCA {
		l.createOwnCA()
		l.bootstrapByHand("https")
		l.addClientByHand()
		line = "cp password /tmp && " + line + " --user root --password-file /tmp/password"
	} else {
		l.bootstrapByHand("http")
	}

	l.startApplications()

	if !l.kind.hasOwnCA { // whose line has several commands
		l.interrupt(l.members[0], line, "test -e "+systemd.ConfigFile)
		l.rescue(l.members[0], "")
	}

	for _, h := range l.members {
		h.undo = l.printed(l.completes(h, line), `To undo the adoption.*\s+(.*)`)
	}
}

// createOwnCA makes the operator's CA and root's password.
func (l *life) createOwnCA() {
	if _, err := l.workstation.Try("test", "-x", "/usr/bin/openssl"); err != nil {
		l.Skip("NOT TESTED: the Debian root lacks openssl: delete .cache/rootfs/trixie, and run make rootfs as root")
	}
	systemd.PutFile(l.workstation.Machine, "/usr/lib/ssl/openssl.cnf", "") // the commands must not rely on a distribution's defaults

	l.follow(l.workstation, tlsPage, "### Make certificates")
	l.follow(l.workstation, tlsPage, "Generate one password")
}

func (l *life) bootstrapByHand(scheme string) {
	var initialCluster []string
	for range 3 {
		h := l.boot()
		l.members = append(l.members, h)
		initialCluster = append(initialCluster, fmt.Sprintf("%s=%s://%s:2380", h.Name, scheme, h.Addr))
	}

	for _, h := range l.members {
		l.installEtcd(h, l.kind.initialHost, strings.Join(initialCluster, ","))
	}
	l.typesOnAll(l.members, "systemctl enable --now etcd && sync --file-system /etc")
}

// adoptAndMoveToTLS makes the edits that the manual describes for a cluster that serves http.
func (l *life) adoptAndMoveToTLS() {
	l.adopt()
	editAndRestart := func(edit string) {
		for _, h := range l.members {
			l.types(h, edit)
			l.follow(h, tlsPage, "## Switch on TLS in a running cluster")
		}
	}

	for _, h := range l.members {
		l.follow(h, tlsPage, "### Move a running cluster onto a secret")
	}

	editAndRestart(`sed -i -E '/LISTEN_CLIENT_URLS/s|http:([^,]*)|&,https:\1|g' /etc/default/etcd`)
	editAndRestart("sed -i /PEER_URLS/d /etc/default/etcd")

	l.addClient()
	l.updateApplications()
	editAndRestart(`sed -i /CLIENT_URLS/d /etc/default/etcd && sed -i -e /ENDPOINTS/s/http:/https:/g -e '$aELASTIC_ETCD_CLOSE_HTTP=true' ` + systemd.ConfigFile)

	l.WantContains(l.types(l.anyMember(), "elastic-etcd auth enable"), "restart")
	l.restartApplications()
}

// addClient gives the applications a login and a certificate from the secret.
func (l *life) addClient() {
	h := l.anyMember()
	l.completes(h, l.manual("docs/applications.md", "## Connect Patroni")+" --prefix /service/ --prefix w/ "+cluster.PatroniVersionFlag(cluster.CurrentPatroni))
	l.loadCredentials(h, "/etc/patroni/etcd")
}

// addClientByHand gives the applications a login and a certificate from the operator's CA, and enables auth.
func (l *life) addClientByHand() {
	l.follow(l.workstation, tlsPage, "### Connect an application")
	l.types(l.workstation, `mkdir app; cp ca.pem app; cp patroni.pem app/client.pem; cp patroni-key.pem app/client-key.pem
		openssl rand -hex 16 >app/password
		export ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=patroni.pem ETCDCTL_KEY=patroni-key.pem
		export ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s ETCDCTL_ENDPOINTS=https://`+l.members[0].Addr+`:2379
		etcdctl role add patroni
		etcdctl role grant-permission patroni --prefix=true readwrite /service/
		etcdctl role grant-permission patroni --prefix=true readwrite w/
		etcdctl user add patroni --interactive=false <app/password
		etcdctl user grant-role patroni patroni
		etcdctl user add root --interactive=false <password
		etcdctl auth enable`)
	l.loadCredentials(l.workstation, "/root/app")
}
