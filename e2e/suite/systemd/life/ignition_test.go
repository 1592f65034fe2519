package life

import (
	"os"
	"os/exec"
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// The hosts of the kind "ignition" are like Fedora CoreOS: /usr is read-only, elastic-etcd is only a binary, and podman
// runs etcd.

const flatcarPage = "docs/flatcar.md"

// imageVersions are the tags of the images that fcos.bu and the manual name.
var imageVersions = map[string]string{"3.6": "3.6.18", "3.7": "3.7.5"}

// ignite runs Butane and Ignition on contrib's file, with the operator's current secret and version of etcd.
func (l *life) ignite(hosts []*host) {
	dir := l.TempDir()
	l.must(os.WriteFile(dir+"/etcd.secret", []byte(l.workstation.Run("cat", "/root/etcd.secret")), 0o600))

	settings := addresses(l.members, "") + "\n          ELASTIC_ETCD_DEAD_AFTER=5s"
	text := strings.Replace(l.Example("ignition/fcos-fixed.bu", ""), "10.0.0.1,10.0.0.2,10.0.0.3", settings, 1)
	if l.want.minor != l.kind.minor {
		text += "    " + strings.ReplaceAll(page.After(l, flatcarPage, "add the same two files").Text, "\n", "\n    ")
	}
	disk := l.Ignite(dir, text)

	etcdctl, err := exec.LookPath("etcdctl")
	l.must(err)
	for _, h := range hosts {
		h.CopyTree(disk)
		h.Copy(etcdctl, "/usr/bin/etcdctl")
		h.ProtectUsr()
		systemd.EnablePodman(h.Machine)

		h.Write("/etc/systemd/system/pull.service", "[Service]\nType=oneshot\nExecStart=/root/pull\n", 0o644)
		h.Write("/etc/systemd/system/etcd.service.d/pull.conf", pullFirst, 0o644)
		h.Write("/root/pull", "#!/bin/sh\n"+l.offerImage(h), 0o755)
	}
}

const pullFirst = "[Unit]\nWants=pull.service\nAfter=pull.service\n"

// offerImage copies the cluster's version of etcd to a host. It returns the command that takes the place of a pull,
// because the hosts cannot reach a registry.
func (l *life) offerImage(h *host) string {
	etcd, err := etcds.Binary(l.want.minor)
	l.must(err)
	dir := "/srv/etcd-" + l.want.minor
	h.Copy(etcd, dir+"/usr/local/bin/etcd")

	image := "quay.io/coreos/etcd:v" + imageVersions[l.want.minor]
	return "podman image exists " + image + " || tar -C " + dir + " -c . | podman import --quiet - " + image
}

// upgradeImage gives one host after the other the next image.
func (l *life) upgradeImage() {
	commands := page.After(l, flatcarPage, "On Fedora CoreOS, run this on one host after the other").Commands
	for _, h := range l.members {
		commands[0] = l.offerImage(h)
		l.types(h, strings.Join(commands, "\n"))
		l.awaitHealthy()
	}
}
