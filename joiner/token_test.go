package joiner

import (
	"strings"
	"testing"
)

// TestNoTextHasTheToken: messages, which every local user may read, contain only the
// beginning of a token. etcd gets the whole token.
func TestNoTextHasTheToken(t *testing.T) {
	word := token[strings.LastIndex(token, "/")+1:]
	shown := 0
	for _, c := range startCases(t) {
		for _, plan := range Foresee(c.policy, c.obs) {
			texts := strings.Join(append([]string{plan.Text, plan.Hint}, Warnings(c.policy, c.obs)...), "\n")
			if strings.Contains(texts, word) {
				t.Errorf("%s: %s", c.name, texts)
			}
			shown += strings.Count(texts, word[:8]+"...")
			if plan.Config != nil && plan.Config.InitialClusterState == StateNew && !strings.HasSuffix(plan.Config.InitialClusterToken, c.obs.Discovery.Token) {
				t.Errorf("%s: etcd is given %q", c.name, plan.Config.InitialClusterToken)
			}
		}
	}
	if shown == 0 {
		t.Error("no text shows the token at all")
	}
}
