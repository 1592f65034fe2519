package config

import (
	"fmt"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

func TestKindsOfRecipients(t *testing.T) {
	for _, c := range []struct {
		classic, postQuantum int
		want                 string
	}{
		{classic: 4, want: "<nil>"},
		{postQuantum: 1, want: "<nil>"},
		{postQuantum: 3, want: "<nil>"},
		{postQuantum: 4, want: "each of the 4 post-quantum keys"},
		{classic: 1, postQuantum: 1, want: "cannot be mixed with classic keys"},
	} {
		var keys []string
		for range c.classic {
			key, _ := agekeys.NewClassic()
			keys = append(keys, key.Recipient().String())
		}
		for range c.postQuantum {
			key, _ := age.GenerateHybridIdentity()
			keys = append(keys, key.Recipient().String())
		}

		change, err := ParseAssignments([]string{"snapshot-recipient=" + strings.Join(keys, ",")})
		if err == nil {
			err = change.Check(clusterconf.Values{}, nil)
		}

		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
