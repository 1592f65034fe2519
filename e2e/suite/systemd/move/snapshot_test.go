package move

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdMoveKubeadm moves an etcd with the certificates and the flags from kubeadm to a cluster from setup that
// includes the same host. There is no kubelet, so the test runs the command of each manifest in a transient unit.
func TestSystemdMoveKubeadm(t *testing.T) {
	kubeadm, apiserver := installed(t, "kubernetes", "kubeadm"), installed(t, "kubernetes", "kube-apiserver")
	s := newSite(t, "3.6")
	first := s.hosts[0]
	first.Copy(kubeadm, "/usr/bin/kubeadm")
	first.Copy(apiserver, "/usr/bin/kube-apiserver")
	// With the version in the file, kubeadm does not look it up.
	systemd.PutFile(first, "/root/kubeadm.yaml", `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: `+first.Addr+`}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.0
`)
	s.Shell(first, `for phase in "certs all" "etcd local" "control-plane apiserver"; do
		kubeadm init phase $phase --config kubeadm.yaml >/dev/null || exit; done`, "0")
	startPod(first, "etcd", systemd.PackagesDir+"/3.6/etcd")
	startPod(first, "kube-apiserver", "kube-apiserver")
	const api = "curl --noproxy '*' -fsSk --cert /etc/kubernetes/pki/apiserver-kubelet-client.crt " +
		"--key /etc/kubernetes/pki/apiserver-kubelet-client.key https://127.0.0.1:6443"
	const configMaps = api + "/api/v1/namespaces/default/configmaps"
	systemd.RetryScript(first, configMaps+` --json '{"metadata":{"name":"before"}}'`)

	s.follow(first, "take away the manifest of kube-apiserver")
	first.Run("systemctl", "stop", "pod-kube-apiserver")
	s.follow(first, "On one old host, save a snapshot")
	s.follow(first, "stop etcd so that it stays off")
	first.Run("systemctl", "stop", "pod-etcd")
	s.follow(first, "wait until that etcd has exited")
	printed := s.restore()

	flags := regexp.MustCompile(`(?m)^--etcd-.*`).FindAllString(printed, -1)
	first.Shell(`sed -i -e '/- --etcd-/d' -e '/- kube-apiserver$/a\    - ` + strings.Join(flags, `\n    - `) +
		`' /etc/kubernetes/kube-apiserver.yaml`)
	s.follow(first, "and move the manifest back")
	startPod(first, "kube-apiserver", "kube-apiserver")
	systemd.RetryScript(first, api+"/readyz")
	s.Shell(first, configMaps+` --json '{"metadata":{"name":"after"}}' >/dev/null && `+
		configMaps+" | grep '\"name\"'", "0", `"before"`, `"after"`)
	first.Run("test", "-s", "/var/lib/etcd.old/member/snap/db")
}

// startPod runs a program with the flags in the manifest of a static pod.
func startPod(m *machine.Machine, name, program string) {
	m.Shell("systemd-run --collect --property=KillSignal=KILL --unit=pod-" + name + " " + program +
		` $(sed -n 's/^    - --/--/p' /etc/kubernetes/manifests/` + name + ".yaml | sed 's/RBAC/AlwaysAllow/')")
}

// restore takes the steps from the restore of the snapshot to the new user, and returns what the last of them prints.
func (s *site) restore() string {
	s.Helper()
	s.follow(s.hosts[0], "Copy the snapshot to the first new host")
	for _, m := range s.hosts[1:] {
		s.follow(m, "Set up the other hosts, which join the first")
	}
	s.WantVoters(s.hosts...)
	return s.follow(s.hosts[0], "and enable auth. The pod of")
}

// TestSystemdMoveSnapshotOf33 moves the v3 keys of an etcd 3.3 with auth to a cluster from setup. The hosts either
// keep the old etcd and its unit, or have neither, like new hosts.
func TestSystemdMoveSnapshotOf33(t *testing.T) {
	slots.Parallel(t)
	t.Run("kept", func(t *testing.T) { moveSnapshotOf33(t, "true") })
	t.Run("removed", func(t *testing.T) {
		moveSnapshotOf33(t, "rm /usr/bin/etcd /usr/lib/systemd/system/etcd.service; systemctl daemon-reload")
	})
}

func moveSnapshotOf33(t *testing.T, prepare string) {
	etcd33 := installed(t, "etcd33", "etcd")
	s := newSite(t, "3.5")
	first := s.hosts[0]
	s.startEtcd33(etcd33)
	s.Shell(first, "etcdctl --command-timeout=30s put /registry/city Heidelberg", "0")
	s.Shell(first, `echo test >password; for args in "user add root:test" "auth enable"; do
		etcdctl --command-timeout=30s $args; done`, "0", "Authentication Enabled")
	s.Shell(first, "elastic-etcd snapshot save --dir /root/move --user root --password-file password "+
		"--endpoints http://"+first.Addr+":2379", "0")
	s.followOnAll("On each old etcd host, stop etcd")
	for _, m := range s.hosts {
		m.Shell(prepare)
	}
	s.restore()
	for _, m := range s.hosts {
		s.WantEtcdProgram(m, systemd.PackagesDir+"/3.5/etcd")
		s.Shell(m, `eval "$(elastic-etcd client env)"; etcdctl get /registry/city`, "0", "Heidelberg")
	}
}
