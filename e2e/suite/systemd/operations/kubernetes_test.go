//go:build tour

package operations

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	kubectl = "kubectl --kubeconfig=/root/kubeconfig --cache-dir=/root/cache --namespace=shop "
	// listUIDs also shows the value of the Secret, and any deletion mark.
	listUIDs = kubectl + "get ns,crd,widgets,secrets,pvc,deploy,rs,svc --field-selector=metadata.name!=displaced --no-headers " +
		"-o custom-columns=:kind,:metadata.name,:metadata.uid,:metadata.deletionTimestamp,:data.password"
)

// TestOperationsKubernetesUndo deletes objects with kubectl, and runs the undo that snapshot log offers.
func TestOperationsKubernetesUndo(t *testing.T) {
	controllers := findProgram(t, "kubernetes", "kube-controller-manager")
	client := findProgram(t, "kubectl", "kubectl")
	f, m := hostWith(t, "kubernetes", "kube-apiserver")
	m.Copy(controllers, "/usr/bin/kube-controller-manager")
	m.Copy(client, "/usr/bin/kubectl")
	m.Copy("testdata/control-plane.sh", "/root/control-plane.sh")
	m.Copy("testdata/objects.yaml", "/root/objects.yaml")

	f.Shell(m, `eval "$(elastic-etcd client env)"; sh control-plane.sh --etcd-prefix=/clusters/a --etcd-servers=$ETCDCTL_ENDPOINTS \
		--etcd-cafile=$ETCDCTL_CACERT --etcd-certfile=$ETCDCTL_CERT --etcd-keyfile=$ETCDCTL_KEY --advertise-address=`+m.Addr, "0")
	systemd.RetryScript(m, "curl --noproxy '*' -fsk -H 'Authorization: Bearer token' https://127.0.0.1:6443/readyz")
	systemd.RetryScript(m, kubectl+"--namespace= apply --validate=false -f /root/objects.yaml")
	systemd.RetryScript(m, kubectl+"get pods | grep web-")
	want := m.Shell(listUIDs)

	for _, c := range []struct{ deleted, meanwhile, says string }{
		{deleted: "pvc data", says: "Restored 1 key"},
		{deleted: "deployment web", says: "Restored 2 keys"},
		{deleted: "crd widgets.example.com", says: "Restored 2 keys"},
		{
			deleted: "namespace shop",
			meanwhile: kubectl + "-n other delete configmap obsolete && " +
				kubectl + "-n other create service nodeport rival --tcp=80 --node-port=30080",
			says: "displaced  (another Service has",
		},
	} {
		f.Shell(m, kubectl+"delete "+c.deleted, "0")
		undo := regexp.MustCompile(`elastic-etcd restore .*`).FindString(m.Shell("elastic-etcd snapshot log /clusters/a/"))
		m.Shell(c.meanwhile)

		f.Shell(m, undo+" --yes", "0", c.says)
		awaitControllers(m)
		if got := m.Shell(listUIDs); got != want {
			t.Fatalf("after the undo for %s, the objects are:\n%s\nwant:\n%s", c.deleted, got, want)
		}
	}

	f.Shell(m, kubectl+"-n other get configmap obsolete", "1", "NotFound")
}

// awaitControllers waits until the garbage collector has handled an object that is newer than the restored ones, and until
// the Deployment has a Pod.
func awaitControllers(m *machine.Machine) {
	const garbage = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"garbage",
		"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"none","uid":"0"}]}}`

	systemd.RetryScript(m, "echo '"+garbage+"' | "+kubectl+"create --validate=false -f -")
	systemd.RetryScript(m, kubectl+"get configmap garbage 2>&1 | grep NotFound")
	systemd.RetryScript(m, kubectl+"get pods,widgets | grep -cE 'web-|blue' | grep -x 2")
}
