package secret

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// The sample is a stored format: neither file is ever rewritten. Its key is the bytes 0 to 31.
const sampleFile, sampleCA = "testdata/format1.secret", "testdata/format1-ca.pem"

func sample(t *testing.T) (line string, ca *CA) {
	t.Helper()
	cas, err := ReadFile(sampleFile)
	if err != nil {
		t.Fatal(err)
	}
	return cas[0].Secret().Reveal(), cas[0]
}

func TestVector(t *testing.T) {
	line, ca := sample(t)
	text, _ := os.ReadFile(sampleFile)
	want, _ := os.ReadFile(sampleCA)
	if got := (CAs{ca}).PEM(); !bytes.Equal(got, want) || line+"\n" != string(text) {
		t.Errorf("%s gives the CA\n%s", line, got)
	}
}

// TestVectorByOpenSSL derives the CA's key with a second implementation, and lets it verify the CA.
func TestVectorByOpenSSL(t *testing.T) {
	if exec.Command("openssl", "kdf", "-help").Run() != nil {
		t.Skip("NOT TESTED: the comparison needs OpenSSL 3")
	}

	openssl := func(in []byte, args ...string) []byte {
		cmd := exec.Command("openssl", args...)
		cmd.Stdin = bytes.NewReader(in)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("openssl %q: %v", args, err)
		}
		return out
	}

	const key = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
	scalar := openssl(nil, "kdf", "-binary", "-keylen", "32", "-kdfopt", "digest:SHA256", "-kdfopt", "hexkey:"+key, "-kdfopt", "info:elastic-etcd 1 ca 0", "HKDF")
	sec1, _ := hex.DecodeString(fmt.Sprintf("30310201010420%xa00a06082a8648ce3d030107", scalar)) // a private key of P-256, without its public key
	public := openssl(sec1, "ec", "-inform", "DER", "-pubout", "-outform", "DER")
	if _, ca := sample(t); !bytes.Equal(public, ca.Cert.RawSubjectPublicKeyInfo) {
		t.Errorf("OpenSSL derives the public key %x, and the CA has %x", public, ca.Cert.RawSubjectPublicKeyInfo)
	}

	openssl(nil, "verify", "-x509_strict", "-check_ss_sig", "-CAfile", sampleCA, sampleCA)
}

func TestFileAsSaved(t *testing.T) {
	line, ca := sample(t)
	wide := []byte{0xff, 0xfe}
	for _, r := range utf16.Encode([]rune(line + "\r\n")) {
		wide = append(wide, byte(r), 0)
	}

	for _, text := range []string{
		line, line + "\r\n", "\ufeff" + line + "\n", `"` + line + `"`, "  '" + line + "' \t\n\n", "“" + line + "”\u00a0", strings.ToUpper(line),
		"# production\r" + line + " # since May\r", line + "\n" + line, line + line, string(wide),
	} {
		if cas, err := ParseFile("f", []byte(text)); err != nil || cas.String() != ca.ID {
			t.Errorf("%q: %s, %v", text, cas, err)
		}
	}
}

// TestTypingErrors changes, drops and doubles each character in turn.
func TestTypingErrors(t *testing.T) {
	line, _ := sample(t)
	for i := range line {
		for _, text := range []string{line[:i] + string(line[i]^1) + line[i+1:], line[:i] + line[i+1:], line[:i+1] + line[i:]} {
			_, err := ParseFile("f", []byte("\n"+text))
			if err == nil || !strings.Contains(err.Error(), "f:2: the secret has a typing error") || strings.Contains(err.Error(), line[30:40]) {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
}

func TestNoSecret(t *testing.T) {
	line, _ := sample(t)
	for text, says := range map[string]string{"\n": "contains no secret", "hunter2": "not a secret", line + "\n" + New().Reveal() + "\n" + New().Reveal(): "contains 3 secrets"} {
		if _, err := ParseFile("f", []byte(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", text, err)
		}
	}
	if _, err := ReadFile(line); err == nil || strings.Contains(err.Error(), line) {
		t.Errorf("the secret as the name of its file: %v", err)
	}
}

func TestNotPrinted(t *testing.T) {
	_, ca := sample(t)
	if text := fmt.Sprintf("%v %+v", ca.Secret(), ca.Secret()); strings.Contains(text, "1 2 3") {
		t.Errorf("a log would show %s", text)
	}
}

func TestCheckPrivate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for mode, exposed := range map[os.FileMode]bool{0o600: false, 0o604: true} {
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chmod(file, mode)); err != nil {
			t.Fatal(err)
		}
		if err := CheckPrivate(file); errors.Is(err, ErrExposed) != exposed {
			t.Errorf("mode %o: %v", mode, err)
		}
	}
}
