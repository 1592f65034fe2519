package confload

import (
	"strings"
	"testing"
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
