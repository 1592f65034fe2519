package confwrite

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// SecretPath is where a host keeps its copy of the secret.
const SecretPath = "/etc/elastic-etcd/secret"

// maxSecretInput is the maximum number of bytes to read from a pipe.
const maxSecretInput = 64 << 10

// ReadSecretOnce reads a secret from a file, which may be a pipe, or from standard input if path is "-".
func ReadSecretOnce(path string) (secret.CAs, error) {
	cas, err := readSecretOnce(path)
	if errors.Is(err, secret.ErrNoSecret) {
		err = fmt.Errorf("%w%s", err, NewSecretHint("/"))
	}
	return cas, err
}

// NewSecretHint returns a sentence that says how to create a secret, for the end of a message. It returns "" if the host
// below root has a configuration or certificates, because it may then be a member, which needs its cluster's secret.
func NewSecretHint(root string) string {
	_, err := os.Lstat(filepath.Join(root, Path))
	certs, _ := fs.Glob(os.DirFS(filepath.Join("/", root)), "var/lib/elastic-etcd/*/ca.pem") // the pattern is valid
	if err == nil || len(certs) > 0 {
		return ""
	}
	return ". For a new cluster, generate a secret with elastic-etcd secret new"
}

func readSecretOnce(path string) (secret.CAs, error) {
	in := os.Stdin
	name := "standard input"
	if path != "-" {
		if info, err := os.Stat(path); err != nil || info.Mode().IsRegular() || info.IsDir() {
			return secret.ReadFile(path)
		}
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
		name = path
	}

	giveBack := tty.Borrow() // the operator may paste the secret, or answer the program that prints it
	defer giveBack()
	text, err := io.ReadAll(io.LimitReader(in, maxSecretInput+1))
	if err != nil {
		return nil, err
	}

	if len(text) > maxSecretInput {
		return nil, fmt.Errorf("%s is larger than %d KiB, so it is not a secret", name, maxSecretInput>>10)
	}

	return secret.ParseFile(name, text)
}

// SecretText returns the content of a secret file.
func SecretText(cas secret.CAs) []byte {
	var b strings.Builder
	for _, ca := range cas {
		b.WriteString(ca.Secret().Reveal() + "\n")
	}
	return []byte(b.String())
}
