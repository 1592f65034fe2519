package etcdauth

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Out is the absolute path of the output directory (--out), which holds the files of a client.
type Out string

const (
	caFile       = "ca.pem"
	certFile     = "client.pem"
	keyFile      = "client-key.pem"
	passwordFile = "password"
	// revokedFile is empty. Its time is when --replace last took access away, so that a repetition after a failed restart
	// still ends the watches.
	revokedFile = ".revoked"
)

// lifetime is the validity of an application's certificate. It is long because nothing renews the certificate
// automatically.
const lifetime = 3653 * 24 * time.Hour

// OpenOut checks that the files of a client can be written to a directory without overwriting any unrelated files. It
// leaves nothing behind.
func OpenOut(dir, name string) (Out, error) {
	if dir == "" {
		return "", exit.Usagef("no --out: pass the directory for the files of %s", name)
	}

	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", exit.Usagef("--out: %w", err)
	}

	if format.Printable(abs) != abs {
		return "", exit.Usagef("--out=%q has a character that cannot be printed", abs)
	}

	o := Out(abs)
	if err := o.checkWritable(); err != nil {
		return "", exit.WriteFailed(fmt.Errorf("--out=%s cannot be written: %w", abs, err))
	}

	if cert := o.certificate(); cert != nil && secret.IssuerOf(cert) != "" && slices.Equal(cert.Subject.Organization, []string{name}) {
		return o, nil
	}

	for _, file := range []string{certFile, keyFile, passwordFile, caFile} {
		if _, err := os.Lstat(o.path(file)); err == nil {
			return "", exit.Refused(fmt.Errorf("%s exists, and is not a file of the client %s: pass a different --out", o.path(file), name))
		}
	}

	return o, nil
}

// checkWritable creates a temporary file in the directory, or in its nearest existing parent.
func (o Out) checkWritable() error {
	for dir := string(o); ; dir = filepath.Dir(dir) {
		f, err := os.CreateTemp(dir, ".elastic-etcd.*.tmp")
		if err == nil {
			return errors.Join(f.Close(), os.Remove(f.Name()))
		}
		if _, statErr := os.Lstat(dir); !errors.Is(statErr, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", dir, errors.Unwrap(err))
		}
	}
}

func (o Out) path(file string) string { return filepath.Join(string(o), file) }

func (o Out) password() string {
	password, _ := boundedfile.Line(o.path(passwordFile)) // if there is no password, callers generate one or need none
	return password
}

// FinishRevocation records that no watch is left from before the last --replace. A failure costs at most a restart.
func (o Out) FinishRevocation() { _ = os.Remove(o.path(revokedFile)) }

func (o Out) revokedAt() time.Time {
	info, err := os.Stat(o.path(revokedFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (o Out) der(file string) []byte {
	text, _ := boundedfile.Read(o.path(file))
	if block, _ := pem.Decode(text); block != nil {
		return block.Bytes
	}
	return nil
}

func (o Out) certificate() *x509.Certificate {
	cert, _ := x509.ParseCertificate(o.der(certFile))
	return cert
}

func (o Out) commonName() string {
	if cert := o.certificate(); cert != nil {
		return cert.Subject.CommonName
	}
	return ""
}

// isCurrent reports whether the directory has a certificate and its key that a new pair would not improve on.
func (o Out) isCurrent(client Client, cas secret.CAs, signer *secret.CA, from, now time.Time) bool {
	cert := o.certificate()
	parsed, _ := x509.ParsePKCS8PrivateKey(o.der(keyFile))
	key, hasKey := parsed.(*ecdsa.PrivateKey)
	if cert == nil || !hasKey || !key.PublicKey.Equal(cert.PublicKey) {
		return false
	}

	sameLogin := (cert.Subject.CommonName != "") == client.NoPassword
	isRecent := !cert.NotBefore.After(from) && !cert.NotAfter.Before(now.Add(lifetime-24*time.Hour))
	return sameLogin && isRecent && cas.SignerOf(cert) == signer
}

type file struct {
	name    string
	content []byte
	mode    fs.FileMode
	write   func(path string, content []byte, mode fs.FileMode) (changed bool, err error)
}

// write writes the files of a client. The certificate comes first, because OpenOut uses it to recognize which client
// the other files belong to.
//
// Each certificate gets its own key. A certificate is no secret, so a copy of the old key would work with the new one.
func (o Out) write(client Client, password string, cas secret.CAs, signer *secret.CA, from, now time.Time) (*x509.Certificate, error) {
	var files []file
	cert := o.certificate()
	if !o.isCurrent(client, cas, signer, from, now) {
		key, err := secret.NewKey()
		if err != nil {
			return nil, err
		}

		keyPEM, err := secret.KeyPEM(key)
		if err != nil {
			return nil, err
		}

		if cert, err = signer.IssueBetween(client.subject(), &key.PublicKey, from, now.Add(lifetime)); err != nil {
			return nil, err
		}

		// Update keeps the key readable for the application's user.
		files = []file{{certFile, secret.CertificatePEM(cert), 0o644, atomicfile.Write}, {keyFile, keyPEM, 0o600, atomicfile.Update}}
	}

	files = append(files, file{caFile, cas.PEM(), 0o644, atomicfile.Write})
	if password != "" {
		files = append(files, file{passwordFile, []byte(password + "\n"), 0o600, atomicfile.Write})
	}

	return cert, o.writeAll(files)
}

// writeAll writes the files. If one fails, it takes the others back, so that an application keeps a pair that matches.
func (o Out) writeAll(files []file) error {
	var undos []func() error
	for _, f := range files {
		undos = append(undos, atomicfile.Undoer(o.path(f.name)))
	}

	err := atomicfile.MakePrivateDir(string(o))
	for i := 0; err == nil && i < len(files); i++ {
		f := files[i]
		_, err = f.write(o.path(f.name), f.content, f.mode)
	}

	if err != nil {
		for _, undo := range slices.Backward(undos) {
			_ = undo() // the write error is the one worth reporting
		}
	}
	return err
}
