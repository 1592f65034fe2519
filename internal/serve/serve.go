// Package serve runs the discovery service as a program: its listener, its store, its log and its
// notifications to systemd.
package serve

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/discovery/server/etcdstore"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// Run serves until ctx ends. It listens before it opens the store, so that a wrong address
// leaves no file behind. It calls confine once everything is open.
func Run(ctx context.Context, o Options, env environ.Vars, log *logrus.Logger, confine func() error) error {
	l, err := discoveryListener(o)
	if err != nil {
		return err
	}
	defer l.Close()
	handler, store, err := discoveryServer(o, env, log)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := probe(ctx, store, log); err != nil {
		return err
	}
	if err := confine(); err != nil {
		return err
	}
	if isOpen(o, l.Addr()) {
		log.Warnf(openWarning, l.Addr())
	}
	log.Infof("serving discovery at %s://%s from %s", scheme(o), l.Addr(), storeName(o))
	logging.Notify(daemon.SdNotifyReady, "STATUS=serving at "+l.Addr().String())
	defer keepAlive(store)()
	defer expire(o.Ages, store, handler.Expired, log)()
	context.AfterFunc(ctx, func() { logging.Notify(daemon.SdNotifyStopping) })
	if err := server.Serve(ctx, l, handler); err != nil {
		return exit.Unexpected(err)
	}
	log.Info("stopped")
	return nil
}

const openWarning = "every host that reaches %s can make discovery tokens: " +
	"give --new-token-file=FILE, or --trusted-ca-file=FILE, or listen at a loopback address"

// isOpen reports whether every host in the network can make tokens.
func isOpen(o Options, at net.Addr) bool {
	tcp, isTCP := at.(*net.TCPAddr)
	return isTCP && !tcp.IP.IsLoopback() && o.NewTokenFile == "" && o.TrustedCAFile == ""
}

func discoveryServer(o Options, env environ.Vars, log *logrus.Logger) (*server.Server, server.Store, error) {
	options := server.Options{BaseURL: o.URL, Rate: o.Rate, NewRate: o.NewRate, Version: o.Version, Ages: o.Ages, Report: func(err error) { log.Error(err) }}
	options.Served = func(r server.Served) {
		if level := servedLevel(r); log.IsLevelEnabled(level) {
			log.WithFields(logrus.Fields{"what": r.What, "method": r.Method, "code": r.Code, "token": r.Token, "remote": r.Remote, "took": r.Took}).Log(level, "served")
		}
	}
	var err error
	if options.MayCreate, err = bearers("new-token-file", o.NewTokenFile); err != nil {
		return nil, nil, err
	}
	if options.MayDelete, err = bearers("admin-token-file", o.AdminTokenFile); err != nil {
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

// bearers returns a check for the secret in the file of a flag, nil without the flag.
func bearers(flag, file string) (func(sent string) bool, error) {
	if file == "" {
		return nil, nil
	}
	secret, err := settings.ReadSecret(file)
	if err != nil {
		return nil, exit.Usagef("--%s: %w", flag, err)
	}
	return func(sent string) bool { return subtle.ConstantTimeCompare([]byte(sent), []byte(secret)) == 1 }, nil
}

// servedLevel logs changes at info level, the rest at debug level, so that clients
// cannot fill the log. Store failures are reported separately, and metrics count
// refusals.
func servedLevel(r server.Served) logrus.Level {
	if r.Changed() {
		return logrus.InfoLevel
	}
	return logrus.DebugLevel
}

func scheme(o Options) string {
	if o.CertFile != "" {
		return "https"
	}
	return "http"
}

// probeTime bounds the first read of the store. The service starts without an answer,
// and serves as soon as the store is up.
const probeTime = 2 * time.Second

// probe warns of a store that cannot be read, before the first host asks for it. A
// wrong password ends the start.
func probe(ctx context.Context, store server.Store, log *logrus.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	_, err := store.Load(ctx, "")
	switch {
	case errors.Is(err, etcdstore.ErrLogin):
		return exit.Refused(err)
	case err != nil && !errors.Is(err, server.ErrUnknownToken):
		log.Warnf("cannot read the store, trying again with every request: %v", err)
	}
	return nil
}

// keepAlive notifies systemd's watchdog whenever the store returns, with or without an
// error. A restart helps against a store that hangs, not against one that fails.
func keepAlive(store server.Store) (stop func()) {
	every, err := daemon.SdWatchdogEnabled(false)
	if err != nil || every == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for pause.For(ctx, every/2) {
			_, _ = store.Load(ctx, "")
			logging.Notify(daemon.SdNotifyWatchdog)
		}
	}()
	return cancel
}

// expireEvery is the pause between two searches for expired tokens.
const expireEvery = time.Hour

// expire deletes expired tokens until it is stopped. It passes their number to count.
func expire(ages server.Ages, store server.Store, count func(int), log *logrus.Logger) (stop func()) {
	if ages == (server.Ages{}) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		server.ExpireEvery(ctx, store, ages, expireEvery, func(n int, err error) {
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

// discoveryListener returns the socket that systemd passes, or opens one.
func discoveryListener(o Options) (net.Listener, error) {
	if o.ClientCertAuth && o.TrustedCAFile == "" {
		return nil, exit.Usagef("--client-cert-auth needs --trusted-ca-file")
	}
	config, err := serverTLS(o.CertFile, o.KeyFile, o.TrustedCAFile)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	l, err := inherited()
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
