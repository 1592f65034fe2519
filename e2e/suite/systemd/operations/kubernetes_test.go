//go:build long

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
	listUIDs = kubectl + "get ns,crd,widgets,secrets,sa,pvc,deploy,rs,svc --field-selector=metadata.name!=displaced --no-headers " +
		"-o custom-columns=:kind,:metadata.name,:metadata.uid,:metadata.deletionTimestamp,:data.password"
	listEveryKind = kubectl + "get --all-namespaces -o name $(" + kubectl + "api-resources --verbs=list -o name | paste -sd,)"
	isReady       = "curl --noproxy '*' -fsk -H 'Authorization: Bearer token' https://127.0.0.1:6443/readyz"
)

// TestOperationsKubernetesUndo deletes objects with kubectl, and runs the undo that snapshot log offers.
func TestOperationsKubernetesUndo(t *testing.T) {
	f, m := hostWithControlPlane(t)
	systemd.RetryScript(m, kubectl+"-n default create secret generic ancient")
	f.Shell(m, kubectl+"-n default delete secret ancient", "0")
	undoUnderOldKey := lastOffer(f, m)
	f.Shell(m, `sed -i "s|name: old, secret: [^}]*|name: new, secret: $(openssl rand -base64 32)|" encryption.yaml &&
		systemctl restart apiserver`, "0")
	systemd.RetryScript(m, isReady)

	createObjects(m)
	want := m.Shell(listUIDs)

	for _, c := range []struct{ deleted, awaited, meanwhile, flags, says string }{
		{deleted: "pvc data", says: "Restored 1 key"},
		{deleted: "deployment web", says: "Restored 2 keys"},
		{
			deleted: "serviceaccount ci",
			awaited: "secret/ci-token",
			flags:   " --keys=/clusters/a/secrets/shop/ci-token", // its annotation is encrypted
			says:    "Restored 2 keys",
		},
		{deleted: "crd widgets.example.com", says: "Restored 2 keys"},
		{
			deleted: "namespace shop",
			meanwhile: kubectl + "-n other delete configmap obsolete && " +
				kubectl + "-n other create service nodeport rival --tcp=80 --node-port=30080",
			says: "its address or node port by now)\n  /clusters/a/services/specs/shop/displaced\n",
		},
	} {
		f.Shell(m, kubectl+"delete "+c.deleted, "0")
		if c.awaited != "" {
			systemd.RetryScript(m, kubectl+"get "+c.awaited+" 2>&1 | grep NotFound")
		}
		undo := lastOffer(f, m) + c.flags
		m.Shell(c.meanwhile)

		f.Shell(m, undo+" --yes", "0", c.says)
		awaitControllers(m)
		f.Shell(m, listEveryKind+" >/dev/null", "0")
		if got := m.Shell(listUIDs); got != want {
			t.Fatalf("after the undo for %s, the objects are:\n%s\nwant:\n%s", c.deleted, got, want)
		}
	}

	f.Shell(m, kubectl+"-n other get configmap obsolete", "1", "NotFound")

	f.Shell(m, undoUnderOldKey+" --yes", "78", "encrypted with aescbc:v1:old", "--ignore-kubernetes")
	f.Shell(m, kubectl+"-n default get secret ancient", "1", "NotFound")
	f.Shell(m, listEveryKind+" >/dev/null", "0")
}

// hostWithControlPlane returns the only member of a cluster, on which kube-apiserver and the controllers run.
func hostWithControlPlane(t *testing.T) (*systemd.Fleet, *machine.Machine) {
	controllers := findProgram(t, "kubernetes", "kube-controller-manager")
	client := findProgram(t, "kubectl", "kubectl")
	f, m := hostWith(t, "kubernetes", "kube-apiserver")
	m.Copy(controllers, "/usr/bin/kube-controller-manager")
	m.Copy(client, "/usr/bin/kubectl")
	m.Copy("testdata/control-plane.sh", "/root/control-plane.sh")
	m.Copy("testdata/objects.yaml", "/root/objects.yaml")

	f.Shell(m, `eval "$(elastic-etcd client env)"; sh control-plane.sh --etcd-prefix=/clusters/a --etcd-servers=$ETCDCTL_ENDPOINTS \
		--etcd-cafile=$ETCDCTL_CACERT --etcd-certfile=$ETCDCTL_CERT --etcd-keyfile=$ETCDCTL_KEY --advertise-address=`+m.Addr, "0")
	systemd.RetryScript(m, isReady)
	return f, m
}

// createObjects also waits for what the controllers add to them.
func createObjects(m *machine.Machine) {
	systemd.RetryScript(m, kubectl+"--namespace= apply --validate=false -f /root/objects.yaml")
	systemd.RetryScript(m, kubectl+"get pods | grep web-")
	systemd.RetryScript(m, kubectl+"get secret ci-token -o jsonpath={.data.token} | grep -q .")
}

// lastOffer returns the command with which snapshot log ends.
func lastOffer(f *systemd.Fleet, m *machine.Machine) string {
	out := f.Shell(m, "elastic-etcd snapshot log /clusters/a/ >/dev/null", "0", "elastic-etcd restore ")
	offers := regexp.MustCompile(`elastic-etcd restore .*`).FindAllString(out, -1)
	return offers[len(offers)-1]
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
