package etcdapi

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Each case sends three requests at once, as a probe does, below two timeouts, as router.withV3 has them.
func TestLoginAndProbeTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		server         *guard
		password, want string
	}{
		"slow":             {&guard{loginTime: 7 * time.Second}, rootPassword, "<nil>"},
		"slow and wrong":   {&guard{loginTime: 7 * time.Second, denies: func() {}}, "a guess", "its password is wrong"},
		"endless":          {&guard{hangs: true}, rootPassword, "the login took more than 10s"},
		"without a quorum": {&guard{hangs: true, leaderless: true}, rootPassword, "no complete answer within 2s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := &conns{credentials: Credentials{User: "root", Password: c.password}, probeTimeout: defaultProbeTimeout}
				conn := newAuthConn(c.server, all.credentials, passwordCheck(true))
				outer, cancelOuter := all.withProbeTimeout(t.Context())
				defer cancelOuter()
				ctx, cancel := all.withProbeTimeout(outer)
				defer cancel()

				var calls sync.WaitGroup
				for range 3 {
					calls.Go(func() {
						if err := call(ctx, conn); !strings.Contains(fmt.Sprint(err), c.want) {
							t.Errorf("error = %v, want %s", err, c.want)
						}
					})
				}

				calls.Wait()
			})
		})
	}
}
