package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// keepBackups configures a new host to encrypt and upload its snapshots like the one that it has restored. The settings come
// from the operator's command line, and never from the snapshot, which may be forged. It returns them as flags of setup.
func (op Opened) keepBackups(s settings.Settings, root string, log *logrus.Logger) (setupFlags string) {
	isCopy := len(s.Policy.Unrelated) > 0 // it must not write to the bucket of the original
	if !op.Snapshot.Encrypted || isCopy || s.Policy.Unit == "" {
		return ""
	}

	flags := op.missingBackupFlags(s)
	if len(flags) == 0 {
		return ""
	}

	var lines []string
	for _, name := range flags.Names() {
		setupFlags += " --" + name + "=" + format.ShellWord(flags[name])
		lines = append(lines, confwrite.Variable{Name: environ.OfFlag(name), Value: flags[name]}.String())
	}

	if err := addToConfiguration(root, flags); err != nil {
		log.Warnf("new snapshots will not be saved like the restored one until you configure %s on all hosts: %v", strings.Join(lines, " and "), err)
	} else {
		log.Infof("added %s to %s, so that the backups continue; the other hosts need the same", strings.Join(lines, " and "), confwrite.Path)
	}

	return setupFlags
}

// withoutRetiredKey returns the settings for a cluster whose later backups do not open with the snapshot's key. That key
// was replaced, and someone who has left may have it, so the new backups get this host's recipient.
func (op Opened) withoutRetiredKey(s settings.Settings) (clusterconf.Record, error) {
	r := op.record
	hasChanged := op.Newer.lacksKey != nil || op.Newer.Retired != nil // restore --remote sends only the latter
	if !hasChanged || !op.Snapshot.Encrypted || len(s.Policy.Unrelated) > 0 {
		return r, nil
	}

	own := backup.ReadConfig(s.Bucket.Env)
	isRetired := func(recipient string) bool { return slices.Contains(op.Newer.Retired, recipient) }
	if !own.Encrypts() || slices.ContainsFunc(own.Recipients, isRetired) {
		return r, exit.Refused(errors.New("the backups' key has changed since the snapshot, so the restored cluster would encrypt "+
			"its backups for the former one")).
			WithHintf("pass the current key as another --identity; or, if that is lost, create a new one with age-keygen, "+
				"and set its public key in %s as %s", confwrite.Path, environ.OfFlag("snapshot-recipient"))
	}

	if r.Values[clusterconf.Recipient] != "" {
		r.Values = maps.Clone(r.Values)
		r.Values[clusterconf.Recipient] = strings.Join(own.Recipients, ",")
	}
	return r, nil
}

// configuredBackupFlags returns this host's own settings for snapshots, as flags of setup.
func configuredBackupFlags(s settings.Settings) (setupFlags string) {
	for _, name := range []string{"snapshot-bucket", "snapshot-budget", "snapshot-every", "snapshot-recipient"} {
		variable := environ.OfFlag(name)
		isOwn := s.HostValues[clusterconf.Name(variable)].Source != clusterconf.FromCluster
		if value := s.Bucket.Env.Get(variable); isOwn && value != "" && value != "auto" { // setup's default
			setupFlags += " --" + name + "=" + format.ShellWord(value)
		}
	}
	return setupFlags
}

// missingBackupFlags returns the settings that the command line implies, and that neither this host nor the restored
// cluster has.
func (op Opened) missingBackupFlags(s settings.Settings) confwrite.Flags {
	flags := confwrite.Flags{}
	has := backup.ReadConfig(s.Bucket.Env)
	if !has.Encrypts() && op.record.Values[clusterconf.Recipient] == "" {
		recipients := cmp.Or(publicKeys(op.Identities, op.newestHeader), publicKeys(op.Identities, nil))
		if recipients == "" {
			return nil
		}
		flags["snapshot-recipient"] = recipients
	}

	hasDestination := has.Bucket != "" || op.record.Values[clusterconf.Bucket] != "" || bucket.IsURL(has.Token) || s.Backup.Program != ""
	if at, err := bucket.Parse(op.Snapshot.File); err == nil && !hasDestination {
		flags["snapshot-bucket"] = destinationOf(at).String()
	}

	return flags
}

// publicKeys returns the recipients of the identities in the files, separated by commas. A snapshot cannot be
// encrypted to both kinds of keys, so it omits the classic ones if there is a post-quantum one. With the age header of a
// backup, it also omits the keys that do not open that, because someone who has left may have them.
func publicKeys(files []string, header []byte) string {
	var current []age.Identity
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe cannot be read again
			continue
		}
		identities, _ := snapfile.ReadIdentities([]string{file}) // they have just decrypted the snapshot
		for _, identity := range identities {
			if _, err := age.DecryptHeader(header, identity); header == nil || err == nil {
				current = append(current, identity)
			}
		}
	}

	classic, postQuantum := recipientsOf(current)
	return cmp.Or(strings.Join(postQuantum, ","), strings.Join(classic, ","))
}

func recipientsOf(identities []age.Identity) (classic, postQuantum []string) {
	for _, identity := range identities {
		switch i := identity.(type) {
		case *age.X25519Identity:
			classic = append(classic, i.Recipient().String())
		case *age.HybridIdentity:
			postQuantum = append(postQuantum, i.Recipient().String())
		}
	}
	return classic, postQuantum
}

// destinationOf strips the name of a snapshot, and its directory, from a URL.
func destinationOf(at bucket.Location) bucket.Location {
	if strings.HasSuffix(at.Prefix, ".age") {
		at.Prefix = strings.TrimPrefix(backup.DirectoryOf("/"+at.Prefix), "/")
	}
	if dir, name := path.Split(at.Prefix); name == buckettoken.SnapshotsDir {
		at.Prefix = strings.TrimSuffix(dir, "/")
	}
	return at
}

// addToConfiguration edits only a file that setup has written, because a provisioning tool would undo the change.
func addToConfiguration(root string, flags confwrite.Flags) error {
	file := filepath.Join("/", root, confwrite.Path)
	earlier, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	if !strings.HasPrefix(string(earlier), confwrite.Header(setupCommand)) {
		return fmt.Errorf("%s was not written by setup", confwrite.Path)
	}

	text, err := confwrite.File{By: setupCommand, Earlier: string(earlier), Variables: flags.Variables()}.Text()
	if err == nil {
		_, err = atomicfile.Update(file, []byte(text), 0o644)
	}

	return err
}

const setupCommand = "setup"
