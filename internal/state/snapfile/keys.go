package snapfile

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// The errors in this source file never quote a key or a line of a key file, because either may be a secret.

// Recipients says for whom snapshots are encrypted. Each entry is a comma-separated list of age public keys, or of paths
// of files with such keys.
type Recipients []string

var errSecretRecipient = errors.New("it is a secret key, which does not belong on this host: give its public key, which age-keygen -y prints")

// ErrMixedKeys means that the recipients are of both kinds, which age does not combine in one file.
var ErrMixedKeys = errors.New("post-quantum keys (age1pq1...) cannot be mixed with classic keys (age1...): " +
	"give keys of only one kind")

// Check returns an error if no snapshot can be encrypted for r.
func (r Recipients) Check() error {
	_, err := r.Read()
	return err
}

// Read returns the keys.
func (r Recipients) Read() ([]age.Recipient, error) { return r.read("recipient") }

// CheckSetting is like Read, but its errors name the setting of the timers.
func (r Recipients) CheckSetting() error {
	_, err := r.read("snapshot-recipient")
	return err
}

// read names this flag in its errors.
func (r Recipients) read(flag string) (all []age.Recipient, err error) {
	if len(r) == 0 {
		return nil, nil
	}

	for i, entry := range strings.Split(strings.Join(r, ","), ",") {
		keys, err := readRecipients(strings.TrimSpace(entry))
		if err != nil {
			return nil, exit.Usagef("--%s, entry %d: %v", flag, i+1, err).About(flag)
		}
		all = append(all, keys...)
	}

	if postQuantum := filter.Keep(all, isPostQuantum); len(postQuantum) > 0 && len(postQuantum) < len(all) {
		return nil, exit.Usagef("--%s: %w", flag, ErrMixedKeys).About(flag)
	}

	if _, err := age.Encrypt(io.Discard, all...); err != nil { // a key can be well-formed, and still unusable
		return nil, exit.Usagef("--%s: %v", flag, err).About(flag)
	}

	return all, nil
}

// Abbreviate returns the start of each public key, by which an operator can find the private one. A post-quantum key
// has 2,000 characters, and a manifest has a size limit.
func Abbreviate(keys []age.Recipient) (starts []string) {
	const maxKeys, length = 32, 20
	for _, key := range keys[:min(len(keys), maxKeys)] {
		starts = append(starts, fmt.Sprintf("%.*s", length, key))
	}
	slices.Sort(starts)
	return starts
}

func isPostQuantum(key age.Recipient) bool {
	_, isHybrid := key.(*age.HybridRecipient)
	return isHybrid
}

func readRecipients(entry string) ([]age.Recipient, error) {
	switch {
	case entry == "": // as from a shell variable that is not set
		return nil, errors.New("it is empty")
	case isSecret(entry):
		return nil, errSecretRecipient
	case isPublicKey(entry):
		return parseRecipients(entry)
	}
	return readKeyFile(entry, parseRecipients)
}

// isPublicKey reports whether an entry is meant as a key, and not as a path.
func isPublicKey(entry string) bool {
	isSSH := strings.HasPrefix(entry, "ssh-") && strings.Contains(entry, " ")
	return isSSH || (strings.HasPrefix(entry, "age1") && !strings.ContainsAny(entry, "./"))
}

// IsOneFile reports whether a value of --snapshot-recipient is a single path.
func IsOneFile(value string) bool {
	return !strings.Contains(value, ",") && !isPublicKey(value) && !isSecret(value)
}

// ForStorage checks the value of setup --snapshot-recipient, and returns it as the value of a variable, with absolute paths.
func (r Recipients) ForStorage() (_ string, err error) {
	if err := r.CheckSetting(); err != nil {
		return "", err
	}
	entries := strings.Split(strings.Join(r, ","), ",")
	for i := range entries {
		if entries[i] = strings.TrimSpace(entries[i]); !isPublicKey(entries[i]) {
			if entries[i], err = filepath.Abs(entries[i]); err != nil {
				return "", exit.Unexpected(err)
			}
		}
	}
	return strings.Join(entries, ","), nil
}

// parseRecipients parses keys that are separated by spaces.
func parseRecipients(line string) ([]age.Recipient, error) {
	if isSecret(line) {
		return nil, errSecretRecipient
	}
	if strings.HasPrefix(line, "ssh-") {
		return nil, errors.New("it is an SSH key, which is not supported: make a key with age-keygen")
	}
	//lint:ignore SA1019 its successor accepts only post-quantum keys, and the classic ones have to keep working
	keys, err := age.ParseRecipients(strings.NewReader(strings.Join(strings.Fields(line), "\n")))
	if err != nil {
		return nil, errors.New("it is not an age public key (age1...), or it is mistyped")
	}
	return keys, nil
}

func isSecret(text string) bool {
	upper := strings.ToUpper(text)
	return strings.Contains(upper, "SECRET-KEY-1") || strings.Contains(upper, "SECRET-KEY-PQ-1") ||
		strings.Contains(upper, "PRIVATE KEY--") || secret.LooksLikeSecret(text)
}

// ReadIdentities reads the secret keys in files that age-keygen has written.
func ReadIdentities(files []string) (all []age.Identity, err error) {
	for _, file := range files {
		if isSecret(file) {
			return nil, exit.Usagef("--identity takes the path of a file, and not the secret key itself")
		}
		keys, err := readKeyFile(file, parseIdentity)
		if err != nil {
			return nil, exit.Refused(fmt.Errorf("--identity: %w", err))
		}
		all = append(all, keys...)
	}
	return all, nil
}

func parseIdentity(line string) ([]age.Identity, error) {
	switch {
	case strings.HasPrefix(line, "age1"):
		return nil, errors.New("it is a public key, which cannot decrypt: give the file that age-keygen has written")
	case strings.HasPrefix(line, binaryStart), strings.HasPrefix(line, armorStart):
		return nil, errors.New("the file is itself encrypted: decrypt it with age --decrypt")
	}
	keys, err := age.ParseIdentities(strings.NewReader(strings.ToUpper(line)))
	if err != nil {
		return nil, errors.New("it is not an age secret key (AGE-SECRET-KEY-1...), or it is mistyped")
	}
	return keys, nil
}

// readKeyFile parses each line of a file that is not blank or a comment.
func readKeyFile[Key any](path string, parse func(line string) ([]Key, error)) (all []Key, err error) {
	content, err := boundedfile.ReadText(path)
	if err != nil {
		return nil, err
	}

	for i, line := range strings.Split(string(content), "\n") {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff")) // cat keeps the mark of each file that it joins
		if line == "" {
			continue
		}
		keys, err := parse(line)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, i+1, err)
		}
		all = append(all, keys...)
	}

	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no key", path)
	}

	return all, nil
}
