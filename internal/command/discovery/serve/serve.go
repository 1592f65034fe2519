// Package serve implements the command "elastic-etcd discovery serve". It runs the HTTP handler of
// package server as a daemon: it opens the listener and the store, writes the log, deletes expired
// tokens, and notifies systemd.
package serve

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// Run runs the discovery service until ctx is done. It listens before it opens the store, so that a
// wrong address leaves no file behind. Once everything is open it calls confine, which sandboxes
// the process.
func Run(ctx context.Context, o Options, env environ.Vars, log *logrus.Logger, confine func() error) error {
	l, err := listen(o)
	if err != nil {
		return err
	}
	defer l.Close()

	handler, store, err := newHandler(o, env, log)
	if err != nil {
		return err
	}
	defer store.Close()

	if err := probeStore(ctx, store, log); err != nil {
		return err
	}

	if err := confine(); err != nil {
		return err
	}

	if anyoneCanCreate(o, l.Addr()) {
		log.Warnf(openWarning, l.Addr())
	}

	log.Infof("serving discovery at %s://%s from %s", scheme(o), l.Addr(), storeName(o))
	logging.Notify(daemon.SdNotifyReady, "STATUS=serving at "+l.Addr().String())
	defer startWatchdog(store)()
	defer startExpiry(o.Ages, store, handler.Expired, log)()
	context.AfterFunc(ctx, func() { logging.Notify(daemon.SdNotifyStopping) })
	if err := server.Serve(ctx, l, handler); err != nil {
		return exit.Unexpected(err)
	}

	log.Info("stopped")
	return nil
}

const openWarning = "every host that reaches %s can create discovery tokens. To restrict that, " +
	"set --new-token-file=FILE or --trusted-ca-file=FILE, or listen on a loopback address"

// anyoneCanCreate reports whether every host on the network can create tokens.
func anyoneCanCreate(o Options, at net.Addr) bool {
	tcp, isTCP := at.(*net.TCPAddr)
	return isTCP && !tcp.IP.IsLoopback() && o.NewTokenFile == "" && o.TrustedCAFile == ""
}

// startWatchdog reads from the store periodically, and notifies systemd's watchdog whenever a read
// returns, even with an error: a restart helps against a store that hangs, but not against one that
// fails.
func startWatchdog(store server.Store) (stop func()) {
	every, err := daemon.SdWatchdogEnabled(false)
	if err != nil || every == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go sleep.Repeat(ctx, every/2, func() {
		_, _ = store.Load(ctx, "")
		logging.Notify(daemon.SdNotifyWatchdog)
	})
	return cancel
}

// expiryInterval is the time between two searches for expired tokens.
const expiryInterval = time.Hour

// startExpiry deletes expired tokens in the background until stop is called. After each search it calls the function
// count with the number of deleted tokens.
func startExpiry(ages server.Ages, store server.Store, count func(int), log *logrus.Logger) (stop func()) {
	if ages == (server.Ages{}) {
		return func() {}
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		server.ExpireEvery(ctx, store, ages, expiryInterval, func(n int, err error) {
			count(n)
			if n > 0 {
				log.Infof("deleted %d expired discovery tokens", n)
			}
			if err != nil {
				log.Error(err)
			}
		})
	}()

	return func() { cancel(); <-done }
}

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

// listen returns the socket that systemd passes, or opens one. It adds TLS if that is configured.
func listen(o Options) (net.Listener, error) {
	if o.ClientCertAuth && o.TrustedCAFile == "" {
		return nil, exit.Usagef("--client-cert-auth needs --trusted-ca-file")
	}

	config, err := serverTLS(o.CertFile, o.KeyFile, o.TrustedCAFile)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}

	l, err := activatedListener()
	if err == nil && l == nil {
		if o.Listen == "" { // net.Listen would pick a random port on all addresses
			return nil, exit.Usagef("--listen is empty: give an address such as 127.0.0.1:8087")
		}
		l, err = net.Listen("tcp", o.Listen)
	}

	if err != nil {
		return nil, exit.Unexpected(fmt.Errorf("serve discovery: %w", err))
	}

	return overTLS(l, config), nil
}

// activatedListener returns the socket that systemd passes by socket activation, or nil.
func activatedListener() (net.Listener, error) {
	listeners, err := activation.Listeners()
	switch {
	case err != nil:
		return nil, err
	case len(listeners) > 1:
		return nil, fmt.Errorf("systemd passes %d sockets, but the service accepts only one", len(listeners))
	case len(listeners) == 0:
		return nil, nil
	case listeners[0] == nil:
		return nil, errors.New("the socket that systemd passes is not listening")
	}
	return listeners[0], nil
}

// serverTLS reads the TLS files of the service, and returns nil if none is given. A renewed
// certificate is served within a minute. With a CA, clients must present a certificate signed by
// it.
func serverTLS(cert, key, ca string) (*tls.Config, error) {
	switch {
	case cert == "" && key == "" && ca == "":
		return nil, nil
	case cert == "" || key == "":
		return nil, errors.New("TLS needs both --cert-file and --key-file")
	}

	pair, err := certfile.ReadRenewed(cert, key)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s and key %s: %w", cert, key, err)
	}

	config := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: pair.ForServer}
	if ca == "" {
		return config, nil
	}

	config.ClientCAs = x509.NewCertPool()
	config.ClientAuth = tls.RequireAndVerifyClientCert
	if err := certfile.AddCAs(config.ClientCAs, ca); err != nil {
		return nil, fmt.Errorf("read CA: %w", err)
	}

	return config, nil
}

func overTLS(l net.Listener, config *tls.Config) net.Listener {
	if config == nil {
		return l
	}
	return tls.NewListener(l, config)
}

func scheme(o Options) string {
	if o.CertFile != "" {
		return "https"
	}
	return "http"
}
