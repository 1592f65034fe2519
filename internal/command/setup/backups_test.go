package setup

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

func TestLostBackupWarning(t *testing.T) {
	uploads := snapcatalog.BackupHistory{Upload: snapcatalog.ToBucket, Encrypted: true}
	for to, want := range map[*backup.Config]string{
		{}:                             "--snapshot-recipient --snapshot-bucket",
		{Recipients: []string{"age1"}}: "--snapshot-bucket",
		{Token: "s3://tokens/etcd"}:    "--snapshot-recipient",
		{Recipients: []string{"age1"}, Bucket: "no"}:                "",
		{Recipients: []string{"age1"}, Bucket: "s3://backups/etcd"}: "",
	} {
		warning := lostBackupWarning(uploads, *to)
		if got := regexp.MustCompile(`--[a-z-]+`).FindAllString(warning, -1); strings.Join(got, " ") != want {
			t.Errorf("%+v: got %q, want the flags %q", to, warning, want)
		}
		if warning := lostBackupWarning(snapcatalog.BackupHistory{}, *to); warning != "" {
			t.Errorf("%+v in a new cluster: got %q", to, warning)
		}
	}
}
