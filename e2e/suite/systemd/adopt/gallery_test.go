package adopt

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// shape is one way in which a distribution or a tool installs etcd on a host. Its files are in
// e2e/testdata/gallery/NAME.txtar.
type shape struct {
	name      string
	like      string // another shape whose files this one inherits, unless it replaces them
	version   string // a version of etcd that the real distribution or tool ships
	program   string // where etcd is installed; "" if it is in an image of docker
	unit      string
	member    string
	dataDir   string
	tls       tlsMode
	auth      bool
	immutable bool // /usr is read-only, so elastic-etcd is one file in /opt/bin

	// What such a host needs, according to docs/adopt.md.
	adoptFlags    string
	dockerOptions string // after "docker run" in /usr/local/bin/etcd
}

type tlsMode int

const (
	noTLS    tlsMode = iota
	caOnly           // etcd requires certificates from a trusted CA, but does not use them as logins
	certAuth         // --client-cert-auth
)

var shapes = []shape{
	{name: "debian", version: "3.4", program: "/usr/bin/etcd", unit: "etcd", member: "m1", dataDir: "/var/lib/etcd/default"},
	{name: "fedora", version: "3.5", program: "/usr/bin/etcd", unit: "etcd", member: "m1", dataDir: "/var/lib/etcd/default.etcd"},
	{name: "pgdg", version: "3.7", program: "/usr/bin/etcd", unit: "etcd", member: "m1", dataDir: "/var/lib/etcd/default.etcd"},
	{
		name: "pigsty", version: "3.6", program: "/usr/bin/etcd", unit: "etcd", member: "etcd-1", dataDir: "/data/etcd", tls: caOnly, auth: true,
		adoptFlags: "--user=root --password-file=/etc/etcd/etcd.pass",
	},
	{name: "autobase", version: "3.5", program: "/usr/local/bin/etcd", unit: "etcd", member: "m1", dataDir: "/var/lib/etcd", tls: certAuth},
	{name: "kubespray-host", version: "3.6", program: "/usr/local/bin/etcd", unit: "etcd", member: "etcd1", dataDir: "/var/lib/etcd", tls: certAuth},
	{
		name: "kubespray-docker", like: "kubespray-host", version: "3.5", unit: "etcd", member: "etcd1", dataDir: "/var/lib/etcd", tls: certAuth,
		dockerOptions: "-e ETCD_INITIAL_CLUSTER -e ETCD_INITIAL_CLUSTER_STATE",
	},
	{name: "flags", version: "3.6", program: "/usr/local/bin/etcd", unit: "etcd", member: "m1", dataDir: "/var/lib/etcd", tls: certAuth},
	{name: "flatcar", version: "3.5", unit: "etcd-member", member: "m1", dataDir: "/var/lib/etcd", immutable: true},
	{name: "flatcar-flags", like: "flatcar", version: "3.5", unit: "etcd-member", member: "m1", dataDir: "/var/lib/etcd", immutable: true},
}

// TestSystemdGallery tests each kind of host in docs/adopt.md with its original files. The host and two other members
// bootstrap a cluster without elastic-etcd. While a client writes, the host is adopted, is restarted, and loses its
// data. Then it saves a snapshot.
func TestSystemdGallery(t *testing.T) {
	slots.Parallel(t)
	for _, s := range shapes {
		t.Run(s.name, func(t *testing.T) {
			slots.Parallel(t)
			h := newShapedHost(t, s)
			files, clusterID := h.fingerprint(), h.clusterID()
			writer := h.startWriter()

			h.adopts(writer)
			h.restarts()
			if s.dockerOptions != "" {
				h.hasFiles(files)
				h.addsDockerOptions()
				files = h.fingerprint()
			}

			h.isValid()
			h.rejoins()
			h.savesSnapshot(clusterID)

			h.hasAll(writer.Stop())
			if got := h.clusterID(); got != clusterID {
				t.Errorf("the host is in cluster %x, and was in %x", got, clusterID)
			}

			h.hasFiles(files)
		})
	}
}

// adopts checks that the adoption leaves etcd alone.
func (h *shapedHost) adopts(w *systemd.KeyWriter) {
	h.Helper()
	before := h.etcdPID()
	h.waitWrite(w)
	said := h.types("elastic-etcd adopt --yes " + h.adoptFlags)
	if h.dockerOptions != "" && strings.Count(said, h.dockerOptions) != 1 {
		h.Errorf("adopt does not ask for %s once", h.dockerOptions)
	}
	h.waitWrite(w)
	if after := h.etcdPID(); after != before {
		h.Fatalf("etcd is process %s, and was %s", after, before)
	}
}

