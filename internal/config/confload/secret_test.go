package confload

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

func TestParseCertNames(t *testing.T) {
	got, err := parseCertNames("Etcd.Example.com., 10.0.0.100,::ffff:10.0.0.7,fd00::1")
	if err != nil || strings.Join(got, " ") != "etcd.example.com 10.0.0.100 10.0.0.7 fd00::1" {
		t.Errorf("got %q, %v", got, err)
	}
	for _, bad := range []string{"https://lb", "lb:2379", "*.example.com", "a b", "10.0.0.256", "0.0.0.0", "fe80::1%eth0", "bücher.example", "a..b"} {
		if _, err := parseCertNames("fine," + bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestDroppedSecretIsIgnored(t *testing.T) {
	dir := t.TempDir()
	old, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	write := func(file, text string) {
		if err := os.WriteFile(dir+"/"+file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	write(statedir.DroppedFile, `{"dropped":[{"id":"`+old.ID+`"}]}`)
	in := Input{Options: defaults(), Unit: etcdunit.OfFile("").Next(), Root: dir}
	o := &in.Options
	o.Fleet.Hosts, o.Fleet.Address, o.Fleet.SecretFile, o.Fleet.TLSDir = "127.0.0.1", "127.0.0.1", dir+"/secret", dir
	o.DataDir, o.Given.DataDir, o.Given.Source = dir+"/data", true, true

	dropped, present := old.Secret().Reveal()+"\n", secret.New().Reveal()+"\n"
	for place, text := range map[string]string{"first": dropped + present, "second": present + dropped} {
		write("secret", text)
		s, err := Resolve(t.Context(), in, Member)
		if err != nil || len(s.CAs) != 1 || s.CAs[0].ID == old.ID || len(s.Certs.Trusted()) != 1 {
			t.Fatalf("with the dropped secret %s, the host has %v: %v", place, s.CAs, err)
		}
		if len(s.Warnings) > 0 || s.IgnoredSecret.ID != old.ID {
			t.Errorf("the ignored secret is %q, and the mistakes are %q; want %s and none", s.IgnoredSecret.ID, s.Warnings, old.ID)
		}
		if warnings := s.IgnoredSecret.Warning; !strings.Contains(warnings, old.ID) || !strings.Contains(warnings, "the "+place+" secret") {
			t.Errorf("with the dropped secret %s, the warnings are %q", place, warnings)
		}
	}

	write("secret", dropped)
	if _, err := Resolve(t.Context(), in, Member); err == nil || !strings.Contains(err.Error(), "has dropped") {
		t.Errorf("with only the dropped secret: %v", err)
	}
}
