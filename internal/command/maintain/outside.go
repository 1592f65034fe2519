package maintain

import (
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// WouldLeaveKeys reports whether renewing the certificates would create private keys on a machine that shows no sign of a
// member, such as the operator's. They would be in the current directory, beside etcd's default data directory.
func WouldLeaveKeys(o settings.Options, s settings.Settings) bool {
	hasChosenDir := s.Policy.Unit != "" || o.DataDir != "" || o.Fleet.TLSDir != ""
	if s.Certs == nil || hasChosenDir {
		return false
	}
	return s.Certs.Dir.Certificate(membercerts.MemberFile) == nil && !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)
}