// restarts checks that elastic-etcd decides the next start, and that the member stays the same.
func (h *shapedHost) restarts() {
	h.Helper()
	id, pid := h.waitVoter(0), h.etcdPID()
	h.types("systemctl restart " + h.unit)
	if got := h.waitVoter(0); got != id || h.etcdPID() == pid {
		h.Fatalf("member %x with process %s has become member %x with process %s", id, pid, got, h.etcdPID())
	}
	h.decided("resume-member")
}

// addsDockerOptions does what check-config asks for.
func (h *shapedHost) addsDockerOptions() {
	h.Helper()
	if want := "add " + h.dockerOptions + " after docker run in /usr/local/bin/etcd:2"; !strings.Contains(h.types("elastic-etcd check-config"), want) {
		h.Fatalf("check-config does not say %q", want)
	}
	h.m.Run("sed", "-i", "2s/docker run/& "+h.dockerOptions+"/", "/usr/local/bin/etcd")
}

func (h *shapedHost) isValid() {
	h.Helper()
	if said := h.types("elastic-etcd check-config"); strings.Count(said, "warning:") > strings.Count(said, "etcd never compacts") { // the packages set no compaction
		h.Errorf("check-config warns: %s", said)
	}
}

func (h *shapedHost) hasFiles(want string) {
	h.Helper()
	if got := h.fingerprint(); got != want {
		h.Errorf("the operator's files are\n%s\nand were\n%s", got, want)
	}
}

// rejoins boots the host with an empty data dir. Its files still say that the cluster is new.
func (h *shapedHost) rejoins() {
	h.Helper()
	old := h.waitVoter(0)
	h.m.Shell("echo ELASTIC_ETCD_DEAD_AFTER=3s >>" + systemd.ConfigFile) // a minute is too long here
	h.m.Run("systemctl", "stop", h.unit)
	h.m.Run("find", h.dataDir, "-mindepth", "1", "-delete")
	h.m.Reboot()
	h.waitVoter(old)
	h.decided("join-listed")
}

func (h *shapedHost) savesSnapshot(clusterID uint64) {
	h.Helper()
	h.types("elastic-etcd snapshot save")
	if said := h.types("elastic-etcd snapshot check /var/backups/etcd"); !strings.Contains(said, fmt.Sprintf("%x", clusterID)) {
		h.Errorf("the snapshot is not of cluster %x", clusterID)
	}
}

// types runs a command line that must succeed.
func (h *shapedHost) types(line string) string {
	h.Helper()
	out, err := h.m.Try("sh", "-c", "PATH=$PATH:/opt/bin; "+line)
	if err != nil {
		h.Fatal(err)
	}
	h.Logf("# %s\n%s", line, out)
	return out
}

// decided checks that the journal of this boot contains a decision with this reason.
func (h *shapedHost) decided(reason string) {
	h.Helper()
	h.m.Run("journalctl", "--sync")
	if h.m.Run("journalctl", "--quiet", "ELASTIC_ETCD_REASON="+reason) == "" {
		h.Fatalf("no start had the reason %s", reason)
	}
}

// etcdPID returns the process ID of the etcd server. If a shell or docker starts it, that is not the unit's main
// process.
func (h *shapedHost) etcdPID() string {
	h.Helper()
	return strings.TrimSpace(h.m.Shell(`for p in /proc/[0-9]*; do if [ -e $p/exe ] && read -r name <$p/comm && [ "$name" = etcd ]; then echo ${p#/proc/}; fi; done 2>/dev/null`))
}

// waitVoter waits until the host's etcd is one of three voters, but not the member old. It
// returns its ID.
func (h *shapedHost) waitVoter(old uint64) (id uint64) {
	h.Helper()
	h.waitFor("etcd to be a voter", func(ctx context.Context) error {
		list, err := h.own.MemberList(ctx)
		if err != nil {
			return err
		}
		if id = list.Header.MemberId; id == old {
			return errors.New("the old member answers")
		}
		return threeVoters(list.Members, id, h.member)
	})
	return id
}

func threeVoters(members []*etcdserverpb.Member, id uint64, name string) error {
	for _, m := range members {
		if len(members) != 3 || m.IsLearner || m.Name == "" || m.ID == id && m.Name != name {
			return fmt.Errorf("the members are %v", members)
		}
	}
	return nil
}

func (h *shapedHost) clusterID() (id uint64) {
	h.Helper()
	h.waitFor("the ID of the cluster", func(ctx context.Context) error {
		got, err := h.own.Get(ctx, "any")
		if err == nil {
			id = got.Header.ClusterId
		}
		return err
	})
	return id
}
