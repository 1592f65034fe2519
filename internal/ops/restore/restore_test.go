package restore

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRestoreWarnsOfTwoSecrets(t *testing.T) {
	var s settings.Settings
	s.CAs = secret.CAs{{ID: "5e1c07aa"}}
	if text := twoSecretsWarning(s); text != "" {
		t.Errorf("with one secret: %s", text)
	}
	s.CAs = append(s.CAs, &secret.CA{ID: "c93b41f2"})
	if text := twoSecretsWarning(s); !strings.Contains(text, "5e1c07aa and c93b41f2") {
		t.Errorf("with two secrets: %q", text)
	}
}

// TestSizeWithFormerMembers: a member of an earlier cluster does not make the restored one larger.
func TestSizeWithFormerMembers(t *testing.T) {
	at := func(host string) []string { return []string{"http://" + host + ":2380"} }
	found := snapfile.Snapshot{Members: []snapfile.Member{{ID: 1, Name: "n1", PeerURLs: at("n1")}, {ID: 2, Name: "n2", PeerURLs: at("n2")}, {ID: 3, Name: "n2", PeerURLs: at("n2")}}}
	if got := (Opened{Snapshot: found}).policy(settings.Settings{}, joiner.Disk{}).Restore.Members; got != 2 {
		t.Errorf("%d members", got)
	}
}

func TestRestoreWithoutRoomHasAReasonAndAHint(t *testing.T) {
	err := notRestored(fmt.Errorf("2 MB are free: %w", syscall.ENOSPC))
	if !strings.Contains(err.Message(), "(data-no-space)") || !err.Hint.HasCommand() {
		t.Errorf("got %v", err)
	}
}
