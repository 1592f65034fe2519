package etcdauth

import (
	"bytes"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func TestBadClient(t *testing.T) {
	for _, c := range [][3]string{
		{"root", "/a/", "certificates of the hosts"},
		{"etcd-member", "/a/", "certificates of the hosts"},
		{"a:b", "/a/", "not a valid client name"},
		{"", "/a/", "not a valid client name"},
		{strings.Repeat("a", 65), "/a/", "not a valid client name"},
		{"app", "", "all keys"},
		{"app", "_", "covers"},
		{"app", "_elastic-etcd/hold", "covers"},
		{"app", "/a\n", "cannot be printed"},
		{"app", "\xff", "cannot be printed"},
	} {
		if _, err := NewClientOf(c[0], []string{"/fine/", c[1]}, false); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: got %v", c, err)
		}
	}
}

func TestObstacle(t *testing.T) {
	one, _ := NewClientOf("app", []string{"/a/"}, false)
	two, _ := NewClientOf("app", []string{"/a/", "/b/"}, false)
	bare := one.WithoutPassword()
	for what, c := range map[string]struct {
		add  Addition
		has  existingClient
		says string
	}{
		"cut short between two grants":       {Addition{Client: two}, existingClient{rights: one.Rights}, ""},
		"cut short before its role":          {Addition{Client: one}, existingClient{user: &Client{}, rights: one.Rights, outHasLogin: true}, ""},
		"a role with more rights":            {Addition{Client: one}, existingClient{rights: two.Rights}, "other rights"},
		"more rights than before":            {Addition{Client: two}, existingClient{user: &one, rights: one.Rights, outHasLogin: true}, "other rights"},
		"another user's role":                {Addition{Client: one, Replace: true}, existingClient{otherHolder: "b"}, `"b" has a role`},
		"the same certificate again":         {Addition{Client: bare}, existingClient{user: &bare, rights: one.Rights, outHasLogin: true, hadCertificateLogin: true}, ""},
		"the name of a removed certificate":  {Addition{Client: one}, existingClient{hadCertificateLogin: true}, "could be used to log in as the new client"},
		"a certificate for another's user":   {Addition{Client: bare}, existingClient{user: &one, rights: one.Rights}, "exists with a password"},
		"a password for a certificate":       {Addition{Client: one}, existingClient{user: &bare, rights: one.Rights, hadCertificateLogin: true}, "logs in with its certificate"},
		"a certificate for an administrator": {Addition{Client: bare, Replace: true}, existingClient{user: &Client{Roles: []string{root}}}, "did not create"},
		"an administrator":                   {Addition{Client: one, Replace: true}, existingClient{user: &Client{Roles: []string{root}}}, "did not create"},
	} {
		if got := whyCannotAdd(c.add, c.has); !strings.Contains(got.String(), c.says) || (got == nil) != (c.says == "") {
			t.Errorf("%s: got %q", what, got)
		}
	}
}

// TestPatroniLines checks the lines for Patroni's configuration by reading them with a YAML parser.
func TestPatroniLines(t *testing.T) {
	client, _ := NewClientOf("no", []string{"other/", `/a: #"\/`}, false)
	i := Issued{Client: client, Out: "/it's #1", Password: "2", Endpoints: []string{"https://[::1]:2379", "https://b:2379"}}
	i.namespace = namespaceLines(client.writablePaths(), patroniKeys{}, patroniKeys{})
	var got struct {
		Namespace string
		Etcd3     struct{ Hosts, Key, Username, Password string }
	}
	err := yaml.Unmarshal([]byte(i.patroni()), &got)
	if e := got.Etcd3; err != nil || got.Namespace != `/a: #"\/` || e.Hosts != "[::1]:2379,b:2379" || e.Key != "/it's #1/client-key.pem" || e.Username != "no" || e.Password != "2" {
		t.Errorf("got %+v, %v", got, err)
	}

	if i.Client, _ = NewClientOf("app", []string{"/service/"}, true); i.patroni() != "" {
		t.Error("Patroni cannot work without writing")
	}
}

func newCA(t *testing.T) *secret.CA {
	t.Helper()
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// TestOutDuringRotation: the application first trusts both secrets, and then gets a certificate of the new one.
func TestOutDuringRotation(t *testing.T) {
	out, former, next := Out(t.TempDir()), newCA(t), newCA(t)
	both := secret.CAs{former, next}
	first, err := out.write(Client{Name: "app"}, "word", both[:1], former, time.Unix(0, 0), time.Now())
	if err != nil {
		t.Fatal(err)
	}

	same, err := out.write(Client{Name: "app"}, "", both, former, time.Unix(0, 0), time.Now())
	if trusted, _ := os.ReadFile(out.path(caFile)); err != nil || !same.Equal(first) || string(trusted) != string(both.PEM()) {
		t.Errorf("with both secrets: %v", err)
	}

	if err := os.Chmod(out.path(keyFile), 0o640); err != nil { // the application reads it through its group
		t.Fatal(err)
	}

	last, err := out.write(Client{Name: "app"}, "", both, next, time.Unix(0, 0), time.Now())
	if err != nil || both.SignerOf(last) != next || out.password() != "word" {
		t.Fatalf("signed with the new one: %v", err)
	}

	if bytes.Equal(last.RawSubjectPublicKeyInfo, first.RawSubjectPublicKeyInfo) {
		t.Error("a copy of the old key works with the new certificate")
	}

	_, pairErr := tls.LoadX509KeyPair(out.path(certFile), out.path(keyFile))
	if key, err := os.Stat(out.path(keyFile)); errors.Join(err, pairErr) != nil || key.Mode() != 0o640 {
		t.Errorf("the application cannot use the new key: %v, %v", key, errors.Join(err, pairErr))
	}
}

func TestFailedRenewalKeepsThePair(t *testing.T) {
	out, cas := Out(t.TempDir()), secret.CAs{newCA(t), newCA(t)}
	first, err := out.write(Client{Name: "app"}, "", cas, cas[0], time.Unix(0, 0), time.Now())
	if err = errors.Join(err, os.Remove(out.path(caFile)), os.Mkdir(out.path(caFile), 0o700)); err != nil {
		t.Fatal(err)
	}

	_, err = out.write(Client{Name: "app"}, "", cas, cas[1], time.Unix(0, 0), time.Now())
	if pair, pairErr := tls.LoadX509KeyPair(out.path(certFile), out.path(keyFile)); err == nil || pairErr != nil || !pair.Leaf.Equal(first) {
		t.Errorf("got %v, and for the pair %v", err, pairErr)
	}
}

func TestOutLeavesNothingHalfDone(t *testing.T) {
	out, ca := Out(t.TempDir()), newCA(t)
	if err := os.Mkdir(out.path(passwordFile), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenOut(string(out), "app"); err == nil {
		t.Error("a file that is not the client's is in the way")
	}
	_, err := out.write(Client{Name: "app"}, "word", secret.CAs{ca}, ca, time.Unix(0, 0), time.Now())
	if left, _ := filepath.Glob(out.path("*")); err == nil || len(left) != 1 {
		t.Errorf("got %v, and the files %q", err, left)
	}
}
