package serve

import (
	"crypto/subtle"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// newHandler opens the store, and returns the HTTP handler that serves it. The caller closes the
// store.
func newHandler(o Options, env environ.Vars, log *logrus.Logger) (*server.Server, server.Store, error) {
	options := server.Options{BaseURL: o.URL, Rate: o.Rate, NewRate: o.NewRate, Version: o.Version, Ages: o.Ages, Report: func(err error) { log.Error(err) }}
	options.Served = func(r server.Served) {
		if level := logLevel(r); log.IsLevelEnabled(level) {
			log.WithFields(logrus.Fields{"what": r.What, "method": r.Method, "code": r.Code, "token": r.Token, "remote": r.Remote, "took": r.Took}).Log(level, "served")
		}
	}
	var err error
	if options.MayCreate, err = secretChecker("new-token-file", o.NewTokenFile); err != nil {
		return nil, nil, err
	}
	if options.MayDelete, err = secretChecker("admin-token-file", o.AdminTokenFile); err != nil {
		return nil, nil, err
	}
	if err := options.Check(); err != nil {
		return nil, nil, exit.Usagef("--url: %w", err)
	}
	store, err := openStore(o, env)
	if err != nil {
		return nil, nil, err
	}
	handler, err := server.New(store, options)
	return handler, store, err
}

// secretChecker returns a function that compares a bearer token with the secret in file, or nil if no file is given.
// The parameter flag is the flag name to use in error messages.
func secretChecker(flag, file string) (func(sent string) bool, error) {
	if file == "" {
		return nil, nil
	}
	secret, err := settings.ReadSecret(file)
	if err != nil {
		return nil, exit.Usagef("--%s: %w", flag, err)
	}
	return func(sent string) bool { return subtle.ConstantTimeCompare([]byte(sent), []byte(secret)) == 1 }, nil
}

// logLevel returns the level at which a request is logged: info if it changed something, and debug
// otherwise, so that clients cannot fill the log. Failures of the store are logged separately, and
// the metrics count rejected requests.
func logLevel(r server.Served) logrus.Level {
	if r.Changed() {
		return logrus.InfoLevel
	}
	return logrus.DebugLevel
}
