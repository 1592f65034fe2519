package settings

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Credentials returns the user and its password. In order of preference, the password comes from NAME:PASSWORD, from the
// password file, or from the environment. Without a user, the result is empty.
func (l Login) Credentials(env environ.Vars) (etcdapi.Credentials, error) {
	name, password, inline := strings.Cut(l.User, ":")
	file := l.PasswordFile
	variable := env.Get(environ.Password)
	hasPassword := inline || file != "" || variable != ""
	switch {
	case name == "" && hasPassword:
		return etcdapi.Credentials{}, exit.Usagef("password without a user: give --user=NAME too, or remove the password").About("password-file", "password")
	case name == "":
		return etcdapi.Credentials{}, nil
	case inline && file != "":
		return etcdapi.Credentials{}, exit.Usagef("the password is in both --user=%s:... and --password-file: give one of them", name).About("user", "password-file")
	case inline:
	case file != "":
		var err error
		if password, err = boundedfile.Line(file); err != nil {
			return etcdapi.Credentials{}, exit.Usagef("--password-file: %w", err).About("password-file")
		}
	default:
		password = variable
	}

	if password == "" {
		return etcdapi.Credentials{}, exit.Usagef("user %q has no password: "+
			"give --password-file=FILE or %s (to log in with a certificate instead, give --cert, and neither --user nor a password)",
			name, environ.Password).About("password-file", "cert")
	}

	return etcdapi.Credentials{User: name, Password: password, File: file}, nil
}

// ReadSecret reads a secret of the discovery service: one line of at least 16 characters.
func ReadSecret(file string) (string, error) {
	b, err := boundedfile.Read(file)
	if err != nil {
		return "", err
	}
	secret := strings.TrimSpace(string(b))
	if len(secret) < 16 || strings.ContainsAny(secret, "\r\n") {
		return "", fmt.Errorf("%s: the secret must be one line of at least 16 characters", file)
	}
	return secret, nil
}

// StoreTLS returns the TLS configuration for an etcd that stores discovery tokens, or nil for plain
// HTTP.
func StoreTLS(files etcdapi.TLSFiles, endpoints []string) (*tls.Config, error) {
	https := files != etcdapi.TLSFiles{}
	for _, e := range endpoints {
		https = https || strings.HasPrefix(e, "https://")
	}
	if !https {
		return nil, nil
	}
	return files.Load()
}
