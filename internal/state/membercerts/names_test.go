package membercerts

import (
	"fmt"
	"testing"
	"time"
)

func TestHostNameComesAndGoes(t *testing.T) {
	h, now := newHost(t), time.Now()
	renews := func(names ...string) bool {
		t.Helper()
		h.HostNames = names
		done, err := h.Renew(now)
		if err != nil {
			t.Fatal(err)
		}
		return len(done) > 0
	}

	if !renews() || !renews("a") || !renews("b") || h.Dir.Certificate(MemberFile).VerifyHostname("b") != nil {
		t.Error("a new host name is not in the certificate")
	}

	if renews() || renews("a") || renews("b") {
		t.Error("a name that comes back causes a renewal")
	}

	for i := range 2 * maxExtraNames {
		renews(fmt.Sprint("host", i))
	}

	if renews("last") {
		t.Error("the names have no bound")
	}

	now = now.Add(h.Lifetime / 2)
	if !renews("last") || h.Dir.Certificate(MemberFile).VerifyHostname("a") == nil {
		t.Error("a regular renewal keeps former names")
	}
}
